"""The three engines and the course of a check that they share, with the hand-over and checkpoints."""
