"""The course of a check that all engines share, the hand-over between engines, and checkpoint headers."""
