"""Reads TLC's model configurations (.cfg files) into a `ModelConfig`."""

from .reader import holds_config, read_config, read_constants
from .statements import Assignment, ConfigName, Expression, ModelConfig, Replacement

__all__ = [
    "Assignment",
    "ConfigName",
    "Expression",
    "ModelConfig",
    "Replacement",
    "holds_config",
    "read_config",
    "read_constants",
]
