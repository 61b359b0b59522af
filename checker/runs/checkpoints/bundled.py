"""Recognises the checkpoints that earlier releases wrote for bundled models whose text has changed since.

`released_models.json` has one digest for each model of each release. It covers the model's name, its number of
generated states, its variables, and the hashes of its files. A checkpoint matches only if today's model has the same
name, count and variables. If it has format 2 or 3, the search checks its states again and warns.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from pathlib import Path

from ....model.problem import Problem

DIGEST_LENGTH = 12


def is_of_released_model(texts: Mapping[str, str], problem: Problem) -> bool:
    """Test whether `texts`, the file hashes in a checkpoint, are those of an earlier release of the same model."""
    if problem.bundled is None:
        return False
    key = json.dumps(
        [*problem.bundled, [variable.name for variable in problem.module.variables], texts], sort_keys=True
    )
    released = json.loads(Path(__file__).with_name("released_models.json").read_text(encoding="utf-8"))
    return hashlib.sha256(key.encode()).hexdigest()[:DIGEST_LENGTH] in released
