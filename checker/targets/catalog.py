"""Lists the models bundled with Comitia (the catalog), and finds the model or file that a user asks to check.

`specs/PROTOCOL/models.toml` lists the models and proofs of one protocol; CONTRIBUTING.md explains the fields.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from ... import specs
from ...model.config import holds_config
from ...model.diagnostics import InputError, did_you_mean
from ...model.files import is_file, is_folder, read_source
from ...model.structs import Struct, field
from ..results.check_result import Verdict
from ..results.explanation import DROPPED
from .expected_warnings import Topic, read_topics

CONSTANT = re.compile(r"\s*([A-Za-z0-9_]+)\s*(?:=|<-)\s*(?=\S)")
"""Matches the `NAME =` or `NAME <-` that starts the assignment of a constant."""
MODELS = "models.toml"
SUFFIX = ".tla"
"""The suffix of a TLA+ module's file. No bundled model's name ends with it, so such a target is always a file."""


class Settings(Struct, eq=True):
    """Changes to a model's configuration: new values for constants, and further invariants and properties to check.

    The module `checker.settings` applies them.
    """

    constants: tuple[str, ...] = ()
    invariants: tuple[str, ...] = ()
    properties: tuple[str, ...] = ()
    is_alone: bool = False
    """True if `invariants` and `properties` replace the ones in the configuration file. False if they add to them."""
    retranslates: bool = False
    """True to check a PlusCal algorithm itself, even if its file has a translation."""
    postconditions: tuple[str, ...] = ()
    """Further postconditions, each as `Module!Operator`. The root module is made to extend these modules."""
    cinit: str | None = None
    """The name of the predicate that chooses the constants to which the configuration gives no value."""
    action_invariants: bool = False
    """True if an invariant may be an action, as it may in the symbolic engine."""

    def combined_with(self, other: Settings) -> Settings:
        """Merge these configuration changes with `other`. If both assign a constant, the value in `other` wins."""
        return Settings(
            self.constants + other.constants,
            self.invariants + other.invariants,
            self.properties + other.properties,
            self.is_alone or other.is_alone,
            self.retranslates or other.retranslates,
            self.postconditions + other.postconditions,
            other.cinit or self.cinit,
            self.action_invariants or other.action_invariants,
        )


NO_SETTINGS = Settings()


def assignment(name: str, value: str) -> str:
    """Return the configuration line that assigns a constant, or replaces it if `value` is `<- Definition`."""
    return f"{name} {value}" if value.startswith("<-") else f"{name} = {value}"


class CatalogModel(Struct, eq=True):
    """A model bundled with Comitia, with the expected result of checking it.

    Fields that its entry in `models.toml` omits are None. `module` and `config` are paths below specs/, and `name` is
    `protocol/model`. `source` says where the expected state counts come from.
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
    """The constants to which this model gives other values than its configuration file does.

    A value `<- Definition` replaces a constant or a definition, as in a configuration file.
    """
    invariant: str | None = None
    """An invariant to check in addition to those of the configuration."""
    bug: str | None = None
    """A description of the deliberate bug, for a model that leaves out a rule of the protocol."""
    simulate: dict[str, int] | None = None
    """The values of `--num`, `--depth` and `--seed`, for a model that is checked by simulation."""
    file: str | None = None
    """The name of the .cfg file that earlier releases shipped for this model. Users may still pass that name.

    It is None if the file name follows from the model's name, as `MCRaftSmall.cfg` does from `raft/small`.
    """
    temporal_property: str | None = None
    """A temporal or action property to check in addition to those of the configuration."""
    twin_of: str | None = None
    """The name of the seeded bug from which this model is derived, by restoring the guards that the bug drops."""
    library: tuple[str, ...] = ()
    """The other protocols whose modules this model uses."""
    warnings: Counter[Topic] = field(default_factory=Counter)
    """The number of warnings that checking this model gives on each topic."""

    @property
    def settings(self) -> Settings:
        """The changes that this model makes to its configuration file.

        If the model is expected to violate a property, only that property is checked.
        """
        constants = tuple(assignment(name, value) for name, value in self.constants.items())
        if self.violated is None:
            invariants = () if self.invariant is None else (self.invariant,)
            return Settings(constants, invariants, () if self.temporal_property is None else (self.temporal_property,))
        if self.verdict is Verdict.INVARIANT:
            return Settings(constants, invariants=(self.violated,), is_alone=True)
        return Settings(constants, properties=(self.violated,), is_alone=True)

    @property
    def protocol(self) -> str:
        return self.name.partition("/")[0]

    def had_file(self, path: Path) -> bool:
        """Return whether `path` is the .cfg file that this model had in earlier releases, such as
        `raft/MCRaftSmall.cfg`.

        Those files have become entries of `models.toml`, but their paths are still accepted.
        """
        if path.resolve().parent != (specs_folder() / self.protocol).resolve():
            return False
        name = "MC" + self.name.replace("/", "").replace("-", "") + ".cfg"
        return path.name == self.file if self.file else path.name.lower() == name.lower()


class CatalogProof(Struct, eq=True):
    """A proof bundled with Comitia: `invariant` is inductive, and implies each property in `implies`.

    `name`, `module`, `config`, `constants` and `library` are as in `CatalogModel`. Except for `scope` and `seconds`,
    the other fields are options of `comitia prove inductive`.
    """

    name: str
    module: str
    config: str
    invariant: str
    implies: tuple[str, ...]
    scope: str
    """The clusters and bounds that the proof covers, as a phrase."""
    seconds: int
    """The approximate CPU time of the proof."""
    assume: tuple[str, ...] = ()
    any_size: bool = False
    max_length: int | None = None
    max_size: int | None = None
    max_integer: int | None = None
    constants: dict[str, str] = field(default_factory=dict)
    library: tuple[str, ...] = ()

    @property
    def settings(self) -> Settings:
        """The changes that this proof makes to its configuration file."""
        return Settings(tuple(assignment(name, value) for name, value in self.constants.items()))

    @property
    def protocol(self) -> str:
        return self.name.partition("/")[0]


class Target(Struct, eq=True):
    """A model to check. `name` is used in reports, and `model` or `proof` is set if it is bundled with Comitia.

    `library` lists the folders in which modules are looked for, after the module's own. If the configuration file does
    not exist, a default applies; see `settings.default_configuration`.
    """

    name: str
    module: Path
    config: Path
    check_deadlock: bool = True
    model: CatalogModel | None = None
    library: tuple[Path, ...] = ()
    settings: Settings = NO_SETTINGS
    proof: CatalogProof | None = None
    data_folder: Path | None = None
    """The folder of the data files, if `module` was generated somewhere else."""

    @property
    def expected_warnings(self) -> Counter[Topic]:
        """The warnings that the catalog expects. It expects none with another configuration or other constants."""
        model = self.model
        if model is None or self.config != specs_folder() / model.config:
            return Counter()
        return model.warnings if self.settings.constants == model.settings.constants else Counter()


@cache
def catalog() -> tuple[CatalogModel, ...]:
    """Return all models bundled with Comitia, ordered by protocol name and then as in their `models.toml`."""
    return tuple(model for protocol, table in _tables().items() for model in _models(protocol, table))


@cache
def proofs() -> tuple[CatalogProof, ...]:
    """Return all proofs bundled with Comitia, in the same order as `catalog` returns the models."""
    tables = _tables().items()
    return tuple(CatalogProof(**_fields(name, entry)) for name, table in tables for entry in table.get("proof", ()))


@cache
def _tables() -> dict[str, dict[str, Any]]:
    """Read the `models.toml` of each protocol. Its folder names the protocol."""
    import tomllib

    paths = sorted(specs_folder().glob(f"*/{MODELS}"))
    return {path.parent.name: tomllib.loads(path.read_text(encoding="utf-8")) for path in paths}


def _models(protocol: str, table: dict[str, Any]) -> Iterator[CatalogModel]:
    defaults = {key: value for key, value in table.items() if key not in ("model", "proof")}
    for entry in ({**defaults, **model} for model in table["model"]):
        twin, warnings = entry.pop("twin", None), entry.pop("twin_warnings", {})
        yield _model(protocol, entry)
        if twin is not None:
            yield _model(protocol, _twin_entry(entry, {"source": table.get("source"), "warnings": warnings, **twin}))


def _model(protocol: str, entry: dict[str, Any]) -> CatalogModel:
    parsed: dict[str, Any] = {"verdict": Verdict(entry["verdict"]), "warnings": read_topics(entry.get("warnings", {}))}
    return CatalogModel(**(_fields(protocol, entry) | parsed))


def _fields(protocol: str, entry: dict[str, Any]) -> dict[str, Any]:
    """Convert an entry to fields: add the default configuration, qualify names and paths, and make lists tuples."""
    entry = {"config": str(Path(entry["module"]).with_suffix(".cfg")), **entry}
    named = {key: f"{protocol}/{entry[key]}" for key in ("name", "module", "config", "twin_of") if key in entry}
    return {key: tuple(value) if isinstance(value, list) else value for key, value in entry.items()} | named


def _twin_entry(bug: dict[str, Any], given: dict[str, Any]) -> dict[str, Any]:
    """Derive the entry of a seeded bug's twin: the same bounds with no guard dropped, named `with-` for `without-`.

    The twin checks everything in its configuration, and the property that the bug violates. `given` holds its counts.
    """
    entry = {key: bug[key] for key in ("module", "config", "deadlock", "simulate", "library") if key in bug} | given
    return entry | {
        "name": bug["name"].replace("without-", "with-"),
        "twin_of": bug["name"],
        "constants": {name: "{}" if name in DROPPED else value for name, value in bug["constants"].items()},
        "verdict": Verdict.INCOMPLETE if "simulate" in entry else Verdict.PASS,
        "invariant" if bug["verdict"] == Verdict.INVARIANT else "temporal_property": bug.get("violated"),
    }


def specs_folder() -> Path:
    """Return the folder of the bundled specs. They are read as files, so a zipped package is not supported."""
    return Path(specs.__path__[0])


def find_target(
    text: str, config: Path | None = None, library: tuple[Path, ...] = (), settings: Settings = NO_SETTINGS
) -> Target:
    """Find the model that a user names: a bundled model, proof or protocol, or a .tla file.

    Without `config`, a file's configuration is the .cfg file of the same name, or else the one embedded in the file.
    Raise InputError if the model or `config` does not exist.
    """
    path = Path(text)
    if config is not None and not is_file(config):
        for model in catalog():
            if model.had_file(config):
                config, settings = specs_folder() / model.config, model.settings.combined_with(settings)
    model = None if path.suffix == SUFFIX else _catalog_model(text)
    proof = None if path.suffix == SUFFIX else next((one for one in proofs() if one.name == text), None)
    if (entry := model or proof) is not None:
        folder = specs_folder()
        return Target(
            entry.name,
            folder / entry.module,
            config or folder / entry.config,
            model is not None and model.deadlock,
            model,
            (*library, *(folder / protocol for protocol in entry.library)),
            settings if config is not None else entry.settings.combined_with(settings),
            proof,
        )
    if path.suffix != SUFFIX and path.name and is_file(path.with_name(path.name + SUFFIX)):
        path = path.with_name(path.name + SUFFIX)
    if not is_file(path) or path.suffix == ".cfg":
        raise _unknown_target(text)
    if config is None:
        config = path.with_suffix(".cfg")
        if not is_file(config) and holds_config(read_source(path)):
            config = path
    elif not is_file(config):
        raise InputError(f"no such configuration file: {config}", hint=_near(str(config), "*.cfg"))
    return Target(path.stem, path, config, library=library, settings=settings)


def _catalog_model(name: str) -> CatalogModel | None:
    """Return the bundled model with this name, or the default model of the protocol with this name."""
    for model in catalog():
        if model.name == name or (model.default and model.protocol == name):
            return model
    return None


def seeded_bug(name: str) -> str | None:
    """Return the description of the deliberate bug in the bundled model with this name, if it has one."""
    model = _catalog_model(name) if "/" in name else None
    return None if model is None else model.bug


def _near(text: str, pattern: str) -> str | None:
    """Return a "did you mean" hint for the mistyped path `text`, or None if no file in its folder is similar."""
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
    names = {entry.name for entry in (*catalog(), *proofs())} | {model.protocol for model in catalog()}
    return InputError(
        f"unknown target: {text}",
        expected="the path of a .tla file, or a name that `comitia list` shows",
        got=text,
        hint=did_you_mean(text, names),
    )
