"""Measures how often a run that reaches a rule's situation exposes a seeded bug against that rule.

pairs: each bug, with its rule and its situation.
network: the seeded faults and delays of a run.
raft, pbft: small implementations with a switch for each bug.
"""
