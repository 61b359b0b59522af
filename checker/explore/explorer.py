"""Answers the commands of the explorer's page.

The page holds the current path: the index of an initial state, then the index of each successor taken. The server keeps
only caches, so several pages can use it at once.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from functools import cached_property, lru_cache
from typing import Any

from ...model.diagnostics import InputError
from ...model.values import brief
from ..difference import state_changes
from ..explain.violations import why_disabled, why_false
from ..interactive.saved import parse_states, replay
from ..interactive.session import Session
from ..interpreted.program import State
from ..page.data import Data, Encoder, run_data
from ..page.options import DiagramOptions
from ..page.run import MAX_FRAMES, Run
from ..report.explanation_text import action_lines, reason_lines
from ..report.itf import typed_itf
from ..report.page import conjunct_marks, guard_marks, next_as_test, plain_text, step_frames
from ..result import Counterexample, Step

MAX_CHOICES = 300
MAX_REFUSED_CHOICES = 5
MAX_GRAPH_STATES = 300
MAX_SEARCHED_STATES = 100_000


def _state(step: Step) -> State:
    return tuple(step.state.values())


class Explorer:
    """The commands on one open model."""

    def __init__(self, session: Session, diagram: DiagramOptions) -> None:
        self._session, self._diagram = session, diagram
        self._successors = lru_cache(maxsize=2 * MAX_FRAMES)(session.successors)
        with session.active():
            session.require_assumptions()
            self._initial = [session.initial_step(state) for state in session.initial_states()]
            self._allows = next_as_test(session.problem)

    def answer(self, command: str, request: Any) -> Data:
        """Run a command. Raise SpecError if the request is invalid or an evaluation fails."""
        commands: dict[str, Callable[[list[int], str], Data]] = {
            "start": lambda _path, _text: self._show([0] if len(self._initial) == 1 else []),
            "path": lambda path, _text: self._show(path),
            "choices": lambda path, _text: self._choices(path),
            "graph": lambda _path, _text: self._graph_data(),
            "save": lambda path, _text: self._save(path),
            "load": lambda _path, text: self._load(text),
            "evaluate": self._evaluate,
            "find": self._find,
            "why": self._why,
        }
        path, text = (request.get("path", []), request.get("text", "")) if isinstance(request, dict) else (None, None)
        if command not in commands or not isinstance(path, list) or not isinstance(text, str):
            raise InputError("this is not a request of the explorer")
        with self._session.active():
            return commands[command](path, text)

    def _after(self, steps: Sequence[Step]) -> list[Step]:
        """Return the steps that can follow a behaviour, which may be empty."""
        return self._successors(_state(steps[-1])) if steps else self._initial

    def _steps(self, path: list[int]) -> list[Step]:
        if len(path) > MAX_FRAMES:
            raise InputError(f"a path may have at most {MAX_FRAMES:,} states")
        steps: list[Step] = []
        for index in path:
            options = self._after(steps)
            if type(index) is not int or not 0 <= index < len(options):
                raise InputError("this path is not one of the model")
            steps.append(options[index])
        return steps

    def _show(self, path: list[int], note: str = "") -> Data:
        session, steps = self._session, self._steps(path)
        violated = session.violated(_state(steps[-1])) if steps else []
        verdict = f"invariant {violated[0].name} is violated" if violated else "exploring"
        reasons = why_false(session.program, violated[0].expr, _state(steps[-1])) if violated else ()
        run = Run(
            session.name,
            verdict if steps else "choose an initial state",
            "fail" if violated else "open",
            session.problem,
            step_frames(steps, self._allows),
            statistics="keys: a actions, b back, e evaluate, f find, g graph",
            explanation=plain_text(reason_lines(reasons)),
            marks=conjunct_marks(reasons),
        )
        return {"path": path, "run": run_data(run, self._diagram), "note": note}

    def _choices(self, path: list[int]) -> Data:
        steps, encoder = self._steps(path), Encoder()
        options = self._after(steps)
        enabled = {step.action for step in options}
        before = steps[-1].state if steps else None
        graph = self.__dict__.get("_graph")
        return {
            "path": path,
            "steps": [encoder.step(before, frame) for frame in step_frames(options[:MAX_CHOICES], None)],
            "more": max(0, len(options) - MAX_CHOICES),
            "disabled": [name for name in self._session.actions() if name not in enabled] if steps else [],
            "visited": graph and [list(graph).index(_state(step)) for step in steps],
            **encoder.tables(),
        }

    def _why(self, path: list[int], action: str) -> Data:
        """Explain why the last state of the path has no step of an action."""
        steps, encoder = self._steps(path), Encoder()
        everything = why_disabled(self._session.program, _state(steps[-1]), MAX_REFUSED_CHOICES) if steps else ()
        found = [status for status in everything if status.name == action]
        text = plain_text(action_lines(found)) or f"No guard was found that disables {action}."
        if any(status.is_enabled for status in found):
            text = f"{action} is enabled, but its steps leave the constraints of the model."
        marks = [{"label": mark.label, "place": encoder.place(mark.span)} for mark in guard_marks(found)]
        return {"text": text, "marks": marks, **encoder.tables()}

    def _evaluate(self, path: list[int], text: str) -> Data:
        """Evaluate an expression in the last state. One with primes is evaluated on the last step."""
        session, encoder = self._session, Encoder()
        states = [_state(step) for step in self._steps(path)]
        expr = session.expression(text)
        has_primes = session.program.analysis.facts(expr).primed
        value = encoder.values.index(session.value(expr, *states[-2 if has_primes else -1 :]))
        return {"value": value, **encoder.tables()}

    def _find(self, path: list[int], text: str) -> Data:
        """Extend the path by a shortest way to a state that satisfies a predicate."""
        steps = self._steps(path)
        starts = [_state(step) for step in steps[-1:] or self._initial]
        found = self._session.find(self._session.predicate(text), starts, MAX_SEARCHED_STATES)
        if not found.steps:
            which = "all" if found.is_complete else "the first"
            return self._show(path, f"Not found in {which} {found.distinct:,} states that are reachable from here.")
        for step in found.steps[1 if steps else 0 :]:
            path = [*path, self._after(steps).index(step)]
            steps.append(step)
        return self._show(path, f"Found after searching {found.distinct:,} states.")

    def _save(self, path: list[int]) -> Data:
        trace = typed_itf(Counterexample(tuple(self._steps(path))), self._session.name)
        return {"text": json.dumps(trace, indent=2) + "\n"}

    def _load(self, text: str) -> Data:
        """Follow a behaviour in the Informal Trace Format for as long as the model allows it."""
        states = parse_states(text.removeprefix("\ufeff"), "the file")
        path: list[int] = []
        options = self._initial
        for step in replay(self._session, states):
            if step not in options:
                return self._show(path, f"State {len(path) + 1} of the file is outside the constraints of the model.")
            path.append(options.index(step))
            options = self._after([step])
        is_whole = len(path) == len(states)
        return self._show(path, "" if is_whole else f"State {len(path) + 1} of the file is not possible in this model.")

    @cached_property
    def _graph(self) -> dict[State, list[int]]:
        """All reachable states in breadth-first order, each with a shortest path to it."""
        paths = {_state(step): [index] for index, step in enumerate(self._initial)}
        states = list(paths)
        for state in states:
            if len(paths) > MAX_GRAPH_STATES:
                raise InputError(
                    f"the graph has more than {MAX_GRAPH_STATES} states",
                    hint="use smaller constants, or write it with `comitia check --dump graph.dot`",
                )
            for index, step in enumerate(self._successors(state)):
                if _state(step) not in paths:
                    paths[_state(step)] = [*paths[state], index]
                    states.append(_state(step))
        if not paths:
            raise InputError("the model has no states")
        return paths

    def _differences(self, state: State) -> list[str]:
        """Describe a state by the entries in which it differs from the first initial state."""
        changes, _ = state_changes(self._initial[0].state, self._session.initial_step(state).state)
        return [
            f"{change.path} − {brief(change.before)}"
            if change.after is None
            else f"{change.path} {'+' if change.before is None else '='} {brief(change.after)}"
            for change in changes
        ]

    def _graph_data(self) -> Data:
        session, encoder = self._session, Encoder()
        numbers = {state: number for number, state in enumerate(self._graph)}
        nodes = [
            {
                "state": encoder.named(session.initial_step(state).state),
                "label": self._differences(state),
                "path": path,
                "violated": bool(session.violated(state)),
            }
            for state, path in self._graph.items()
        ]
        edges = {
            (numbers[state], numbers[_state(step)]): step.action
            for state in numbers
            for step in self._successors(state)
            if _state(step) != state
        }
        return {"nodes": nodes, "edges": [(*ends, action) for ends, action in edges.items()], **encoder.tables()}
