"""The group of permutations that the value of SYMMETRY generates."""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import cached_property
from itertools import pairwise

from ...model.diagnostics import EvaluationError
from ...model.semantics import ir
from ...model.source import Span
from ...model.values.core import ModelValue, Value, function, is_function
from ...model.values.order import ordered
from ...model.values.sets import cardinality, is_set
from ...model.values.text import brief
from ..analysis.reachable import definition_of
from .failures import constant_value
from .program import Program
from .runtime import as_function, pairs_of

Mapping = dict[Value, Value]
"""A permutation, without the model values that it leaves unchanged."""

MAX_GROUP = 50_000
"""The size of the largest group whose permutations may be listed."""
SMALL_GROUP = 48
"""Up to this size, trying every permutation is as fast as finding the canonical one."""
MAX_POINTS, MAX_SET = 32, 15
"""The most model values, in all and in one set, for which canonical states can be found."""


class Group:
    """A symmetry group. It is false if it has only the identity."""

    def __init__(self, generators: Sequence[Mapping] = (), span: Span | None = None) -> None:
        self._generators = generators
        self._span = span

    def __bool__(self) -> bool:
        return bool(self._generators)

    @cached_property
    def permutations(self) -> list[Mapping]:
        """All permutations but the identity. Raises EvaluationError if they are too many."""
        return _closure(self._generators, self._span)

    @cached_property
    def sets(self) -> list[tuple[Value, ...]]:
        """The disjoint sets that the group permutes independently and in all ways.

        The list is empty if the group has another structure, or if its size does not suit canonical states.
        """
        if any(mapping.keys() != set(mapping.values()) for mapping in self._generators):
            return []
        # Transpositions generate all permutations of the values that they connect.
        connected: dict[Value, frozenset[Value]] = {}
        for mapping in self._generators:
            if len(mapping) == 2:
                joined = frozenset(mapping).union(*(connected.get(point, ()) for point in mapping))
                connected.update(dict.fromkeys(joined, joined))
        if any(b not in connected.get(a, ()) for mapping in self._generators for a, b in mapping.items()):
            return []
        sets = list(dict.fromkeys(connected[point] for point in sorted(connected, key=_name)))
        if len(connected) > MAX_POINTS or any(len(one) > MAX_SET for one in sets):
            return []
        is_small = math.prod(math.factorial(len(one)) for one in sets) <= SMALL_GROUP
        return [] if is_small else [tuple(sorted(one, key=_name)) for one in sets]


def _name(point: ModelValue) -> str:
    return point.name


def generating_set(program: Program, symmetry: ir.Expr) -> Value:
    """Evaluate a SYMMETRY set. In a union of sets `Permutations(S)`, keep only permutations that generate the rest."""
    sets = _permuted_sets(program, symmetry) if program.optimisations.canonical_states else None
    values = [constant_value(program, one) for one in sets or ()]
    valid = [one for one in values if isinstance(one, frozenset) and all(type(item) is ModelValue for item in one)]
    if sets is None or len(valid) < len(sets):
        return constant_value(program, symmetry)
    generators: set[Value] = set()
    for points in valid:
        identity = {point: point for point in points}
        generators.add(function(identity))  # it counts in `lists_permutations`
        generators.update(function(identity | {a: b, b: a}) for a, b in pairwise(ordered(points)))
    return frozenset(generators)


def _permuted_sets(program: Program, node: ir.Argument) -> list[ir.Expr] | None:
    """Return the sets S of a union of `Permutations(S)`, or None if the expression has another form."""
    operands: Sequence[ir.Argument] = ()
    if (target := definition_of(program, node)) and not (target.params or target.is_recursive):
        operands = (target.body,)
    elif isinstance(node, ir.Builtin):
        match node.operator.name, node.args:
            case "Permutations", (points,) if isinstance(points, ir.Expr):
                return [points]
            case ("UNION", (ir.SetEnumeration(elements=parts),)) | (r"\cup", parts):
                operands = parts
            case _:
                pass
    found = [_permuted_sets(program, operand) for operand in operands]
    return [one for sets in found for one in sets or ()] if found and all(found) else None


def lists_permutations(symmetry: ir.Expr, permutations: Value) -> bool:
    r"""Return whether TLC would ignore this SYMMETRY set, as it does if the permutations are listed one by one.

    TLC assumes a form such as `Permutations(A) \cup Permutations(B)`, with one operand for each symmetric set. It
    compares the number of permutations with the number of operands. Unless there are more permutations, it concludes
    that A and B have one element each, and so that there is no symmetry (Tool.java, getSymmetryPerms).
    """
    definition = symmetry.target if isinstance(symmetry, ir.Call) else None
    match definition.body if isinstance(definition, ir.Definition) else symmetry:
        case ir.Call(args=operands) | ir.Builtin(args=operands) | ir.SetEnumeration(elements=operands):
            return len(operands) >= cardinality(permutations)
        case ir.SetFilter() | ir.SetMap():
            return cardinality(permutations) <= 1
        case _:
            return False


def symmetry_group(value: Value, span: Span | None) -> Group:
    """Return the group that the value of SYMMETRY generates (as TLC's MVPerms does)."""
    expected = "a set of permutations (TLC's Permutations)"
    if not is_set(value):
        raise EvaluationError(f"SYMMETRY is {brief(value)}", span, expected=expected)
    generators: list[Mapping] = []
    for permutation in ordered(value):
        if not is_function(permutation):
            raise EvaluationError(f"SYMMETRY holds {brief(permutation)}", span, expected=expected)
        pairs = tuple((a, b) for a, b in pairs_of(as_function(permutation)) if a is not b)
        if any(type(item) is not ModelValue for pair in pairs for item in pair):
            raise EvaluationError(
                f"SYMMETRY permutes {brief(permutation)}", span, expected="permutations of model values alone"
            )
        if pairs:
            generators.append(dict(pairs))
    return Group(generators, span)


def _closure(permutations: Sequence[Mapping], span: Span | None) -> list[Mapping]:
    """Return the group that the permutations generate, without its identity.

    To save time, a permutation is skipped if the earlier ones already generate it.
    """
    points = tuple(dict.fromkeys(item for pairs in permutations for pair in pairs.items() for item in pair))
    group = {points: None}  # a permutation p is stored as the tuple of p(x) for each x in `points`
    generators: list[Mapping] = []
    for pairs in permutations:
        mapping = {point: point for point in points} | pairs
        if tuple(mapping.values()) in group:
            continue
        generators.append(mapping)
        frontier = list(group)
        while frontier:
            images = frontier.pop()
            for generator in generators:
                product = tuple(map(generator.__getitem__, images))
                if product not in group:
                    group[product] = None
                    frontier.append(product)
            if len(group) > MAX_GROUP:
                raise EvaluationError(f"SYMMETRY generates more than {MAX_GROUP:,} permutations", span)
    return [{a: b for a, b in zip(points, images, strict=True) if a is not b} for images in list(group)[1:]]
