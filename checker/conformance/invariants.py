"""The invariants of the mapping, of which each state needs only the parts that its step may have changed.

An invariant is taken apart into its conjuncts, and these into instances: for each node of `\\A i \\in Server`, for each
message of `\\A m \\in messages`. A `PersistentSet` records what an instance has read of it, and an
instance is evaluated again only where an element that came or went may matter to it, or another variable that it reads
has changed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field

from ...model.diagnostics import EvaluationError
from ...model.semantics import ir
from ...model.structs import replace
from ...model.values import Value
from ...model.values.groups import Path, field_of
from ...model.values.persistent_sequences import PersistentSequence
from ...model.values.persistent_sets import PersistentSet, Reads
from ..interpreted.failures import checked_program, reproduced
from ..interpreted.program import State
from ..interpreted.runtime import EVALUATION_FAILURES, iterate
from .entries import Positions, Sequences, entries_read, sequences_of
from .growth import entry
from .subject import Subject

MAX_INSTANCES = 64
"""Instances that are told apart by elements of constant sets."""

Arguments = tuple[Value, ...]
Instances = dict[int, Arguments]
"""Instances by the identities of their arguments."""


class _Concerned:
    """The instances that have asked for elements with the same values in some fields."""

    __slots__ = ("by_field", "instances")

    def __init__(self) -> None:
        self.instances: Instances = {}
        self.by_field: dict[tuple[str, type], dict[Value, _Concerned]] = {}
        """By the name of a field and the kind of the values that were asked for."""

    def at(self, path: Path) -> _Concerned:
        node = self
        for name, value in path:
            node = node.by_field.setdefault((name, type(value)), {}).setdefault(value, _Concerned())
        return node

    def by(self, element: Value) -> Iterator[Instances]:
        """Those to which it may matter that an element came or went."""
        yield self.instances
        for (name, kind), nodes in self.by_field.items():
            value = field_of(element, name)
            if type(value) is kind:
                node = nodes.get(value)
                if node is not None:
                    yield from node.by(element)
            else:  # a test of the field has no value now
                for node in nodes.values():
                    yield from node.all()

    def all(self) -> Iterator[Instances]:
        yield self.instances
        for nodes in self.by_field.values():
            for node in nodes.values():
                yield from node.all()


class _Known:
    """The instances to which it may matter which elements there are, by what they have read."""

    __slots__ = ("concerned", "members")

    def __init__(self) -> None:
        self.concerned = _Concerned()
        self.members: dict[Value, Instances] = {}

    def note(self, instance: Arguments, reads: Reads) -> None:
        for path in [()] if reads.everything else reads.paths:
            self.concerned.at(path).instances[id(instance)] = instance
        for member in () if reads.everything else reads.members:
            self.members.setdefault(member, {})[id(instance)] = instance

    def by(self, element: Value) -> Iterator[Instances]:
        yield from self.concerned.by(element)
        if self.members:
            yield self.members.get(element, {})


@dataclass(slots=True)
class _Part:
    """A conjunct: for all arguments `given`, and each element of the variable `domain`, or each common index of
    `sequences`, if there is one of these."""

    test: Callable[..., bool]
    reads: tuple[int, ...] | None
    """The variables that decide its value; None where something else does too."""
    given: list[Arguments]
    domain: int | None = None
    sequences: Sequences | None = None
    entries: Positions = field(default_factory=dict)
    state: State | None = None
    """The last state, if the part was TRUE there."""
    known: _Known = field(default_factory=_Known)

    def holds(self, state: State) -> bool:
        before, self.state = self.state, None
        instances = self._instances(state, before)
        reads = [] if self.reads is None else [state[at] for at in self.reads]
        grown = [value for value in reads if type(value) is PersistentSet]
        for instance in instances:
            noted = Reads() if grown else None
            for value in grown:
                value.note(noted)
            try:
                if not self.test(state, *instance):
                    return False
            finally:
                for value in grown:
                    value.note(None)
            if noted is not None:
                self.known.note(instance, noted)
        self.state = state
        return True

    def _instances(self, state: State, before: State | None) -> Iterable[Arguments]:
        """What has to be evaluated in a state; `before` is the last one, if the part was TRUE there."""
        if before is None or self.reads is None:
            return self._all(state)
        found: Instances = {}
        for at in self.reads:
            now, earlier = state[at], before[at]
            if now is earlier:  # values are compared by identity, which costs nothing
                continue
            changed = now.changed_since(earlier) if type(now) is type(earlier) is PersistentSet else None
            if changed is not None:
                for element in changed:
                    for instances in self.known.by(element):
                        found |= instances
                new = self._with(self.given, changed) if at == self.domain else []
            elif at in self.entries and type(now) is type(earlier) is tuple:
                new = self._concerned(state, at, now, earlier)
            else:
                return self._all(state)
            found |= {id(instance): instance for instance in new}
        return [instance for instance in found.values() if self._is_there(state, instance)]

    def _all(self, state: State) -> Iterable[Arguments]:
        self.known = _Known()
        return self._of(state, self.given)

    def _of(self, state: State, given: Iterable[Arguments]) -> list[Arguments]:
        """All instances that begin with some of the given arguments."""
        if self.sequences is not None:
            function = state[self.sequences[0]]
            return [one for first in given for one in self._with([first], range(1, self._end(function, first)))]
        if self.domain is None:
            return list(given)
        values = state[self.domain]
        return self._with(given, values.candidates(()) if type(values) is PersistentSet else list(iterate(values)))

    def _with(self, given: Iterable[Arguments], elements: Iterable[Value]) -> list[Arguments]:
        return [(*first, element) for first in given for element in elements]

    def _concerned(self, state: State, variable: int, now: Value, earlier: Value) -> list[Arguments]:
        """The instances that read other entries of a function than before."""
        positions = self.entries[variable]
        if self.sequences is not None and variable == self.sequences[0]:
            if positions:
                return self._of(state, self.given)
            return [one for first in self.given for one in self._with([first], self._new_indices(now, earlier, first))]
        if any(position >= len(self.given[0]) for position in positions):
            return self._of(state, self.given)
        changed = (
            first
            for first in self.given
            if any(entry(now, first[at]) is not entry(earlier, first[at]) for at in positions)
        )
        return self._of(state, changed)

    def _new_indices(self, now: Value, earlier: Value, given: Arguments) -> Iterable[int]:
        """The common indices from the first one on at which a sequence has another entry than before."""
        pairs = zip(self._sequences(now, given), self._sequences(earlier, given), strict=True)
        return range(min(_first_change(after, before) for after, before in pairs), self._end(now, given))

    def _sequences(self, function: Value, given: Arguments) -> list[Value]:
        """The sequences that a function has for some of the given arguments; their entries begin at 1."""
        assert self.sequences is not None
        found = [entry(function, given[position]) for position in self.sequences[1]]
        if any(type(one) not in (tuple, PersistentSequence) or not one[0].is_sequence for one in found):
            raise EvaluationError("this is no sequence")  # then the whole invariant is evaluated
        return found

    def _end(self, function: Value, given: Arguments) -> int:
        """The first index that some of these sequences do not have."""
        return min(map(len, self._sequences(function, given)))

    def _is_there(self, state: State, instance: Arguments) -> bool:
        """Whether the last argument is still an element, or an index."""
        if self.sequences is not None:
            return instance[-1] < self._end(state[self.sequences[0]], instance)
        elements = None if self.domain is None else state[self.domain]
        return type(elements) is not PersistentSet or elements.has(instance[-1])


def _first_change(after: Value, before: Value) -> int:
    """The first index at which a sequence has another entry than before, or had none."""
    if type(after) is type(before) is PersistentSequence:
        return after.shared_size(before) + 1
    common = min(len(after), len(before))
    return next((at for at in range(1, common) if after[at] is not before[at]), common)


@dataclass(slots=True)
class Invariant:
    name: str
    expr: ir.Expr
    parts: list[_Part]


class Invariants:
    """Told of the states of a behaviour in their order."""

    def __init__(self, subject: Subject) -> None:
        self.subject = subject
        self.all = [
            Invariant(item.name, item.expr, list(self._parts(item.expr, (), [()])))
            for item in subject.problem.invariants
        ]

    def false_in(self, state: State) -> str | None:
        """The first invariant that is false in a state. Raises a located error where one has no value."""
        return next((one.name for one in self.all if not self.holds(one, state)), None)

    def holds(self, invariant: Invariant, state: State) -> bool:
        try:
            return all(part.holds(state) for part in invariant.parts)
        except EVALUATION_FAILURES as failure:
            program = self.subject.program
            checked = checked_program(program)
            whole = checked.compile_test(invariant.expr)
            try:
                return whole(state)
            except EVALUATION_FAILURES:
                raise reproduced(failure, program, checked, lambda: whole(state)) from failure

    # --- parts --------------------------------------------------------------------------------------------------------

    def _parts(self, node: ir.Expr, bound: tuple[ir.Local, ...], given: list[Arguments]) -> Iterator[_Part]:
        """The conjuncts of an expression in which the variables `bound` have any of the values `given`."""
        program = self.subject.program
        if isinstance(node, ir.Call) and not node.args:
            target = program.resolve(node.target)
            if isinstance(target, ir.Definition) and not target.is_recursive:
                yield from self._parts(target.body, bound, given)
                return
        if isinstance(node, ir.Junction) and node.is_and:
            for item in node.items:
                yield from self._parts(item, bound, given)
            return
        domain: int | None = None
        sequences: Sequences | None = None
        if isinstance(node, ir.Quantifier) and node.is_forall and not node.bounds[0].is_tuple:
            values, local, rest = node.bounds[0].set, node.bounds[0].locals[0], _without_first(node)
            if isinstance(values, ir.VariableRef):
                domain, bound, node = values.variable.index, (*bound, local), rest
            elif (sequences := sequences_of(values, bound)) is not None:
                bound, node = (*bound, local), rest
            else:
                constant = program.constant_value(values)
                if type(constant) is frozenset and len(constant) * len(given) <= MAX_INSTANCES:
                    more = [(*arguments, element) for arguments in given for element in constant]
                    if more:
                        yield from self._parts(rest, (*bound, local), more)
                    return
        facts = program.analysis.facts(node)
        reads = facts.reads | {at for at in (domain, sequences and sequences[0]) if at is not None}
        is_pure = not (facts.impure or facts.primed)
        entries = entries_read(program, node, bound, sequences) if is_pure and domain is None else {}
        yield _Part(
            program.compile_test(node, parameters=bound),
            tuple(sorted(reads)) if is_pure else None,
            given,
            domain,
            sequences,
            entries,
        )


def _without_first(node: ir.Quantifier) -> ir.Expr:
    """What a quantifier says of each value of its first variable."""
    first, *others = node.bounds
    bounds = (replace(first, locals=first.locals[1:]), *others) if len(first.locals) > 1 else tuple(others)
    return replace(node, bounds=bounds) if bounds else node.body
