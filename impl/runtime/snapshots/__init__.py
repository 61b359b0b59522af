"""Stores and transfers large states outside the consensus protocol, so that they do not delay its messages."""
