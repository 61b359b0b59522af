r"""Tells the edits of one model apart, by comparing the copy with itself after one edit has been *reverted*.

If the copy implies its reverted form, the edit only removes steps. Otherwise a new step counts for the edit if the
reverted form forbids it. A *probe* is the formula that is FALSE on such a step. If only one edit can add steps, it
needs no probe, since all new steps are its own.

A definition that the original lacks is reverted to FALSE if it is an action of Next. Any other one is a *helper*,
unless unedited text calls it. A helper is part of the edits that call it. So is a definition whose number of parameters
has changed.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ....model.problem import NamedExpr, Problem
from ....model.semantics import ir
from ....model.structs import Struct, names_of, replace
from ...analysis.actions import actions_of, entered_definition
from ...analysis.reachable import definition_of, nodes_of
from ...results.check_result import Exercise
from ...results.signs import Signs
from .differences import Edit
from .original import Compared
from .shapes import Shapes
from .uses import Edits

PROBE = "a probe of an edit"
"""The name of all probes. No formula of a configuration can have it."""

Key = tuple[str, str, bool]
"""Identifies a definition in both the copy and the original."""


class Probed(Struct):
    """A model with its probes. `probed` has the edit of each, in the order of the model's properties."""

    problem: Problem
    probed: tuple[Edit, ...]
    removing: frozenset[Edit]
    """The edits that only remove steps."""
    sole: Edit | None
    """The only edit that can add steps, if there is just one."""
    narrowing: frozenset[Edit] = frozenset()
    """The edits whose definitions imply the original's."""

    def exercise_of(self, edit: Edit, signs: Signs) -> Exercise:
        if edit in self.removing:
            return Exercise.REMOVES_STEPS
        is_met = any(self.probed[position] == edit for position in signs.met_probes)
        if is_met or (edit == self.sole and signs.level):
            return Exercise.EXERCISED
        return Exercise.NARROWS if edit in self.narrowing else Exercise.NOT_REACHED


def own_edits(problem: Problem, edits: Edits, used: Iterable[Edit]) -> frozenset[Edit]:
    """Return those of the edits in a model's behaviour that are no helpers."""
    helpers = {edit for edit in used if edit.is_new}
    if helpers:
        helpers -= _edited_actions(problem, edits) | edits.replacements(problem, (problem.init, problem.next))
    return frozenset(used) - helpers


def _edited_actions(problem: Problem, edits: Edits) -> set[Edit | None]:
    return set() if problem.next is None else {edits.at(action.span) for action in actions_of(problem, problem.next)}


def with_probes(compared: Compared, edits: Edits, own: frozenset[Edit]) -> Probed:
    """Add a probe for each edit in `own` that needs one."""
    problem = compared.problem
    assert problem.init is not None and problem.next is not None
    shapes = Shapes(problem, is_helper=edits.is_new)
    if shapes.implies(problem.init, compared.init) and shapes.implies(problem.next, compared.next):
        return Probed(problem, (), own, None)

    copies = _definitions(problem, problem.init, problem.next)
    originals = _definitions(problem, compared.init, compared.next)
    adding: dict[Edit, _Reverter] = {}
    for edit in filter(own.__contains__, edits.definitions):
        reverter = _Reverter(problem, edits, edit, copies, originals)
        if not (reverter.is_exact and all(shapes.implies(x, reverter.copy(x)) for x in (problem.init, problem.next))):
            adding[edit] = reverter
    removing = own.difference(adding)
    narrowing = frozenset(edit for edit, reverter in adding.items() if reverter.is_narrowing(shapes))
    if len(adding) < 2:
        return Probed(problem, (), removing, next(iter(adding), None), narrowing)

    exact = {edit: reverter for edit, reverter in adding.items() if reverter.is_exact}
    initial = {edit: each.probe(problem.init) for edit, each in exact.items() if each.affects(problem.init)}
    steps = {edit: each.probe(problem.next) for edit, each in exact.items() if each.affects(problem.next)}
    problem = replace(
        problem,
        initial_properties=[*problem.initial_properties, *initial.values()],
        action_properties=[*problem.action_properties, *steps.values()],
    )
    return Probed(problem, (*initial, *steps), removing, None, narrowing)


def _key(definition: ir.Definition) -> Key:
    return definition.name, definition.module, definition.is_instanced


def _definitions(problem: Problem, *roots: ir.Expr) -> dict[Key, list[ir.Definition]]:
    """Group the top-level definitions that some formulas call."""
    groups: dict[Key, list[ir.Definition]] = {}
    for node in nodes_of(problem, *roots):
        if isinstance(node, ir.Definition) and not node.is_let_bound:
            groups.setdefault(_key(node), []).append(node)
    return groups


class _Reverter:
    """Copies formulas, with the original's body in place of one edited definition. The other edits stay."""

    def __init__(
        self,
        problem: Problem,
        edits: Edits,
        edit: Edit,
        copies: dict[Key, list[ir.Definition]],
        originals: dict[Key, list[ir.Definition]],
    ) -> None:
        self._problem = problem
        self._edits = edits
        self._edit = edit
        self._affected: dict[ir.Node, bool] = {}
        self._copied: dict[object, Any] = {}
        self._twins = {
            originals[key][0]: group[0]
            for key, group in copies.items()
            if len(group) == len(originals.get(key, ())) == 1 and len(group[0].params) == len(originals[key][0].params)
        }
        """For each definition of the original, that of the copy."""

        former = {twin: original for original, twin in self._twins.items()}
        edited = [each for group in copies.values() for each in group if edits.at(each.span) == edit]
        self._reverted: dict[ir.Definition, ir.Definition] = {}
        for definition in edited:
            if edit.is_new and edit in _edited_actions(problem, edits):
                self._reverted[definition] = replace(definition, body=ir.Literal(definition.body.span, False))
            elif definition in former:
                self._reverted[definition] = former[definition]
        self.is_exact = bool(edited) and len(self._reverted) == len(edited)
        """False if the edit cannot be reverted alone, as that of an INSTANCE."""

    def is_narrowing(self, shapes: Shapes) -> bool:
        """Test whether the edited definition implies the original's."""
        return self.is_exact and all(
            shapes.of(edited.params) == shapes.of(former.params) and shapes.implies(edited.body, former.body)
            for edited, former in self._reverted.items()
        )

    def affects(self, node: ir.Node) -> bool:
        """Test whether a node uses the edit, directly or through calls."""
        if node not in self._affected:
            called = definition_of(self._problem, node)
            if called is not None and called.is_recursive:
                is_affected = self._edit in self._edits.used_by(self._problem, [node])
            else:
                parts = [*ir.children(node), *([called.body] if called else [])]
                is_affected = self._edits.at(node.span) == self._edit or any(map(self.affects, parts))
            self._affected[node] = is_affected
        return self._affected[node]

    def probe(self, relation: ir.Expr) -> NamedExpr:
        edited = self._narrowed(relation)
        false = ir.Literal(relation.span, False)
        true = ir.Literal(relation.span, True)
        is_allowed = ir.If(relation.span, self.copy(edited), true, false)
        return NamedExpr(PROBE, ir.If(relation.span, edited, is_allowed, true))

    def _narrowed(self, expr: ir.Expr) -> ir.Expr:
        """Drop the disjuncts that do not use the edit. They would be compiled and evaluated for nothing."""
        match expr:
            case ir.Junction():
                affected = [item for item in expr.items if self.affects(item)]
                if not expr.is_and and affected:
                    return replace(expr, items=tuple(map(self._narrowed, affected)))
                if len(affected) == 1:
                    items = (self._narrowed(item) if item in affected else item for item in expr.items)
                    return replace(expr, items=tuple(items))
            case ir.Quantifier(is_forall=False) if not any(map(self.affects, expr.bounds)):
                return replace(expr, body=self._narrowed(expr.body))
            case ir.Call() if not any(map(self.affects, expr.args)):
                definition = entered_definition(self._problem, expr)
                if definition is not None and not definition.is_let_bound and definition not in self._reverted:
                    return replace(expr, target=replace(definition, body=self._narrowed(definition.body)))
        return expr

    def copy(self, value: Any) -> Any:
        if type(value) is tuple:
            return tuple(map(self.copy, value))
        if isinstance(value, ir.Definition | ir.Constant):
            return self._copy_name(value)
        if not isinstance(value, ir.Node):
            return value
        return replace(value, **{name: self.copy(getattr(value, name)) for name in names_of(value) if name != "span"})

    def _copy_name(self, name: ir.Definition | ir.Constant) -> object:
        definition = self._problem.resolve(name)
        if not isinstance(definition, ir.Definition):
            return name
        definition = self._twins.get(definition, definition)
        if definition not in self._copied:
            if definition.is_let_bound or definition in self._reverted or self.affects(definition.body):
                # Register the copy before its body is made, since a recursive definition refers to itself.
                source = self._reverted.get(definition, definition)
                copy = self._copied[definition] = replace(source)
                copy.body = self.copy(source.body)
            else:
                self._copied[definition] = definition
        is_unchanged = self._copied[definition] is self._problem.resolve(name)
        return name if is_unchanged else self._copied[definition]
