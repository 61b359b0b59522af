"""Evaluates a specification on unknown values, for the constants of one model, into a circuit that z3 can decide.

No types are needed. `x' = e` assigns, as in the interpreter, so a successor state has no fixed layout that it could
fall out of. Wherever the interpreter would report an error, the evaluation yields a fault instead of a default value.
"""

from .encoder import Encoder, Formula, Transition, prepared
from .faults import Fault
from .values import Bounds, State

__all__ = ["Bounds", "Encoder", "Fault", "Formula", "State", "Transition", "prepared"]
