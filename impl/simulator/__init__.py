"""Deterministic simulation of clusters: one seed determines a whole run, and every run records a trace.

The modules here are shared by all protocols. The subpackages simulate particular protocols, and `registry` lists them.
"""

from .scenarios import LinkConditions, Scenario
from .violations import Finding, OracleViolation

__all__ = ["Finding", "LinkConditions", "OracleViolation", "Scenario"]
