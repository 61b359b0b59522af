"""A state machine in a module without imports, because each start of a member reads all that it imports."""


class Journal:
    """A state machine that keeps all commands, so that its state grows. A result is its command."""

    def __init__(self):
        self.commands = b""

    def apply(self, command):
        self.commands += command
        return command

    def read(self, query):
        return self.commands

    def save(self):
        return self.commands

    def load(self, state):
        self.commands = state
