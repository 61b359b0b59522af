"""Checkpoint files: the header format that both engines share, and each engine's own format for the saved search."""
