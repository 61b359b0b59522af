"""Reproduces TLC's order of strings: the order in which it first interns them (util/UniqueString.java).

TLC reads the configuration first. It then parses every module and interns each token. Finally it walks the syntax
trees, dependencies first, and interns the string literals. The operator symbols of TLC's own tables, which precede all
tokens, are not reproduced.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from itertools import chain
from typing import NamedTuple

from ..syntax import tree
from .closure import Closure, extended, instanced
from .library import library_module


class Dependencies(NamedTuple):
    """The modules that a module extends, and those that it instances."""

    extends: Sequence[str]
    instances: Sequence[str]


_TOKEN = re.compile(
    r"""
    \s*+ (?:
      (?P<comment> \\\*[^\n]* )
    | (?P<open> \(\* )
    | (?P<string> "(?:[^"\\\n]|\\.)*" )
    | (?P<fairness> (?:WF|SF)_ )
    | (?P<word> [A-Za-z0-9_]+ )
    | (?P<symbol> \\[A-Za-z]+ | [^\sA-Za-z0-9_"()\[\]{},;]+ | [()\[\]{},;] )
    | (?P<other> . | \Z )
    )
    """,
    re.VERBOSE,
)
_COMMENT_EDGE = re.compile(r"\(\*|\*\)")
_ESCAPE = re.compile(r"\\.")
_ESCAPES = {'\\"': '"', "\\\\": "\\", "\\t": "\t", "\\n": "\n", "\\f": "\f", "\\r": "\r"}


def strings_of(closure: Closure) -> list[str]:
    """List the distinct tokens and string literals of a specification in TLC's order.

    For a module bundled with Comitia, the list has the tokens of TLC's version of that module. The string literals of
    Comitia's own version are added at the end.
    """
    modules = closure.user_modules()

    def dependencies(name: str) -> Dependencies:
        if name not in modules:
            return Dependencies(library_module(name).extends, library_module(name).instances)
        extends = [ident.name for ident in extended(modules[name])]
        instances = [ident.name for ident in instanced(modules[name])]
        return Dependencies(extends, instances)

    graph = _in_reading_order(closure.root.name.name, dependencies)
    order: list[str] = []
    literals: dict[str, Sequence[str]] = {}
    for name in graph:
        if name in modules:
            distinct_tokens = dict.fromkeys(tokens(closure.texts.get(name) or _text_of(modules[name])))
            order += [text for kind, text in distinct_tokens if kind != "string"]
            strings = [text for kind, text in distinct_tokens if kind == "string"]
            # The syntax tree gives the order. The tokens add the strings that it lacks, such as those in proofs.
            literals[name] = [*_literals(modules[name]), *strings] if strings else ()
        else:
            order += library_module(name).words
            literals[name] = library_module(name).strings

    for name in _dependencies_first(closure.root.name.name, graph, set()):
        order += literals[name]

    for name, module in closure.modules.items():
        if name not in modules:
            order += [text for kind, text in tokens(_text_of(module)) if kind == "string"]
    return list(dict.fromkeys(order))


def _in_reading_order(root: str, dependencies: Callable[[str], Dependencies]) -> dict[str, Dependencies]:
    """Return what each module extends and instances, with the modules in the order in which SANY reads them."""
    graph = {root: dependencies(root)}
    # After each module, SANY starts again from the root, and prefers any extended module to an instanced one.
    while True:
        modules = list(_depth_first(root, graph, set()))
        wanted = [name for module in modules for name in module.extends]
        wanted += [name for module in modules for name in module.instances]
        unread = next((name for name in wanted if name not in graph), None)
        if unread is None:
            return graph
        graph[unread] = dependencies(unread)


def _depth_first(name: str, graph: dict[str, Dependencies], visited: set[str]) -> Iterator[Dependencies]:
    visited.add(name)
    yield graph[name]
    for other in chain(*graph[name]):
        if other in graph and other not in visited:
            yield from _depth_first(other, graph, visited)


def _dependencies_first(name: str, graph: dict[str, Dependencies], visited: set[str]) -> Iterator[str]:
    visited.add(name)
    for other in chain(*graph[name]):
        if other not in visited:
            yield from _dependencies_first(other, graph, visited)
    yield name


def _literals(module: tree.Module) -> Iterator[str]:
    """Yield a module's string literals in the order TLC visits them: in `{e : x \\in S}`, S comes before e."""
    stack: list[object] = [module]
    while stack:
        node = stack.pop()
        if isinstance(node, tuple):
            stack.extend(reversed(node))
        elif isinstance(node, tree.String):
            yield node.value
        else:
            for name in _reversed_fields(type(node)):
                stack.append(getattr(node, name))


@cache
def _reversed_fields(kind: type) -> tuple[str, ...]:
    """Return the fields of a class that may hold string literals, the last to be visited first."""
    if kind is tree.SetMap:
        return "element", "bounds"
    if not issubclass(kind, tree.Node) or kind is tree.Ident:
        return ()
    return tuple(name for name in reversed(kind.__match_args__) if name != "span")


def _text_of(module: tree.Module) -> str:
    lines = module.span.source.lines
    return "\n".join(lines[module.span.line - 1 : module.span.end_line])


def tokens(text: str) -> Iterator[tuple[str, str]]:
    """Yield ("string", value) or ("token", spelling) for each token of the text, skipping comments."""
    position = 0
    while position < len(text):
        for match in _TOKEN.finditer(text, position):
            kind = match.lastgroup
            if kind == "open":
                position = _comment_end(text, match.end())
                break
            if kind == "string":
                yield "string", _ESCAPE.sub(lambda escape: _ESCAPES.get(escape[0], escape[0]), match[kind][1:-1])
            elif kind in ("word", "symbol", "fairness"):
                yield "token", match[kind]
        else:
            return


def _comment_end(text: str, position: int) -> int:
    depth = 1
    while depth:
        edge = _COMMENT_EDGE.search(text, position)
        if edge is None:
            return len(text)
        depth += 1 if edge[0] == "(*" else -1
        position = edge.end()
    return position
