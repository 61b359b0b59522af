"""Answers the commands of the explorer's page.

The page holds the current *path*: the index of an initial state, then the index of each successor taken. So [0, 2] is
the third successor of the first initial state. The server keeps only caches, so several pages can use it at once.
Indices mean nothing after an edit of the model, so a path is carried over as a *trail*: its steps as text.
`page/assets/explorer.js` sends the commands and reads the replies.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache
from typing import Any, NamedTuple

from ...model.diagnostics import InputError, SpecError, quantity
from ...model.values import show
from ..explain.answer import answer_of
from ..explain.violations import why_disabled, why_false
from ..page.data import Data, Encoder, run_data
from ..page.description import describe
from ..page.options import DiagramOptions
from ..page.run import MAX_FRAMES, ShownRun
from ..report.explanation_text import action_lines, reason_lines
from ..report.itf import typed_itf
from ..report.page import conjunct_marks, guard_marks, next_as_test, plain_text, step_frames
from ..results.check_result import Counterexample, Step
from ..results.explanation import Explanation
from .prefix import Prefix
from .saved import STUTTERING, parse_trace, replay
from .session import Session
from .state_graph import StateGraph

MAX_CHOICES = 300
MAX_REFUSED_CHOICES = 5
MAX_SEARCHED_STATES = 100_000


class StepText(NamedTuple):
    """A step as text, which can be compared between two versions of a model."""

    action: str | None
    arguments: tuple[str, ...]
    state: frozenset[tuple[str, str]]

    def has_call_of(self, other: StepText) -> bool:
        return (self.action, self.arguments) == (other.action, other.arguments)


def _as_text(step: Step) -> StepText:
    state = frozenset((name, show(value)) for name, value in step.state.items())
    return StepText(step.action, tuple(map(show, step.arguments.values())), state)


def _most_similar(old: StepText, steps: list[StepText]) -> int | None:
    similar = [index for index, new in enumerate(steps) if new.has_call_of(old) or new.state == old.state]

    def similarity(index: int) -> tuple[bool, int]:
        return steps[index].has_call_of(old), len(steps[index].state & old.state)

    return max(similar, key=similarity, default=None)


def parse_request(request: Any) -> tuple[list[int], str]:
    """Return the path and the text of a request. Raise InputError if it is malformed."""
    if isinstance(request, dict):
        path = request.get("path", [])
        text = request.get("text", "")
        if isinstance(path, list) and isinstance(text, str):
            return path, text
    raise InputError("this is not a request of the explorer")


class Explorer:
    """The commands on one open model."""

    def __init__(self, session: Session, diagram: DiagramOptions) -> None:
        self._session = session
        self._diagram = diagram
        self._successors = lru_cache(maxsize=2 * MAX_FRAMES)(session.successors)
        self._graph: StateGraph | None = None
        """None until the user asks for the graph."""
        with session.active():
            describe(session.problem, diagram)  # reports invalid settings at once
            session.require_assumptions()
            self._initial = session.initial_states()
            self._allows = next_as_test(session.problem)

    def answer(self, command: str, request: Any) -> Data:
        """Run a command. Raise SpecError if the request is invalid or an evaluation fails."""
        commands: dict[str, Callable[[list[int], str], Data]] = {
            "start": lambda path, _text: self._start(path),
            "path": lambda path, _text: self._show(path),
            "choices": lambda path, _text: self._choices(path),
            "graph": lambda _path, _text: self._graph_data(),
            "save": lambda path, _text: self._save(path),
            "load": lambda _path, text: self._load(text),
            "evaluate": self._evaluate,
            "find": self._find,
            "why": self._why,
        }
        if command not in commands:
            raise InputError("this is not a request of the explorer")
        with self._session.active():
            return commands[command](*parse_request(request))

    def trail(self, path: list[int]) -> list[StepText]:
        """Return the steps of a path, for `retrace`."""
        with self._session.active():
            return [_as_text(step) for step in self._follow(path) or ()]

    def retrace(self, trail: list[StepText] | None) -> Data:
        """Show the path of an earlier version of the model, or as much of it as is still possible.

        A step must keep its action and arguments, or else its state. Of several, the most similar one is taken.
        `trail` is None if that version is no longer kept.
        """
        with self._session.active():
            if trail is None:
                return self._show([], "The model was reloaded. The earlier path is no longer known.")
            path, note = self._match_trail(trail)
            return self._show(path, f"The model was reloaded. {note}".strip())

    def _match_trail(self, trail: list[StepText]) -> tuple[list[int], str]:
        """Return the path that resembles a trail, and a note if it is shorter or has other values."""
        path: list[int] = []
        last = None
        note = ""
        for number, old in enumerate(trail, 1):
            try:
                options = self._extensions_of(last)
            except SpecError as error:
                return path, f"Step {number} fails: {error}"
            texts = [_as_text(option.step) for option in options]
            index = _most_similar(old, texts)
            if index is None:
                return path, f"Step {number}, {old.action or 'the initial state'}, is no longer possible."

            path.append(index)
            last = options[index]
            if not old.state <= texts[index].state and not note:
                note = f"The path has other values from state {number} on."
        return path, note

    def _extensions_of(self, last: Prefix | None) -> list[Prefix]:
        """Return the ways to extend a behaviour by one step, or the initial states if there is none yet."""
        return self._initial if last is None else self._successors(last)

    def _follow(self, path: list[int]) -> Prefix | None:
        """Return the behaviour that a path selects, or None if the path is empty."""
        if len(path) > MAX_FRAMES:
            raise InputError(f"a path may have at most {MAX_FRAMES:,} states")
        last: Prefix | None = None
        for index in path:
            options = self._extensions_of(last)
            if type(index) is not int or not 0 <= index < len(options):
                raise InputError("this path is not one of the model")
            last = options[index]
        return last

    def _path_to(self, last: Prefix) -> list[int]:
        """Return the path that selects a behaviour, up to its first step outside the constraints."""
        path: list[int] = []
        current: Prefix | None = None
        for step in last:
            if step.action == STUTTERING and step.span is None:
                continue
            options = self._extensions_of(current)
            index = next((index for index, option in enumerate(options) if option.step == step), None)
            if index is None:
                break
            path.append(index)
            current = options[index]
        return path

    def _start(self, path: list[int]) -> Data:
        if not path and len(self._initial) == 1:
            return self._show([0])
        return self._show(path)

    def _show(self, path: list[int], note: str = "") -> Data:
        session = self._session
        last = self._follow(path)
        steps = tuple(last or ())
        verdict = "exploring" if steps else "choose an initial state"
        run = ShownRun(
            session.name,
            verdict,
            "open",
            session.problem,
            step_frames(steps, self._allows),
            statistics="keys: a actions, b back, e evaluate, f find, g graph",
        )

        violated = session.violated(last) if last else []
        if violated:
            invariant = violated[0]
            reasons = why_false(session.program, invariant.expr, steps)
            run = replace(
                run,
                verdict=f"invariant {invariant.name} is violated",
                outcome="fail",
                explanation=plain_text(reason_lines(reasons)),
                marks=conjunct_marks(reasons),
                answer=answer_of(Explanation(None, reasons), invariant.name),
                ends_in_violation=True,
            )
        return {"path": path, "run": run_data(run, self._diagram), "note": note}

    def _choices(self, path: list[int]) -> Data:
        """List the steps that can follow a path. `visited` has the path's nodes in the graph, once that is built."""
        last = self._follow(path)
        encoder = Encoder()
        steps = tuple(last or ())
        options = [option.step for option in self._extensions_of(last)]
        before = None
        disabled: list[str] = []
        if steps:
            before = steps[-1].state
            enabled = {step.action for step in options}
            disabled = [name for name in self._session.actions() if name not in enabled]
        visited = None if self._graph is None else self._graph.numbers_of(steps)
        return {
            "path": path,
            "steps": [encoder.step(before, frame) for frame in step_frames(options[:MAX_CHOICES], None)],
            "more": max(0, len(options) - MAX_CHOICES),
            "disabled": disabled,
            "visited": visited,
            **encoder.tables(),
        }

    def _why(self, path: list[int], action: str) -> Data:
        """Explain why the last state of the path has no step of an action."""
        last = self._follow(path)
        encoder = Encoder()
        everything = why_disabled(self._session.program, tuple(last), MAX_REFUSED_CHOICES) if last else ()
        statuses = [status for status in everything if status.name == action]
        text = plain_text(action_lines(statuses)) or f"No guard was found that disables {action}."
        if last and (excluded := self._session.excluded_actions(last).get(action)):
            text = f"{excluded}."
        marks = [{"label": mark.label, "place": encoder.place(mark.span)} for mark in guard_marks(statuses)]
        return {"text": text, "marks": marks, **encoder.tables()}

    def _evaluate(self, path: list[int], text: str) -> Data:
        """Evaluate an expression in the last state. One with primes is evaluated on the last step."""
        session = self._session
        encoder = Encoder()
        last = self._follow(path)
        expr = session.expression(text)
        states = [last] if last else []
        if last and last.before and session.program.analysis.facts(expr).primed:
            states.insert(0, last.before)
        value = encoder.values.index(session.value(expr, *states))
        return {"value": value, **encoder.tables()}

    def _find(self, path: list[int], text: str) -> Data:
        """Extend the path by a shortest way to a state that satisfies a predicate."""
        last = self._follow(path)
        starts = [last] if last else self._initial
        reached = self._session.find(self._session.predicate(text), starts, MAX_SEARCHED_STATES)
        searched = quantity(reached.distinct, "state")
        if reached.path is None:
            which = "all" if reached.is_complete else "the first"
            return self._show(path, f"Not found in {which} {searched} that can be reached from here.")
        return self._show(self._path_to(reached.path), f"Found after searching {searched}.")

    def _save(self, path: list[int]) -> Data:
        trace = typed_itf(Counterexample(tuple(self._follow(path) or ())), self._session.name)
        return {"text": json.dumps(trace, indent=2) + "\n"}

    def _load(self, text: str) -> Data:
        """Follow a behaviour in the Informal Trace Format for as long as the model allows it."""
        trace = parse_trace(text.removeprefix("\ufeff"), "the file")
        replayed = replay(self._session, trace)
        note = ""
        states = replayed.states
        outside = next((state for state in states if not self._session.is_inside(state)), None)
        if outside:
            note = f"State {len(outside)} of the file is outside the constraints of the model."
        elif len(states) < len(trace.states):
            note = f"State {len(states) + 1} of the file is not possible in this model."
        elif trace.loop is not None and replayed.behaviour.loop is None:
            note = f"The file's last step, back to state {trace.loop + 1}, is not possible in this model."
        elif trace.loop is not None:
            note = f"The behaviour of the file repeats from state {trace.loop + 1} for ever."
        path = self._path_to(states[-1]) if states else []
        return self._show(path, note)

    def _graph_data(self) -> Data:
        if self._graph is None:
            self._graph = StateGraph(self._initial, self._successors)
        return self._graph.page_data(self._session)
