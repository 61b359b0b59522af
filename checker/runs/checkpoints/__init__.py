"""Checkpoint files: the header that both engines share, and the body of each engine."""
