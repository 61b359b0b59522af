"""The keywords of a configuration, and `ModelConfig`, the parsed content of one file."""

from __future__ import annotations

from collections.abc import Iterator

from ..source import Source, Span
from ..structs import Struct, field
from ..syntax import tree
from ..warning_kinds import Notice


class ConfigName(Struct, eq=True):
    """A name in a configuration that refers to something in the module, such as an invariant."""

    name: str
    span: Span


class Expression(Struct, eq=True):
    """An expression assigned to a constant. It is resolved later, when the module's names are known."""

    tree: tree.Expr
    span: Span


class Assignment(Struct, eq=True):
    """`name = value` or `name = [module] value`. The value is a TLA+ value (`model.values`) or an `Expression`.

    With `arguments` (also values) it is `name(arguments) = value`: one of the lines that define an operator case by
    case.
    """

    name: str
    value: object
    span: Span
    module: str | None = None
    value_span: Span | None = None
    is_plain: bool = True
    """True if the value and the arguments use only syntax that TLC also accepts in a configuration."""
    arguments: tuple[object, ...] = ()


class Replacement(Struct, eq=True):
    """`name <- definition`, or, with `module`, `name <- [module] definition`."""

    name: str
    definition: str
    span: Span
    module: str | None = None
    definition_span: Span | None = None


class ModelConfig(Struct, eq=True, frozen=False):
    """The statements of a configuration file, in source order. Names are not yet resolved against a module."""

    assignments: list[Assignment] = field(default_factory=list)
    replacements: list[Replacement] = field(default_factory=list)
    init: ConfigName | None = None
    next: ConfigName | None = None
    specification: ConfigName | None = None
    invariants: list[ConfigName] = field(default_factory=list)
    properties: list[ConfigName] = field(default_factory=list)
    possible: list[ConfigName] = field(default_factory=list)
    constraints: list[ConfigName] = field(default_factory=list)
    action_constraints: list[ConfigName] = field(default_factory=list)
    postconditions: list[ConfigName] = field(default_factory=list)
    checks: list[Span] = field(default_factory=list)
    """The spans of the INVARIANT, PROPERTY, _POSSIBLE and POSTCONDITION statements."""
    symmetry: ConfigName | None = None
    view: ConfigName | None = None
    alias: ConfigName | None = None
    check_deadlock: bool | None = None
    check_deadlock_span: Span | None = None
    """None if the file has no CHECK_DEADLOCK statement."""
    end: Span | None = None
    """The location of the end of the file. Errors about missing statements are reported there."""
    identifiers: list[str] = field(default_factory=list)
    """The configuration's model values and strings, in order of first appearance, which is how TLC sorts them.

    Strings in values that only Comitia accepts, such as expressions, are in `expression_strings` instead.
    """
    model_values: list[str] = field(default_factory=list)
    """The model values among `identifiers`. Expressions may refer to them."""
    expression_names: list[str] = field(default_factory=list)
    """The names in assigned values that only Comitia accepts, such as `M` in `N = M + 1`.

    They affect the order of strings: TLC sorts a string by the first appearance of its text, even as an identifier.
    These names count as appearing just before the root module's names. TLC would put them there if the values were
    defined in a module that extends the root.
    """
    expression_strings: list[str] = field(default_factory=list)
    """The strings in assigned values that only Comitia accepts, such as expressions.

    In the order of string values, they come after the strings of all modules.
    """
    warnings: list[Notice] = field(default_factory=list)

    @property
    def source(self) -> Source:
        """The configuration's source text. If it is embedded in a .tla file, the rest of that file is blanked out."""
        assert self.end is not None, "a configuration that was read has an end"
        return self.end.source

    def value_texts(self) -> dict[str, str]:
        """Map each assigned name to the text of its value on one line, and each replaced name to `<- Definition`."""
        texts: dict[str, str] = {}
        for assignment in self.assignments:
            if assignment.value_span is None:
                continue
            name = assignment.name
            if assignment.arguments:
                name = assignment.span.text.partition("=")[0].strip()
            texts[name] = " ".join(line.strip() for line in assignment.value_span.text.split("\n"))
        for replacement in self.replacements:
            texts[replacement.name] = f"<- {replacement.definition}"
        return texts

    def names(self) -> Iterator[ConfigName]:
        """Yield the names used by all statements except CONSTANT."""
        for attribute in dict.fromkeys(SINGLE_STATEMENTS.values()):
            name: ConfigName | None = getattr(self, attribute)
            if name is not None:
                yield name
        for attribute in dict.fromkeys(LIST_STATEMENTS.values()):
            yield from getattr(self, attribute)


SINGLE_STATEMENTS = {
    "INIT": "init",
    "NEXT": "next",
    "SPECIFICATION": "specification",
    "VIEW": "view",
    "SYMMETRY": "symmetry",
    "ALIAS": "alias",
}
"""Maps each keyword that may appear once to the `ModelConfig` field that it sets."""

LIST_STATEMENTS = {
    "INVARIANT": "invariants",
    "INVARIANTS": "invariants",
    "PROPERTY": "properties",
    "PROPERTIES": "properties",
    "_POSSIBLE": "possible",
    "CONSTRAINT": "constraints",
    "CONSTRAINTS": "constraints",
    "ACTION_CONSTRAINT": "action_constraints",
    "ACTION_CONSTRAINTS": "action_constraints",
    "POSTCONDITION": "postconditions",
    "POSTCONDITIONS": "postconditions",
}
"""Maps each repeatable keyword to the `ModelConfig` list that it extends."""

CHECKS = ("invariants", "properties", "possible", "postconditions")
"""The `ModelConfig` lists that name properties to check."""

IGNORED_STATEMENTS = {
    "_PERIODIC": "Comitia does not evaluate an expression at each progress report",
    "_RL_REWARD": "Comitia has no reward-guided simulation",
}
"""Maps each keyword that Comitia ignores to the reason that its warning gives. Each keyword takes one name."""

CONSTANT_STATEMENTS = ("CONSTANT", "CONSTANTS")
KEYWORDS = (*CONSTANT_STATEMENTS, *SINGLE_STATEMENTS, *LIST_STATEMENTS, "CHECK_DEADLOCK", *IGNORED_STATEMENTS)
