"""Follows imports inside functions for `text`, without running them.

Such an import has run in one process and not yet in another, and both must find the same source text. So its module is
always read from its file, even if it is loaded, and so are the modules that this one imports.
"""

from __future__ import annotations

import ast
import inspect
import re
import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cache, cached_property
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import ModuleType

from .syntax import imported_module_name, variables_of


class UnloadedModule(ModuleType):
    """Stands for the source file of a module. It has none of that module's variables."""

    @cached_property
    def imports(self) -> ast.Module:
        """All its import statements, also those inside functions."""
        nodes = ast.walk(ast.parse(inspect.getsource(self)))
        return ast.Module([node for node in nodes if isinstance(node, ast.Import | ast.ImportFrom)], [])


def find_module(name: str) -> UnloadedModule | None:
    """Return the stand-in for the module with this absolute name, or None if it has no source file."""
    spec = _find_spec(name)
    if spec is None or spec.origin is None or not spec.origin.endswith(".py"):
        return None
    module = UnloadedModule(name)
    module.__file__ = spec.origin
    module.__package__ = spec.parent
    return module


def _find_spec(name: str) -> ModuleSpec | None:
    """Find a module as `importlib.util.find_spec` does, but without importing the packages around it."""
    first, *inner = name.split(".")
    spec = variables_of(sys.modules.get(first)).get("__spec__") or _ask_finders(first)
    if spec is None or not inner:
        return spec
    return _find_in_folders(name, inner, spec.submodule_search_locations or [])


def _ask_finders(name: str) -> ModuleSpec | None:
    for finder in sys.meta_path:
        # Before Python 3.12, a finder may have only the older interface.
        if name and hasattr(finder, "find_spec") and (spec := finder.find_spec(name, None)):
            return spec
    return None


def _find_in_folders(name: str, parts: list[str], folders: Sequence[str]) -> ModuleSpec | None:
    for folder in folders:
        path = Path(folder, *parts)
        for file, is_package in (path / "__init__.py", True), (path.with_suffix(".py"), False):
            if file.is_file():
                return ModuleSpec(name, None, origin=str(file), is_package=is_package)
    return None


def is_installed_elsewhere(module: object, kind: type) -> bool:
    """Return True if an installer has put `module` in its folder, as by `pip install --target`, but without `kind`."""
    variables = variables_of(module)
    package, _, _ = str(variables.get("__name__")).partition(".")
    own_package, _, _ = kind.__module__.partition(".")
    installed = _installed_with(package, str(variables.get("__file__")))
    return bool(installed) and own_package not in installed


@cache
def _installed_with(package: str, file: str) -> set[str]:
    """Return the top-level names of the distribution that has a file of `package`, or none."""
    for path in (Path(file), *Path(file).parents):
        if path.stem == package:
            for names in _distributions_in(path.parent):
                if package in names:
                    return names
    return set()


@cache
def _distributions_in(folder: Path) -> list[set[str]]:
    records = [file.read_text(encoding="utf-8", errors="replace") for file in sorted(folder.glob("*.dist-info/RECORD"))]
    return [set(re.findall(r"(?m)^\w+(?=/|\.py,)", record)) for record in records]


def imported_names(statement: ast.AST, module: ModuleType) -> Iterator[tuple[str, str]]:
    """Yield the names that a statement uses through imports which may not have run, each after its module's name.

    Both `from rules import FEE; FEE` and `import rules; rules.FEE` give ("rules", "FEE").
    """
    scope = statement
    if isinstance(module, UnloadedModule):
        scope = module.imports
    targets = import_targets(scope, module)
    if not targets:
        return

    for node in ast.walk(statement):
        attributes: list[str] = []
        root = node
        while isinstance(root, ast.Attribute):
            attributes.insert(0, root.attr)
            root = root.value
        if isinstance(root, ast.Name):
            for target in targets.get(root.id, ()):
                source, _, name = ".".join([target, *attributes]).rpartition(".")
                yield source, name


def import_targets(scope: ast.AST, module: ModuleType) -> dict[str, set[str]]:
    """Return the absolute, dotted names that the imports in `scope` bind to each local name."""
    targets: dict[str, set[str]] = defaultdict(set)
    for node in ast.walk(scope):
        if isinstance(node, ast.ImportFrom):
            source = imported_module_name(node, module)
            for alias in node.names:
                targets[alias.asname or alias.name].add(f"{source}.{alias.name}")
        elif isinstance(node, ast.Import):
            for alias in node.names:
                if alias.asname:
                    targets[alias.asname].add(alias.name)
                else:
                    package, _, _ = alias.name.partition(".")
                    targets[package].add(package)
    return targets
