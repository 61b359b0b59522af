"""Words the errors for an unknown name and for a wrong number of arguments."""

from __future__ import annotations

from ..diagnostics import ErrorTag, SemanticError, UnknownName, did_you_mean, tagged
from ..source import Span
from .operators import BUILT_IN_MODULES
from .resolver import Resolver


def unknown_name_error(resolver: Resolver, name: str, candidates: list[str], span: Span) -> SemanticError:
    """Build the error for an unknown name, with the most specific hint available."""
    hint = resolver.state.later_definition(name, span) or resolver.state.hidden_definition(name)
    shown = "prefix `-`" if name == "-." else f"`{name}`"
    home = None
    if hint is None and name == "/":  # Reals defines it, but Comitia cannot evaluate it
        hint = r"integer division is written `a \div b`"
    if hint is None and resolver.is_checked:
        home = _defining_module(resolver, name)
        if home is not None:
            hint = f"{shown} is an operator of module {home}: add it to EXTENDS"

    kind = "name" if name[0].isalnum() or name[0] == "_" else "operator"
    message = "unknown prefix operator `-`" if name == "-." else f"unknown {kind} {shown}"
    # For a misspelt name, suggest no backslash operator, unless only the backslash is missing, as in `cup`.
    similar = candidates
    if kind == "name":
        similar = [other for other in candidates if other == f"\\{name}" or not other.startswith("\\")]
    error = UnknownName(message, span, hint=hint or _notation_hint(name) or _spelling_hint(name, similar))
    error.name = name
    # Only the first error with each cause is reported, so a module that is missing from EXTENDS gives one error.
    error.cause = name if home is None else f"module {home}"
    return tagged(error, ErrorTag.UNKNOWN_IDENTIFIER, name) if kind == "name" else error


def _defining_module(resolver: Resolver, name: str) -> str | None:
    for module, operators in BUILT_IN_MODULES.items():
        if any(operator.name == name for operator in operators):
            return module
    return resolver.state.home_of(name)


def _notation_hint(name: str) -> str | None:
    """Return a hint if an unknown name looks like a common mistake in notation."""
    from ..syntax.symbols import FOREIGN_OPERATORS  # not loaded if the syntax tree came from the cache

    if name in ("WF", "SF"):
        return f"a fairness condition has a subscript: `{name}_vars(Action)`"
    if name.startswith(("0x", "0X")):
        return f"hexadecimal numbers are written `\\h{name[2:]}`"
    if name[0].isdigit():
        return "this is read as one name; put an operator such as `*` between a number and a name"
    if name.upper() in ("TRUE", "FALSE", "BOOLEAN", "STRING"):
        return f"write `{name.upper()}`"
    return FOREIGN_OPERATORS.get(name)


def _spelling_hint(name: str, candidates: list[str]) -> str | None:
    if name == "vars" and not any(name in other.lower() for other in candidates):
        return "`vars` is not built in; define it as the tuple of all variables, as in `vars == <<x, y>>`"
    return did_you_mean(name, candidates)


def check_arity(
    name: str, expected: int, got: int, span: Span, declared: Span | None, *, is_value: bool = False
) -> None:
    """Raise a SemanticError if an operator is called with the wrong number of arguments.

    With `is_value`, the error has the hint that a function is applied with brackets: `f[x]`, not `f(x)`.
    """
    if expected == got:
        return
    arguments = count(expected, "argument")
    hint = f"a function is applied with brackets: `{name}[…]`" if is_value else None
    notes = [(f"`{name}` is declared here", declared)] if declared else ()
    got_text = str(got) if got else "none"
    raise SemanticError(f"`{name}` takes {arguments}", span, expected=arguments, got=got_text, hint=hint, notes=notes)


def count(number: int, noun: str) -> str:
    """Format a count for a message: `no arguments`, `1 argument`, `2 arguments`."""
    if number == 0:
        return f"no {noun}s"
    return f"1 {noun}" if number == 1 else f"{number} {noun}s"
