"""The catalog of models that come with the package, and the targets a user may name.

`specs/PROTOCOL/models.toml` has the models of one protocol; CONTRIBUTING.md explains the fields.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from .. import specs
from ..model.config import holds_config
from ..model.diagnostics import InputError, did_you_mean
from ..model.files import is_file, is_folder, read_source
from ..model.structs import Struct, field
from .result import Verdict

CONSTANT = re.compile(r"\s*([A-Za-z0-9_]+)\s*(?:=|<-)\s*(?=\S)")
"""Matches the `NAME =` or `NAME <-` that starts the assignment of a constant."""
MODELS = "models.toml"
SUFFIX = ".tla"
"""Of the file of a module; no name of the catalog ends so."""


class Settings(Struct, eq=True):
    """What is said beside a configuration: assignments of constants, and what is to be checked; see `settings`."""

    constants: tuple[str, ...] = ()
    invariants: tuple[str, ...] = ()
    properties: tuple[str, ...] = ()
    is_alone: bool = False
    """Whether they are checked in place of what the configuration names, and not besides."""

    def with_more(self, other: Settings) -> Settings:
        """Both together; of two values of a constant that of `other` counts."""
        return Settings(
            self.constants + other.constants,
            self.invariants + other.invariants,
            self.properties + other.properties,
            self.is_alone or other.is_alone,
        )


NO_SETTINGS = Settings()


def assignment(name: str, value: str) -> str:
    """The line of a configuration that gives a constant a value, or, as `<- Definition`, replaces it."""
    return f"{name} {value}" if value.startswith("<-") else f"{name} = {value}"


class CatalogModel(Struct, eq=True):
    """One model of the catalog, with what checking it must find (None where the catalog states nothing).

    `module` and `config` are paths below specs/; `name` is `protocol/model`; `source` says where the figures come from.
    """

    name: str
    module: str
    config: str
    verdict: Verdict
    default: bool = False
    deadlock: bool = True
    violated: str | None = None
    generated: int | None = None
    distinct: int | None = None
    depth: int | None = None
    source: str | None = None
    constants: dict[str, str] = field(default_factory=dict)
    """Values that differ from those of the configuration; `<- Definition` replaces a constant or a definition."""
    invariant: str | None = None
    """What is checked besides."""
    bug: str | None = None
    """What is wrong in a model that leaves out a rule."""
    simulate: dict[str, int] | None = None
    """What `--num`, `--depth` and `--seed` are for a model that is checked by random behaviours."""
    file: str | None = None
    """The file that held the model, where its name does not follow from that of the model; see `held_by`."""

    @property
    def settings(self) -> Settings:
        """What the model changes in its configuration. One that violates something is checked for that alone."""
        constants = tuple(assignment(name, value) for name, value in self.constants.items())
        if self.violated is None:
            return Settings(constants, () if self.invariant is None else (self.invariant,))
        if self.verdict is Verdict.INVARIANT:
            return Settings(constants, invariants=(self.violated,), is_alone=True)
        return Settings(constants, properties=(self.violated,), is_alone=True)

    @property
    def protocol(self) -> str:
        return self.name.partition("/")[0]

    def held_by(self, path: Path) -> bool:
        """Whether the path is that of a configuration which held this model alone: `raft/MCRaftSmall.cfg`.

        Such files have become rows of a table, but their paths remain valid.
        """
        if path.resolve().parent != (specs_folder() / self.protocol).resolve():
            return False
        name = "MC" + self.name.replace("/", "").replace("-", "") + ".cfg"
        return path.name == self.file if self.file else path.name.lower() == name.lower()


class Target(Struct, eq=True):
    """What is to be checked: `name` is how reports call it; `model` is its catalog entry, if it has one.

    `library` holds the folders in which modules are looked for, after that of the module itself. With `settings` the
    configuration need not exist.
    """

    name: str
    module: Path
    config: Path
    check_deadlock: bool = True
    model: CatalogModel | None = None
    library: tuple[Path, ...] = ()
    settings: Settings = NO_SETTINGS


@cache
def catalog() -> tuple[CatalogModel, ...]:
    """Every model of the catalog: the protocols by name, the models of each in the order of its table."""
    return tuple(model for path in sorted(specs_folder().glob(f"*/{MODELS}")) for model in _models(path))


def _models(path: Path) -> Iterator[CatalogModel]:
    """The models of one protocol, whose folder gives it its name."""
    import tomllib

    table = tomllib.loads(path.read_text(encoding="utf-8"))
    models = table.pop("model")
    for entry in ({**table, **model} for model in models):
        config = entry.get("config", str(Path(entry["module"]).with_suffix(".cfg")))
        places = {"name": entry["name"], "module": entry["module"], "config": config}
        named = {key: f"{path.parent.name}/{text}" for key, text in places.items()}
        yield CatalogModel(**{**entry, **named, "verdict": Verdict(entry["verdict"])})


def specs_folder() -> Path:
    """The folder of the specs. They are read as files, so a package inside a zip archive is not served."""
    return Path(specs.__path__[0])


def find_target(
    text: str, config: Path | None = None, library: tuple[Path, ...] = (), settings: Settings = NO_SETTINGS
) -> Target:
    """The target that a user names: a model or protocol of the catalog, or a .tla file.

    The configuration of a file is, without `config`, the file of the same name ending in .cfg, or else the one within
    the module's own file. Raises InputError.
    """
    path = Path(text)
    if config is not None and not is_file(config):
        for model in catalog():
            if model.held_by(config):
                config, settings = specs_folder() / model.config, model.settings.with_more(settings)
    model = None if path.suffix == SUFFIX else _catalog_model(text)
    if model is not None:
        folder = specs_folder()
        return Target(
            model.name,
            folder / model.module,
            config or folder / model.config,
            model.deadlock,
            model,
            library,
            settings if config is not None else model.settings.with_more(settings),
        )
    if path.suffix != SUFFIX and path.name and is_file(path.with_name(path.name + SUFFIX)):
        path = path.with_name(path.name + SUFFIX)
    if not is_file(path) or path.suffix == ".cfg":
        raise _unknown_target(text)
    if config is None:
        config = path.with_suffix(".cfg")
        if not is_file(config) and holds_config(read_source(path)):
            config = path
        if not is_file(config) and settings == NO_SETTINGS:
            raise InputError(
                f"{path} has no configuration",
                expected=f"a file {config}",
                got="no such file",
                hint="name another with --config FILE",
            )
    elif not is_file(config):
        raise InputError(f"no such configuration file: {config}", hint=_near(str(config), "*.cfg"))
    return Target(path.stem, path, config, library=library, settings=settings)


def _catalog_model(name: str) -> CatalogModel | None:
    """The model of that name, or the default model of the protocol of that name."""
    for model in catalog():
        if model.name == name or (model.default and model.protocol == name):
            return model
    return None


def _near(text: str, pattern: str) -> str | None:
    """A hint that names the file with nearly this path."""
    folder = Path(text).parent
    return did_you_mean(text, map(str, folder.glob(pattern))) if folder.is_dir() else None


def _unknown_target(text: str) -> InputError:
    if text.endswith((".tla", ".cfg")):
        if text.endswith(".cfg"):
            hint = "the target is the module; its configuration is named by --config FILE"
            return InputError(f"{text} is a configuration", expected="the path of a .tla file", hint=hint)
        return InputError(f"no such module: {text}", hint=_near(text, "*.tla"))
    if text and is_folder(Path(text)):
        models = sorted(str(path) for path in Path(text).glob("*.tla") if path.with_suffix(".cfg").exists())
        hint = f"did you mean `{models[0]}`?" if len(models) == 1 else None
        return InputError(f"{text} is a folder", expected="the path of a .tla file", hint=hint)
    names = {model.name for model in catalog()} | {model.protocol for model in catalog()}
    return InputError(
        f"unknown target: {text}",
        expected="the path of a .tla file, or a name that `comitia list` shows",
        got=text,
        hint=did_you_mean(text, names),
    )
