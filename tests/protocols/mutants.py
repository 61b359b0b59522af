"""Lists the mechanical mutants of Python source files, and applies one to the code that is already imported."""

from __future__ import annotations

import ast
import copy
import gc
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache, lru_cache
from pathlib import Path
from types import CodeType, FunctionType

SWAPS: dict[type[ast.AST], tuple[type[ast.AST], ...]] = {
    ast.Lt: (ast.LtE, ast.GtE),
    ast.LtE: (ast.Lt, ast.Gt),
    ast.Gt: (ast.GtE, ast.LtE),
    ast.GtE: (ast.Gt, ast.Lt),
    ast.Eq: (ast.NotEq,),
    ast.NotEq: (ast.Eq,),
    ast.In: (ast.NotIn,),
    ast.NotIn: (ast.In,),
    ast.Is: (ast.IsNot,),
    ast.IsNot: (ast.Is,),
    ast.Add: (ast.Sub,),
    ast.Sub: (ast.Add,),
    ast.And: (ast.Or,),
    ast.Or: (ast.And,),
}
OPPOSITE_FUNCTIONS = {"min": "max", "max": "min", "any": "all", "all": "any"}
Function = ast.FunctionDef | ast.AsyncFunctionDef
FunctionIndex = dict[tuple[Path, str, int], list[FunctionType]]
"""Functions by their file, name and first line."""


@dataclass(frozen=True)
class Mutant:
    """One change to a function: the node with the number `site` in `_sites` of the file becomes `replacement`."""

    path: Path
    site: int
    line: int
    original: str
    replacement: ast.AST
    lines: range
    """The lines of the innermost statement around the node. For a compound statement they include its body."""

    def __str__(self) -> str:
        return f"{self.path.parent.name}/{self.path.name}:{self.line}: {self.original} -> {_shown(self.replacement)}"


def mutants_of(path: Path) -> Iterator[Mutant]:
    """Yield every mutant of a file, in source order."""
    for site, (function, node) in enumerate(_sites(ast.parse(path.read_text(encoding="utf-8")))):
        for replacement in _replacements(node):
            lines = min((lines for lines in _statement_lines(function) if node.lineno in lines), key=len)
            yield Mutant(path, site, node.lineno, _shown(node), replacement, lines)


@lru_cache(maxsize=1)
def _statement_lines(function: Function) -> list[range]:
    return [_lines(node) for node in ast.walk(function) if isinstance(node, ast.stmt)]


def _lines(statement: ast.stmt) -> range:
    return range(statement.lineno, (statement.end_lineno or statement.lineno) + 1)


def mutated_tree(mutant: Mutant) -> ast.Module:
    tree = ast.parse(mutant.path.read_text(encoding="utf-8"))
    _, node = list(_sites(tree))[mutant.site]

    class Replace(ast.NodeTransformer):
        def visit(self, one: ast.AST) -> ast.AST:
            return ast.copy_location(mutant.replacement, node) if one is node else self.generic_visit(one)

    return ast.fix_missing_locations(Replace().visit(tree))


def apply(mutant: Mutant) -> None:
    """Replace the code of the mutated function in this process. Its module must be imported already."""
    replace_code(mutant.path, mutated_tree(mutant), imported_functions())


def imported_functions() -> FunctionIndex:
    """Find all functions of this process, also those behind a decorator."""
    gc.unfreeze()  # `get_objects` leaves out frozen objects
    resolve = cache(lambda name: Path(name).resolve())
    index: FunctionIndex = defaultdict(list)
    for function in gc.get_objects():
        if type(function) is FunctionType:
            code = function.__code__
            index[resolve(code.co_filename), code.co_name, code.co_firstlineno].append(function)
    return index


def replace_code(path: Path, changed_tree: ast.Module, functions: FunctionIndex) -> int:
    """Give each imported function of a file the code that it has in `changed_tree`. Return how many differ."""
    original_tree = ast.parse(path.read_text(encoding="utf-8"))
    pairs = zip(_functions(original_tree), _functions(changed_tree), strict=True)
    changes = [(original, changed) for original, changed in pairs if ast.dump(original) != ast.dump(changed)]
    module = compile(changed_tree, path, "exec", dont_inherit=True)
    for original, changed in changes:
        code = next(one for one in code_objects(module) if (one.co_name, one.co_firstlineno) == _place(changed))
        (target,) = functions[path.resolve(), *_place(original)]
        target.__code__ = code
    return len(changes)


def _place(function: Function) -> tuple[str, int]:
    return function.name, min(node.lineno for node in (function, *function.decorator_list))


def code_objects(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from code_objects(constant)


def _functions(scope: ast.Module | ast.ClassDef) -> Iterator[Function]:
    """Yield the top-level functions and the methods."""
    for item in scope.body:
        if isinstance(item, ast.ClassDef):
            yield from _functions(item)
        elif isinstance(item, Function):
            yield item


def _sites(tree: ast.Module) -> Iterator[tuple[Function, ast.AST]]:
    """Yield each node in the body of a top-level function or a method, with that function."""
    for function in _functions(tree):
        for statement in function.body:
            yield from ((function, node) for node in _nodes(statement))


def _nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yield a node and its descendants, except assertions, exceptions and messages, which are no protocol logic."""
    if not isinstance(node, ast.Assert | ast.Raise | ast.JoinedStr):
        yield node
        for child in ast.iter_child_nodes(node):
            yield from _nodes(child)


def _replacements(node: ast.AST) -> Iterator[ast.AST]:
    match node:
        case ast.Compare(ops=ops):
            for index, op in enumerate(ops):
                for other in SWAPS[type(op)]:
                    yield _with(node, ops=[*ops[:index], other(), *ops[index + 1 :]])
        case ast.BoolOp(op=op, values=values):
            yield _with(node, op=SWAPS[type(op)][0]())
            for index in range(len(values)):
                rest = [*values[:index], *values[index + 1 :]]
                yield _with(node, values=rest) if len(rest) > 1 else rest[0]
        case ast.BinOp(op=ast.Add() | ast.Sub() as op):
            yield _with(node, op=SWAPS[type(op)][0]())
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            yield operand
        case ast.If() | ast.IfExp():
            yield from (_with(node, test=ast.Constant(value)) for value in (False, True))
        case ast.Constant(value=bool(value)):
            yield ast.Constant(not value)
        case ast.Constant(value=int(value)):
            yield ast.Constant(value + 1)
        case ast.Call(func=ast.Name(id=name)) if name in OPPOSITE_FUNCTIONS:
            yield _with(node, func=ast.Name(OPPOSITE_FUNCTIONS[name], ast.Load()))
        case ast.Expr(value=ast.Call() | ast.Await()) | ast.Assign(targets=[ast.Attribute() | ast.Subscript()]):
            if "super()" not in ast.unparse(node):  # without it, the function would have other free variables
                yield ast.Pass()
        case ast.AugAssign() | ast.Delete():
            yield ast.Pass()


def _with(node: ast.AST, **fields: object) -> ast.AST:
    changed = copy.copy(node)
    vars(changed).update(fields)
    return changed


def _shown(node: ast.AST) -> str:
    return f"`{ast.unparse(node).splitlines()[0]}`"
