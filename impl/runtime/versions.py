"""Keeps a changed service class from replaying commands that an earlier version has acknowledged.

A logged call does not show whether it was valid: one that fails now may be a client's mistake, which must stop no
member, or an acknowledged write. So the signatures of the commands are fixed for the life of a cluster, as part of its
`Origin`. Every member that applies the log then accepts and rejects the same calls. Other commands need a successor,
whose log is empty.

A changed body may well be harmless. So only the folder records the bodies, and an operator can delete that record.
"""

from __future__ import annotations

import ast
import hashlib
import inspect
from collections.abc import Callable, Mapping
from enum import Enum
from typing import Any

import msgspec  # pyright: ignore[reportMissingImports]

from .errors import ServiceError
from .service import Method, methods_of
from .snapshots.classes import ATOMS
from .storage.interface import BODIES, Notebook, Recovered
from .storage.roster import MANUAL, commands_of, listed

_DEPLOY = (
    "Run the previous code, stop the clients and run `comitia backup FILE`. Then stop all members, run"
    " `comitia restore FILE --in-place`, and start the new code"
)


class Version:
    """Digests of the `signatures` and bodies of the commands of the class `kind`. A plain state machine has none."""

    def __init__(self, kind: type) -> None:
        commands = [method for method in methods_of(kind).values() if not method.is_query]
        self.signatures = {method.name: _digest(_signature(method)) for method in commands}
        self._bodies = {method.name: _digest(_bodies(kind, method.name)) for method in commands}

    def require(self, notebook: Notebook | None, recovered: Recovered, advice: str = _DEPLOY) -> None:
        """Raise ServiceError with `advice` if the data of a folder was written under other commands."""
        if notebook is None or recovered == Recovered():
            return
        path, note = notebook.path_of_note(BODIES), notebook.read_note(BODIES)
        if note is None and not self.signatures:
            return
        before = commands_of(notebook)
        if before is None:
            # A folder without either note is of release 2dbf04e, which has only plain state machines.
            before = {} if note is None else self.signatures
        if changes := _changes(before, self.signatures):
            raise ServiceError(
                f"the log in {path.parent} was written for other commands ({changes}), so this code could misread"
                f" acknowledged writes. {advice}; {MANUAL}"
            )
        lines = (note or b"").decode(errors="replace").splitlines()
        changed = [name for name, digest in self._bodies.items() if f"{name} {digest}" not in lines]
        if note is not None and changed:
            raise ServiceError(
                f"the body of {listed(changed)} has changed, and this code would apply the log in {path.parent} again."
                f" {advice}. If the logged commands should have the effect of the new code, delete {path}; {MANUAL}"
            )

    def record(self, notebook: Notebook | None) -> None:
        """Record the bodies in a folder that this code has loaded."""
        note = "".join(f"{name} {digest}\n" for name, digest in self._bodies.items()).encode()
        if note and notebook is not None and notebook.read_note(BODIES) != note:
            notebook.write_note(BODIES, note)


def _changes(before: Mapping[str, str], now: Mapping[str, str]) -> str:
    """Describe the differences between two sets of signatures."""
    found = {
        "removed": before.keys() - now.keys(),
        "added": now.keys() - before.keys(),
        "other parameters or result": {name for name in before.keys() & now.keys() if before[name] != now[name]},
    }
    return "; ".join(f"{label}: {listed(names)}" for label, names in found.items() if names)


def _digest(description: object) -> str:
    return hashlib.sha256(ascii(description).encode()).hexdigest()[:16]


def _signature(method: Method) -> object:
    """Describe what a command accepts and returns. Calls pass arguments by name, so their order does not count."""
    parameters = sorted(method.signature.parameters.items())
    arguments = [(name, _shape(method.arguments[name].info), _shape(one.default)) for name, one in parameters]
    return arguments, _shape(method.result.info), bool(method.contexts)


def _shape(value: Any, outer: tuple[int, ...] = ()) -> object:
    """Describe a msgspec type or a default alike in all processes. The names of classes do not count."""
    if id(value) in outer:
        return "recursive", outer.index(id(value))
    if isinstance(value, msgspec.inspect.EnumType):
        return sorted(repr((member.name, member.value)) for member in value.cls.__members__.values())
    if isinstance(value, msgspec.inspect.UnionType):
        return sorted(repr(_shape(one, outer)) for one in value.types)
    if isinstance(value, msgspec.Struct) and type(value).__module__ == msgspec.inspect.__name__:
        # Unset options are omitted, so that a later msgspec may add some.
        options = {name: one for name, one in msgspec.structs.asdict(value).items() if one is not None}
        shapes = [(name, _shape(one, (*outer, id(value)))) for name, one in options.items() if one is not False]
        return type(value).__name__, sorted(shapes)
    if isinstance(value, tuple):
        return [_shape(one, outer) for one in value]
    if isinstance(value, Enum):
        return value.name
    return repr(value) if type(value) in ATOMS else value is inspect.Parameter.empty


def _bodies(kind: type, command: str) -> list[str]:
    """Return the code of a command, and of the methods and properties of `kind` that it mentions, directly or not."""
    names, found = [command], list[str]()
    for name in names:
        member = inspect.getattr_static(kind, name, None)
        function = getattr(member, "fget", None) or getattr(member, "__func__", member)
        for part in _parse(function) if inspect.isfunction(function) else ():
            found.append(ast.unparse(part))
            names += sorted({one.attr for one in ast.walk(part) if isinstance(one, ast.Attribute)}.difference(names))
    return found


def _parse(function: Callable[..., Any]) -> list[ast.AST]:
    """Return the defaults and statements of a function, without its docstring. Return nothing if it has no source."""
    try:
        source = inspect.getsource(function)
        tree = ast.parse(f"if True:\n{source}" if source[0].isspace() else source)
    except (OSError, SyntaxError):
        return []
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            defaults = [*node.args.defaults, *filter(None, node.args.kw_defaults)]
            return [*defaults, *node.body[ast.get_docstring(node) is not None :]]
    return []
