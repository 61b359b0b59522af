"""Tells whether an edit that adds commands to a class has also changed the earlier ones.

A text has one digest for each name, so comparing two texts cannot show that. The digest of `log` changes if a new
command uses another module's `log`. And no digest changes if a new `round` hides the one that an earlier command calls.
"""

from __future__ import annotations

import ast
import copy
import inspect
from collections import defaultdict
from collections.abc import Collection, Iterator
from types import ModuleType

from .build import Build, changed_names, looks_up_methods
from .code import Code
from .syntax import names_bound_in, names_used_by
from .text import IMPORT_PREFIX, NO_ENTRY, TextSearch


def changes_besides(added: Collection[str], before: Build, code: Code, queries: Collection[str]) -> set[str]:
    """Return the names whose meaning differs from `before`, in a class without the methods and attributes `added`."""
    search = _SearchWithout(added, code, queries)
    text = search.run()
    used_before = {used for name in (*before, NO_ENTRY) for used in search.free_names[name]}
    new_names = {name.removeprefix(IMPORT_PREFIX) for name in text.keys() - before.keys()}
    return changed_names(before, text) | (new_names & used_before) | search.reached_members


class _SearchWithout(TextSearch):
    """The search for the text of `code`, as if it lacked the members `absent`."""

    def __init__(self, absent: Collection[str], code: Code, queries: Collection[str]) -> None:
        super().__init__(code.kind, queries, code.signatures, code.earlier_kinds)
        self._absent = set(absent)
        attributes = {name for base in code.kind.__mro__ for name in inspect.get_annotations(base)}
        self._absent_attributes = self._absent & attributes
        self.reached_members: set[str] = set()
        """The absent members that the remaining code may use, as with `getattr(self, kind, default)`."""
        self.free_names: dict[str, set[str]] = defaultdict(set)
        """For each entry of the text, the names that its definitions look up in a module."""

    def _add_class(self, node: ast.ClassDef, module: ModuleType) -> None:
        reduced = copy.copy(node)
        reduced.body = [part for part in node.body if _member_name(part) not in self._absent]
        super()._add_class(reduced, module)

    def _include(self, name: str, node: ast.AST, module: ModuleType) -> None:
        super()._include(name, node, module)
        used_names = {used for home, used in names_used_by(node, module) if self._is_own(home)}
        self.free_names[name] |= used_names - names_bound_in(node)
        if isinstance(node, ast.ClassDef):  # Its `self` is another object.
            return
        self.reached_members |= self._absent.intersection(_attributes_of_self_in(node))
        if looks_up_methods(node):
            self.reached_members |= self._absent
        if _uses_whole_instance(node):
            self.reached_members |= self._absent_attributes


def _uses_whole_instance(definition: ast.AST) -> bool:
    """Return True if a method may read attributes without naming them, as with `asdict(self)`."""
    mentions = sum(getattr(node, "id", "") == "self" for node in ast.walk(definition))
    named_uses = sum(name != "__dict__" for name in _attributes_of_self_in(definition))
    return mentions > named_uses


def _attributes_of_self_in(definition: ast.AST) -> Iterator[str]:
    for node in ast.walk(definition):
        if isinstance(node, ast.Attribute) and getattr(node.value, "id", "") == "self":
            yield node.attr


def _member_name(part: ast.stmt) -> str:
    if isinstance(part, ast.AnnAssign):
        return ast.unparse(part.target)
    return part.name if isinstance(part, ast.FunctionDef) else ""
