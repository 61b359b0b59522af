"""Runs real replicas and clients in virtual time, on a simulated network and disk. A seed decides everything."""
