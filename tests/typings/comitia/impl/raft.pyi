"""Resolves this name for the type checker, which cannot follow an editable install."""

from impl.raft import *  # noqa: F403
