"""Resolves this name for the type checker, which cannot follow an editable install."""

from impl.pbft import *  # noqa: F403
