"""Reads a module's source for `build`: which statements define a top-level name, and which names a statement uses.

For example, `statements_of` gives these lines under the names on the right:

    from rates import TAX      TAX
    FEES = {"wire": TAX}       FEES
    if DEBUG:
        FEES.clear()           FEES, with the condition `DEBUG`

Nothing here runs code of the program.
"""

from __future__ import annotations

import ast
import copy
import inspect
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import lru_cache
from importlib.util import resolve_name
from types import FunctionType, ModuleType
from typing import Any, cast

SCOPES = ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef
_CONDITIONS = "conditions"
"""The attribute of a parsed statement with the tests of the `if` statements around it."""


def conditions_of(statement: ast.AST) -> Sequence[ast.expr]:
    """Return the tests of the `if` statements around a result of `statements_of`."""
    return getattr(statement, _CONDITIONS, ())


def is_main_test(condition: ast.expr) -> bool:
    """Return True for the condition of a script's main block."""
    return "__name__" in ast.unparse(condition)


def without_annotations(statement: ast.AST) -> ast.AST:
    """Return a definition without the annotations of its functions, except where a decorator may read them."""
    if not isinstance(statement, SCOPES):
        return statement
    stripped = copy.copy(statement)
    if isinstance(stripped, ast.ClassDef):
        stripped.body = [cast(ast.stmt, without_annotations(part)) for part in stripped.body]
    elif not stripped.decorator_list:
        stripped.returns = None
        stripped.args = copy.deepcopy(stripped.args)
        for node in ast.walk(stripped.args):
            if isinstance(node, ast.arg):
                node.annotation = None
    return stripped


def body_of(module: ModuleType) -> tuple[ast.stmt, ...]:
    """Return the top-level statements of a module."""
    try:
        return _parse(inspect.getsource(module))
    except (OSError, TypeError, SyntaxError):  # A program need not come from source files.
        return ()


@lru_cache(maxsize=256)
def _parse(source: str) -> tuple[ast.stmt, ...]:
    body = ast.parse(source).body
    for node in _outside_blocks(body):
        if isinstance(node, SCOPES):
            # The mark of a version loses its `previous` in time, which changes nothing.
            node.decorator_list = [decorator for decorator in node.decorator_list if not _is_version_mark(decorator)]
    return tuple(body)


def definition_of(function: FunctionType, module: ModuleType) -> ast.FunctionDef | ast.Lambda | None:
    """Return the syntax tree of a function, if `module` has it."""
    code = function.__code__
    return _index_functions(body_of(module)).get((code.co_name, code.co_firstlineno))


@lru_cache(maxsize=64)
def _index_functions(body: tuple[ast.stmt, ...]) -> dict[tuple[str, int], ast.FunctionDef | ast.Lambda]:
    functions: dict[tuple[str, int], ast.FunctionDef | ast.Lambda] = {}
    for node in ast.walk(ast.Module(list(body), [])):
        if isinstance(node, ast.FunctionDef):
            first_line = min(part.lineno for part in (node, *node.decorator_list))
            functions[node.name, first_line] = node
        elif isinstance(node, ast.Lambda):
            functions["<lambda>", node.lineno] = node
    return functions


def statements_of(module: ModuleType) -> dict[str, list[ast.stmt]]:
    """Return the statements outside functions and classes, by the names that they define or change."""
    return _index_statements(body_of(module))


@lru_cache(maxsize=256)
def _index_statements(body: tuple[ast.stmt, ...]) -> dict[str, list[ast.stmt]]:
    by_name: dict[str, list[ast.stmt]] = defaultdict(list)
    for node in _outside_blocks(body):
        if isinstance(node, SCOPES):
            by_name[node.name].append(node)
        elif isinstance(node, ast.ImportFrom):
            for alias in node.names:
                by_name[alias.asname or alias.name].append(node)
        else:
            for name in _names_changed_by(node):
                by_name[name].append(node)
    return by_name


def imports_of(module: ModuleType) -> list[ast.Import | ast.ImportFrom]:
    """Return the imports outside functions and classes, in their order."""
    imports = [node for node in _outside_blocks(body_of(module)) if isinstance(node, ast.Import | ast.ImportFrom)]
    return sorted(imports, key=lambda node: node.lineno)


def imports_in_with_blocks(module: ModuleType) -> Iterator[ast.ImportFrom]:
    """Yield the imports that `statements_of` lacks, such as one under `with suppress(ImportError)`."""
    for statement in body_of(module):
        if isinstance(statement, ast.With):
            yield from (inner for inner in statement.body if isinstance(inner, ast.ImportFrom))


def _outside_blocks(body: Sequence[ast.stmt]) -> Iterator[ast.stmt]:
    """Yield the statements of `body`, with each `if` and `try` replaced by the statements inside it."""
    pending: list[ast.AST] = list(body)
    for node in pending:
        if isinstance(node, ast.If | ast.Try | ast.ExceptHandler):
            pending += _inner_statements(node)
        elif isinstance(node, ast.stmt):
            yield node


def _inner_statements(block: ast.If | ast.Try | ast.ExceptHandler) -> list[ast.AST]:
    """Return the statements and handlers in all branches of `block`, and record their conditions."""
    conditions = list(conditions_of(block))
    if isinstance(block, ast.If):
        conditions.append(block.test)
    children = [child for child in ast.iter_child_nodes(block) if not isinstance(child, ast.expr)]
    for child in children:
        setattr(child, _CONDITIONS, conditions)
    return children


def _is_version_mark(decorator: ast.expr) -> bool:
    if not isinstance(decorator, ast.Call):
        return False
    _, _, name = ast.unparse(decorator.func).rpartition(".")
    return name == "version"


def _names_changed_by(statement: ast.stmt) -> Iterator[str]:
    """Yield `x` for statements such as `x = 1`, `x.y[0] = 1` and `x.add(1)`."""
    for node in ast.walk(statement):
        match node:
            case ast.Expr(value=ast.Call(func=ast.Attribute() as method)):
                yield from _root_name(method)
            case ast.Name(ctx=ast.Store()) | ast.Attribute(ctx=ast.Store()) | ast.Subscript(ctx=ast.Store()):
                yield from _root_name(node)


def _root_name(target: ast.expr) -> Iterator[str]:
    """Yield `x` for `x.y[0]`, and nothing for `f().y`."""
    while isinstance(target, ast.Attribute | ast.Subscript):
        target = target.value
    if isinstance(target, ast.Name):
        yield target.id


def imported_module_name(statement: ast.ImportFrom, module: ModuleType) -> str:
    name = "." * statement.level + (statement.module or "")
    try:
        return resolve_name(name, module.__package__)
    except ImportError:  # The program has another import for this case.
        return ""


def names_used_by(statement: ast.AST, module: ModuleType) -> Iterator[tuple[object, str]]:
    """Yield the names in a statement, each with the module that it is looked up in."""
    for node in ast.walk(statement):
        if isinstance(node, ast.Name):
            yield module, node.id
        elif isinstance(node, ast.Attribute):
            yield resolve_dotted_name(node.value, module), node.attr


def names_bound_in(statement: ast.AST) -> set[str]:
    """Return the parameters and assigned variables of all scopes in a statement."""
    names: set[str] = set()
    for node in ast.walk(statement):
        match node:
            case ast.arg(arg=name) | ast.Name(id=name, ctx=ast.Store()) | ast.ExceptHandler(name=str(name)):
                names.add(name)
    return names


def names_looked_up_by(statement: ast.AST, module: ModuleType) -> Iterator[tuple[ModuleType, str | None]]:
    """Yield the names that a statement may look up at run time, each after its module. None stands for any name.

    That is possible in each module that it uses as a value, as in `getattr(rules, kind)`, and with `globals()`.
    """
    # The expressions of which the statement takes only one attribute, with its name. `ast.walk` gives parents first.
    attributes: dict[ast.expr, str] = {}
    for node in ast.walk(statement):
        match node:
            case ast.Attribute() if node.attr != "__dict__":
                attributes[node.value] = node.attr
            case ast.Call(func=ast.Name(id="getattr" | "hasattr"), args=[owner, ast.Constant(value=str(name)), *_]):
                attributes[owner] = name
            case ast.Call(func=ast.Name(id="globals")):
                yield module, None
            case ast.Subscript(value=ast.Attribute(attr="modules"), slice=ast.Name(id="__name__")):
                yield module, attributes.get(node)
        if isinstance(node, ast.expr):
            value = resolve_dotted_name(node, module)
            if issubclass(type(value), ModuleType):
                yield cast(ModuleType, value), attributes.get(node)


def resolve_dotted_name(node: ast.expr, module: ModuleType) -> object:
    """Return the value of an expression such as `os.path` in `module`, or None unless it only passes modules."""
    if isinstance(node, ast.Name):
        return variables_of(module).get(node.id)
    if isinstance(node, ast.Attribute):
        parent = resolve_dotted_name(node.value, module)
        return variables_of(parent).get(node.attr)
    return None


def variables_of(module: object) -> dict[str, Any]:
    """Return the variables of a module, without loading a lazy one. Any other object has none."""
    return object.__getattribute__(module, "__dict__") if issubclass(type(module), ModuleType) else {}
