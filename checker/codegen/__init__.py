"""The parts of code generation that both engines share: the code tree, name binding and the walk of actions."""
