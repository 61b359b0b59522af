"""The data that a check returns: verdicts, counterexamples and explanations. `report` prints it."""
