"""Checks histories of concurrent calls and returns for linearizability against a TLA+ specification."""
