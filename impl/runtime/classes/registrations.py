"""Lists the top-level statements that an import runs, for `text`.

A script's main block is left out. It runs the whole program, and what it changes counts as a setting.

Of a module that only a function imports, the statements count that may change a variable in use. The last of these
lines is such a *registration*. It helps to define `FEES`, although it does not name it:

    FEES = {}
    def register(kind, fee): FEES[kind] = fee
    register("wire", 3)
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import accumulate
from types import ModuleType
from typing import TypeAlias

from .syntax import SCOPES, body_of, imported_module_name, is_main_test, statements_of

Located: TypeAlias = tuple[ast.stmt, ModuleType]
"""A statement with its module."""


def statements_in_order(
    root: ModuleType, find: Callable[[str], ModuleType | None], is_own: Callable[[object], bool]
) -> Iterator[Located]:
    """Yield the top-level statements that an import of `root` runs. `find` returns a module by its name.

    Only unconditional imports are followed, since other modules may be loaded in only some processes.
    """
    return statements_of_import(root.__name__, find, is_own)


def statements_of_import(
    imported_name: str, find: Callable[[str], ModuleType | None], is_own: Callable[[object], bool]
) -> Iterator[Located]:
    """Yield the `statements_in_order` for the import of a dotted name."""
    reached: set[ModuleType] = set()

    def run_import(dotted_name: str) -> Iterator[Located]:
        for name in accumulate(dotted_name.split("."), "{}.{}".format):
            module = find(name)
            if module is None or not is_own(module) or module in reached:
                continue
            reached.add(module)
            for statement in _statements_outside_main_block(module):
                for imported in _imported_names(statement, module):
                    yield from run_import(imported)
                yield statement, module

    return run_import(imported_name)


def _statements_outside_main_block(module: ModuleType) -> Iterator[ast.stmt]:
    for statement in body_of(module):
        if not (isinstance(statement, ast.If) and is_main_test(statement.test)):
            yield statement


def _imported_names(statement: ast.stmt, module: ModuleType) -> Iterator[str]:
    if isinstance(statement, ast.Import):
        yield from (alias.name for alias in statement.names)
    elif isinstance(statement, ast.ImportFrom):
        source = imported_module_name(statement, module)
        yield from (f"{source}.{alias.name}" for alias in statement.names)
    elif isinstance(statement, ast.Try | ast.With):
        for inner in statement.body:
            yield from _imported_names(inner, module)


def possible_imports(node: ast.AST, module: ModuleType, may_run: Callable[[ast.stmt], bool]) -> Iterator[str]:
    """Yield the dotted names that a top-level statement imports in any of its branches."""
    if isinstance(node, ast.Import | ast.ImportFrom):
        if may_run(node):
            yield from _imported_names(node, module)
    elif not isinstance(node, (*SCOPES, ast.expr)):
        for child in ast.iter_child_nodes(node):
            yield from possible_imports(child, module, may_run)


def possible_registrations(variable: str, module: ModuleType, statements: Callable[[], list[Located]]) -> list[Located]:
    """Return the `statements` that call code of an unloaded module which mentions `variable`, directly or not."""
    if not _may_change(variable, module):
        return []
    mentions = {name: _names_in(*definitions) for name, definitions in statements_of(module).items()}
    users = {variable}
    while further_users := {name for name in mentions.keys() - users if mentions[name] & users}:
        users |= further_users

    found: list[Located] = []
    for statement, home in statements():
        called = _names_in_calls(statement) & users
        if any(home is module or not _defines(home, name) for name in called):
            found.append((statement, home))
    return found


def _defines(module: ModuleType, name: str) -> bool:
    statements = statements_of(module).get(name, ())
    return bool(statements) and not any(isinstance(statement, ast.ImportFrom) for statement in statements)


@lru_cache(maxsize=8192)
def _names_in_calls(statement: ast.stmt) -> set[str]:
    """Return the names in a statement's calls, decorators and base classes, with `rule` for `rules.rule`."""
    if isinstance(statement, SCOPES):
        calls = [*statement.decorator_list, *getattr(statement, "bases", ())]
    else:
        calls = [node for node in ast.walk(statement) if isinstance(node, ast.Call)]
    attributes = {node.attr for call in calls for node in ast.walk(call) if isinstance(node, ast.Attribute)}
    return _names_in(*calls) | attributes


def _may_change(variable: str, module: ModuleType) -> bool:
    """Return False for a definition, an imported name or a constant, unless a function assigns it."""
    for statement in statements_of(module).get(variable, ()):
        if isinstance(statement, ast.Assign | ast.AnnAssign) and not isinstance(statement.value, ast.Constant):
            return True
    return variable in _declared_global(body_of(module))


@lru_cache(maxsize=256)
def _declared_global(body: tuple[ast.stmt, ...]) -> set[str]:
    nodes = (node for statement in body for node in ast.walk(statement))
    return {name for node in nodes if isinstance(node, ast.Global) for name in node.names}


@lru_cache(maxsize=8192)
def _names_in(*trees: ast.AST) -> set[str]:
    return {node.id for tree in trees for node in ast.walk(tree) if isinstance(node, ast.Name)}
