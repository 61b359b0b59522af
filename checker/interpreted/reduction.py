"""When two states are one: identity, VIEW, SYMMETRY."""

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
    """The states met so far, each with the number of the state that stands for it."""

    def number(self, state: State, following: int) -> int:
        """The number of the state that stands for `state`; `following`, which it then gets, if there is none yet."""
        ...


Key = tuple[int, ...]
"""The identities of a state's components, which are interned: equal keys, equal states."""


class Exact:
    """States are one where they are equal."""

    def __init__(self) -> None:
        self.numbers: dict[Key, int] = {}

    def number(self, state: State, following: int) -> int:
        return self.numbers.setdefault(tuple(map(id, state)), following)


class View:
    """States are one where their views are equal."""

    def __init__(self, view: Callable[[State], Value]) -> None:
        self.view = view
        self.numbers: dict[Value, int] = {}

    def number(self, state: State, following: int) -> int:
        return self.numbers.setdefault(self.view(state), following)


class Symmetric:
    """States are one where a permutation of model values takes one to the other.

    No representative is computed: a state is new where neither it nor any of its images is known. States met before,
    representatives or not, are remembered as they came, since most states are met again as they were.
    """

    def __init__(self, group: list[Mapping], interned: InternTable) -> None:
        self.images = [Image(mapping, interned) for mapping in group]
        self.numbers: dict[Key, int] = {}
        self.representatives: dict[Key, int] = {}

    def number(self, state: State, following: int) -> int:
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
        self.numbers[key] = representatives[key] = following
        return following


class SymmetricView:
    """The view of the least state, in TLC's order, among a state and its images.

    `order` lists the indices of the variables in the order in which they are compared.
    """

    def __init__(
        self, group: list[Mapping], interned: InternTable, view: Callable[[State], Value], order: Sequence[int]
    ) -> None:
        self.order = order
        self.images = [Image(mapping, interned) for mapping in group]
        self.view = view
        self.numbers: dict[Value, int] = {}

    def number(self, state: State, following: int) -> int:
        least = min([state, *(tuple(map(image.of, state)) for image in self.images)], key=cmp_to_key(self._compare))
        return self.numbers.setdefault(self.view(least), following)

    def _compare(self, a: State, b: State) -> int:
        for index in self.order:
            if order := compare(a[index], b[index]):
                return order
        return 0


def viewed_states(identity: Identity, state: State) -> list[State]:
    """The states of which the view may be taken to tell whether `state` is new."""
    images = identity.images if isinstance(identity, SymmetricView) else []
    return [state, *(tuple(map(image.of, state)) for image in images)]


class Image:
    """The images of interned values under a permutation, each computed once."""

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
    """Whether TLC leaves a SYMMETRY alone: where its definition has an operand for each permutation.

    TLC takes the operands for calls of Permutations, and those for permutations of one element (Tool.java,
    getSymmetryPerms).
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
    """The permutations that the value of SYMMETRY generates, without the identity (tlc2/util/… MVPerms)."""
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
    """The group without its identity. Only a permutation that the earlier ones do not generate becomes a generator."""
    points = tuple(dict.fromkeys(item for pairs in permutations for pair in pairs for item in pair))
    group = {points: None}  # each permutation as the images of the points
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
