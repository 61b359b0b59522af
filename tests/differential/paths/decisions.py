"""Reads `decisions.toml`."""

import tomllib
from pathlib import Path

DECISIONS = tomllib.loads(Path(__file__).with_name("decisions.toml").read_text(encoding="utf-8"))
MEASURING = DECISIONS.pop("measuring")
