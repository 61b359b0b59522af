"""Helpers that build small models from text and infer their types."""

from __future__ import annotations

from pathlib import Path

from comitia.model.build import build_problem
from comitia.model.config import read_config
from comitia.model.modules.loader import load_module
from comitia.model.problem import Problem
from comitia.model.source import Source
from comitia.model.types import Types, infer_types, show
from comitia.model.values import set_string_order

CONSTANTS = "CONSTANTS Server, Nil, N"
CONFIG = "CONSTANTS Server = {s1, s2, s3}\nNil = Nil\nN = 5\nINIT Init\nNEXT Next\n"


def problem(folder: Path, body: str, config: str = CONFIG) -> Problem:
    """Write a module with this body and the constants Server, Nil and N, and load it with the given configuration."""
    file = folder / "M.tla"
    extends = "EXTENDS Integers, Sequences, FiniteSets, TLC, Bags"
    file.write_text(f"---- MODULE M ----\n{extends}\n{CONSTANTS}\n{body}\n====\n", encoding="utf-8")
    built = build_problem(load_module(file), read_config(Source("M.cfg", config)))
    set_string_order(built.strings)
    return built


def infer(folder: Path, body: str, config: str = CONFIG) -> Types:
    return infer_types(problem(folder, body, config))


def shown(types: Types) -> dict[str, str]:
    """Map each variable's name to its printed type."""
    return {variable.name: show(t) for variable, t in types.variables.items()}


def of_step(folder: Path, first: str, next_value: str, more: str = "") -> str:
    """Return the printed type of x in the model with Init `x = first` and Next `x' = next_value`."""
    body = f"VARIABLE x\n{more}\nInit == x = {first}\nNext == x' = {next_value}"
    return shown(infer(folder, body))["x"]
