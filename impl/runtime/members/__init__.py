"""The adapters that run each protocol's core with a state machine and its clients."""
