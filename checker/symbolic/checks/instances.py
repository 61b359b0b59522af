"""Chooses small instances of a model that a proof for any size covers, as values for `--constant`.

The cross-check tries the proved claim on them, so that a mistake of the prover shows as a counterexample.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain, count, islice, zip_longest

from ....model.problem import NamedExpr, Problem
from ....model.values import ModelValue
from ..anysize.constants import ANY_SET, mentioned, model_values

SIZES = (2, 4, 1, 3, 5)
OFFSETS = (1, -1, 2)


def variations(problem: Problem, claims: Iterable[NamedExpr], generalised: Mapping[str, str]) -> list[str]:
    """List assignments that each change one generalised constant. Some may violate the ASSUMEs."""
    given = {name.name: value for name, value in (*problem.constants.items(), *problem.overrides.items())}
    used = mentioned(problem, filter(None, (problem.init, problem.next, *(one.expr for one in claims))))
    names = [one.name for one in (*problem.constants, *problem.overrides) if one in used and one.name in generalised]
    rows = [[f"{name} = {text}" for text in _values(problem, name, given, generalised)] for name in names]
    # Take the first value of each constant, then the second of each, so that any prefix varies many constants.
    return [text for text in chain(*zip_longest(*rows)) if text]


def _values(problem: Problem, name: str, given: Mapping[str, object], generalised: Mapping[str, str]) -> Iterator[str]:
    """Yield other values for a constant: nearby numbers, or sets of model values of other sizes."""
    value = given[name]
    if type(value) is int:
        yield from (str(value + offset) for offset in OFFSETS)
    if not isinstance(value, frozenset) or not all(isinstance(x, ModelValue) for x in value):
        return
    own = sorted(x.name for x in value)
    if generalised[name] == ANY_SET:
        # An element that another constant mentions must stay, as the proof takes it for a member.
        shared = {x.name for other in given if other != name for x in model_values(given[other])}.intersection(own)
        unused = (text for i in count(1) if (text := f"{own[-1]}{i}") not in problem.strings)
        pool = [*sorted(own, key=lambda x: x not in shared), *islice(unused, max(SIZES))]
        choices = [pool[:size] for size in SIZES if size >= len(shared) and size != len(own)]
    else:  # it is a subset of another constant, so add one or two of that constant's other elements
        wholes = (one for one in given if generalised[name] in (f"any subset of {one}", f"any element of SUBSET {one}"))
        others = sorted(x.name for one in wholes for x in model_values(given[one]) if x not in value)
        choices = [[*own, *others[:size]] for size in (1, 2) if size <= len(others)]
    yield from ("{" + ", ".join(sorted(names)) + "}" for names in choices)
