"""The source files of the package and the graph of their imports."""

import ast
from functools import cache
from pathlib import Path

ROOT = Path(__file__).parent.parent
SOURCE_FOLDERS = ("specs", "model", "checker", "impl")


@cache
def syntax_tree(path):
    return ast.parse(path.read_text(encoding="utf-8"), str(path))


@cache
def import_statements(path):
    return [node for node in _statements(syntax_tree(path)) if isinstance(node, ast.Import | ast.ImportFrom)]


def _statements(node):
    """Yield the statements within a node. `ast.walk` would spend most of its time in expressions."""
    for name in ("body", "orelse", "finalbody", "handlers", "cases"):
        for inner in getattr(node, name, ()):
            yield inner
            yield from _statements(inner)


def python_files(*folders):
    return sorted(path for folder in folders for path in (ROOT / folder).rglob("*.py"))


def module_name(path):
    """Return `model/values/core` for model/values/core.py, and `model/values` for that folder's __init__.py."""
    relative = path.relative_to(ROOT).with_suffix("")
    return str(relative.parent if relative.name == "__init__" else relative)


MODULES = {module_name(path): path for path in python_files(*SOURCE_FOLDERS)}


def external_imports(module):
    """Return the top-level packages that a module imports by absolute name."""
    names = set()
    for node in import_statements(MODULES[module]):
        if isinstance(node, ast.Import):
            names.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.level == 0:
            names.add(node.module)
    return {name.partition(".")[0] for name in names}


def type_imports(path):
    """Return the statements under `if TYPE_CHECKING:`."""
    conditionals = [node for node in syntax_tree(path).body if isinstance(node, ast.If)]
    return [statement for node in conditionals if ast.unparse(node.test) == "TYPE_CHECKING" for statement in node.body]


@cache
def internal_imports(module, *, with_types=True):
    """Return the modules of the package that a module imports, also inside functions."""
    path, found = MODULES[module], set()
    skipped = [] if with_types else type_imports(path)
    for node in import_statements(path):
        if isinstance(node, ast.ImportFrom) and node.level > 0 and node not in skipped:
            base = path.relative_to(ROOT).parents[node.level - 1].joinpath(*(node.module or "").split("."))
            found.update(str(base / one.name) if str(base / one.name) in MODULES else str(base) for one in node.names)
    return found & MODULES.keys()


def import_cycles():
    """Return each group of modules that import each other at run time, directly or indirectly.

    A class may call functions in other files that take it, so those may import it for their annotations.
    """
    reachable = {}
    for module in MODULES:
        seen, pending = set(), [module]
        while pending:
            new = internal_imports(pending.pop(), with_types=False) - seen
            seen |= new
            pending += new
        reachable[module] = seen
    groups = {tuple(sorted(one for one in seen if module in reachable[one])) for module, seen in reachable.items()}
    return sorted(group for group in groups if len(group) > 1)
