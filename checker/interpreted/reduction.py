"""The tables of seen states. States count as the same if they are equal, have equal VIEWs, or are symmetric."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cmp_to_key
from typing import Protocol

from ...model.diagnostics import EvaluationError
from ...model.semantics import ir
from ...model.source import Span
from ...model.values.core import ModelValue, Value, is_function
from ...model.values.order import compare, ordered
from ...model.values.sets import cardinality, is_set
from ...model.values.text import brief
from .interning import InternTable
from .program import State
from .runtime import as_function, pairs_of, permuted

Mapping = dict[Value, Value]


class Identity(Protocol):
    """A table of seen states. It gives the same number to states that are equal, or equivalent by VIEW or SYMMETRY."""

    def number(self, state: State, unused: int) -> int:
        """Return the number of the seen state that is equivalent to `state`.

        If there is none, add `state` under the number `unused` and return that.
        """
        ...


Key = tuple[int, ...]
"""The `id` of each variable's value. Values are interned, so two states are equal exactly if their keys are."""


class Exact:
    """Treats two states as the same only if they are equal."""

    def __init__(self) -> None:
        self.numbers: dict[Key, int] = {}

    def number(self, state: State, unused: int) -> int:
        return self.numbers.setdefault(tuple(map(id, state)), unused)


class View:
    """Treats two states as the same if their VIEWs are equal."""

    def __init__(self, view: Callable[[State], Value]) -> None:
        self.view = view
        self.numbers: dict[Value, int] = {}

    def number(self, state: State, unused: int) -> int:
        return self.numbers.setdefault(self.view(state), unused)


class Symmetric:
    """A table of seen states in which two states are the same if a permutation of model values maps one to the other.

    No canonical form is computed: a state is new if neither it nor any of its permutations has been seen. The result of
    each look-up is cached for the unpermuted state, because the search usually generates that state again.
    """

    def __init__(self, group: list[Mapping], interned: InternTable) -> None:
        self.images = [Image(mapping, interned) for mapping in group]
        self.numbers: dict[Key, int] = {}
        self.representatives: dict[Key, int] = {}

    def number(self, state: State, unused: int) -> int:
        key = tuple(map(id, state))
        known = self.numbers.get(key)
        if known is not None:
            return known
        representatives = self.representatives
        for image in self.images:
            known = representatives.get(tuple(map(id, map(image.of, state))))
            if known is not None:
                self.numbers[key] = known
                return known
        self.numbers[key] = representatives[key] = unused
        return unused


class SymmetricView:
    """Combines SYMMETRY and VIEW: a state is identified by the VIEW of its smallest permutation, in TLC's order of
    values.

    `order` lists the indices of the variables in the order in which they are compared.
    """

    def __init__(
        self, group: list[Mapping], interned: InternTable, view: Callable[[State], Value], order: Sequence[int]
    ) -> None:
        self.order = order
        self.images = [Image(mapping, interned) for mapping in group]
        self.view = view
        self.numbers: dict[Value, int] = {}

    def number(self, state: State, unused: int) -> int:
        least = min([state, *(tuple(map(image.of, state)) for image in self.images)], key=cmp_to_key(self._compare))
        return self.numbers.setdefault(self.view(least), unused)

    def _compare(self, a: State, b: State) -> int:
        for index in self.order:
            if order := compare(a[index], b[index]):
                return order
        return 0


def viewed_states(identity: Identity, state: State) -> list[State]:
    """Return each state whose VIEW a look-up of `state` may evaluate: `state` and, under SYMMETRY, its permutations."""
    images = identity.images if isinstance(identity, SymmetricView) else []
    return [state, *(tuple(map(image.of, state)) for image in images)]


class Image:
    """Applies one permutation to interned values, and caches the results."""

    def __init__(self, mapping: Mapping, interned: InternTable) -> None:
        self.mapping = mapping
        self.interned = interned
        self.known: dict[int, Value] = {}

    def of(self, value: Value) -> Value:
        found = self.known.get(id(value))
        if found is None:
            found = self.known[id(value)] = self.interned[permuted(value, self.mapping)]
        return found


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


MAX_GROUP = 50_000


def symmetry_group(value: Value, span: Span | None) -> list[Mapping]:
    """Return the group that the value of SYMMETRY generates, without the identity (as TLC's MVPerms does)."""
    if not is_set(value):
        raise EvaluationError(
            f"SYMMETRY is {brief(value)}", span, expected="a set of permutations (TLC's Permutations)"
        )
    generators: list[tuple[tuple[Value, Value], ...]] = []
    for permutation in ordered(value):
        if not is_function(permutation):
            raise EvaluationError(
                f"SYMMETRY holds {brief(permutation)}", span, expected="a set of permutations (TLC's Permutations)"
            )
        pairs = tuple((a, b) for a, b in pairs_of(as_function(permutation)) if a is not b)
        if any(type(item) is not ModelValue for pair in pairs for item in pair):
            raise EvaluationError(
                f"SYMMETRY permutes {brief(permutation)}", span, expected="permutations of model values alone"
            )
        if pairs:
            generators.append(pairs)
    return _closure(generators, span)


def _closure(permutations: list[tuple[tuple[Value, Value], ...]], span: Span | None) -> list[Mapping]:
    """Return the group that the permutations generate, without its identity.

    To save time, a permutation is skipped if the earlier ones already generate it.
    """
    points = tuple(dict.fromkeys(item for pairs in permutations for pair in pairs for item in pair))
    group = {points: None}  # a permutation p is stored as the tuple of p(x) for each x in `points`
    generators: list[Mapping] = []
    for pairs in permutations:
        mapping = {point: point for point in points} | dict(pairs)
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
