"""Tells whether a top-level statement runs code, and so counts for `text`, whatever it then changes.

A statement runs no code if it only binds names: an import, a plain function, a constant, or a record such as a
dataclass. Any call, decorator or change of an existing object may reach a command, if only through a library's setting.
"""

from __future__ import annotations

import ast
import builtins
import dataclasses
import enum
import sys
from types import ModuleType

import msgspec  # pyright: ignore[reportMissingImports]

from .syntax import resolve_dotted_name, variables_of

_DECLARATIONS = dataclasses.dataclass, dataclasses.field, msgspec.field, enum.auto, property, staticmethod, classmethod
"""The functions that only declare a record or a method."""
_PLAIN_BASES = sys.stdlib_module_names | {"msgspec"}
"""The packages whose classes keep no list of subclasses that a command could use."""


def runs_code(node: ast.AST, module: ModuleType) -> bool:
    """Return True if a statement of a loaded module, or a part of one, may do more than bind names."""
    parts = list(ast.iter_child_nodes(node))
    match node:
        case ast.AugAssign() | ast.Delete() | ast.With() | ast.For() | ast.While():
            return True
        case ast.Attribute(ctx=ast.Store()) | ast.Subscript(ctx=ast.Store()):
            return True
        case ast.Expr() if not isinstance(node.value, ast.Constant):
            return True
        case ast.Subscript() if not _is_generic(_value_of(node.value, module)):
            return True  # A lookup changes a `defaultdict`.
        case ast.Call() if not _is_declaration(node.func, module):
            return True
        case ast.Lambda():
            parts = [node.args]
        case ast.FunctionDef() | ast.AsyncFunctionDef():
            parts = [*node.args.defaults, *filter(None, node.args.kw_defaults), *node.decorator_list]
        case ast.AnnAssign():
            parts = [node.target, *filter(None, [node.value])]
        case ast.ClassDef() if _may_register(node, module):
            return True
    decorators = [mark for mark in getattr(node, "decorator_list", ()) if not isinstance(mark, ast.Call)]
    if not all(_is_declaration(decorator, module) for decorator in decorators):
        return True
    return any(runs_code(part, module) for part in parts)


def _is_declaration(function: ast.expr, module: ModuleType) -> bool:
    value = _value_of(function, module)
    return any(value is declaration for declaration in _DECLARATIONS)


def _is_generic(value: object) -> bool:
    """Return True if a subscript of `value` is a type, as in `list[int]`."""
    return issubclass(type(value), type) or type(value).__module__ in ("typing", "types")


def _may_register(definition: ast.ClassDef, module: ModuleType) -> bool:
    """Return True if a base or a metaclass may run code for a new class, or list it among its subclasses."""
    if any(keyword.arg in (None, "metaclass") for keyword in definition.keywords):
        return True
    homes = [str(getattr(_value_of(base, module), "__module__", "")) for base in definition.bases]
    return any(home.partition(".")[0] not in _PLAIN_BASES for home in homes)


def _value_of(name: ast.expr, module: ModuleType) -> object:
    """Return the value of a built-in or dotted name, or None for any other expression."""
    if isinstance(name, ast.Name) and name.id not in variables_of(module):
        return vars(builtins).get(name.id)
    return resolve_dotted_name(name, module)
