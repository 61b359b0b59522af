"""Writes the files of `-dump`, `-dumpTrace` and `-simulate file=`, and reads the file of `-loadTrace`."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from ...model.diagnostics import InputError
from ...model.files import read_data
from ...model.problem import Problem
from ...model.source import Span
from ..interpreted.library.json_text import text_of
from ..result import Counterexample, StateGraph
from .messages import module_of
from .report import action_text, body_span, state_text

COLOURS = 12
"""The number of colours in Graphviz's scheme `paired12`."""


def state_dump(problem: Problem, graph: StateGraph) -> Iterator[str]:
    """Yield the text of `-dump FILE`."""
    for number, state in enumerate(graph.states, 1):
        yield f"State {number}:\n{state_text(problem, dict(zip(graph.variables, state, strict=True)))}\n"


def dot_dump(problem: Problem, graph: StateGraph, options: Sequence[str]) -> Iterator[str]:
    """Yield the lines of `-dump dot FILE`, in the layout that scripts for TLC's dump expect."""
    initial, is_coloured = set(graph.initial), "colorize" in options
    yield "strict digraph DiskGraph {\nnode [shape=box,style=rounded]\n"
    yield 'edge [colorscheme="paired12"]\n' if is_coloured else ""
    yield 'nodesep=0.35;\nsubgraph cluster_graph {\ncolor="white";\n'
    for number, state in enumerate(graph.states):
        label = _quoted(state_text(problem, dict(zip(graph.variables, state, strict=True))).rstrip("\n"))
        yield f"{number} [label={label}" + (",style = filled]\n" if number in initial else f",tooltip={label}];\n")
    colours = {action: number % COLOURS + 1 for number, action in enumerate(dict.fromkeys(graph.actions))}
    for origin, target, action in graph.steps():
        label, colour = (
            _quoted(action if "actionlabels" in options else ""),
            colours[action] if is_coloured else "black",
        )
        yield f'{origin} -> {target} [label={label},color="{colour}",fontcolor="{colour}"];\n'
    yield "}\n}\n"


def _quoted(text: str) -> str:
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def behaviour_module(problem: Problem, name: str, behaviour: Counterexample) -> Iterator[str]:
    """Yield the text of one file of `-simulate file=`: a module with a definition for each state."""
    yield f"---------------- MODULE {name} -----------------\n"
    for number, step in enumerate(behaviour.steps, 1):
        yield f"\\* {action_text(step.action, step.arguments, body_span(problem, step.action, step.span))}\n"
        yield f"STATE_{number} == \n{state_text(problem, step.state)}\n\n"
    yield "=" * 49 + "\n"


def _data(values: Mapping[str, object]) -> dict[str, Any]:
    return {name: json.loads(text_of(value)) for name, value in values.items()}


def _action(
    problem: Problem, name: str | None, span: Span | None, arguments: Mapping[str, object]
) -> dict[str, object]:
    action: dict[str, object] = {"name": name}
    if (span := body_span(problem, name, span)) is not None:
        start = {"beginLine": span.line, "beginColumn": span.column}
        action["location"] = {
            **start,
            "endLine": span.end_line,
            "endColumn": span.end_column,
            "module": module_of(span),
        }
    return action | ({"context": _data(arguments), "parameters": list(arguments)} if arguments else {})


def trace_object(problem: Problem, behaviour: Counterexample) -> dict[str, object]:
    """Return the JSON of `-dumpTrace json`: numbered states, and triples of a state, an action and its successor."""
    steps = behaviour.steps
    states = [[number, _data(step.state)] for number, step in enumerate(steps, 1)]
    actions = [
        [before, _action(problem, step.action, step.span, step.arguments), after]
        for before, step, after in zip(states, steps[1:], states[1:], strict=False)
    ]
    if behaviour.loop is not None:
        name = behaviour.closing_action or "Stuttering"
        actions.append(
            [
                states[-1],
                _action(problem, name, behaviour.closing_span, behaviour.closing_arguments),
                states[behaviour.loop],
            ]
        )
    names = dict.fromkeys(name for step in steps for name in step.state)
    return {"counterexample": {"action": actions, "state": states}, "vars": list(names)}


class SavedTrace:
    """The states in a file of `-dumpTrace json`. If it ends in a loop, the loop's first state is repeated at the end.

    The constructor raises InputError if the file has another form.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.followed = 0
        """The number of states that have been found in the model."""
        self._variables: list[str] = []
        try:
            saved = json.loads(read_data(path))["counterexample"]
            numbered = {int(number): dict(state) for number, state in saved["state"]}
            self.states = [numbered[number] for number in range(1, max(numbered) + 1)]
            self.states += [numbered[to] for (origin, _), _, (to, _) in saved["action"] if to < origin]
        except (ValueError, TypeError, KeyError, OverflowError, RecursionError):
            hint = "Comitia cannot read TLC's binary traces; save the trace with `-dumpTrace json FILE`"
            raise InputError(f"{path} is not a trace in JSON", hint=hint) from None

    def bind(self, problem: Problem) -> None:
        """Take the variables of a model. Raise InputError if a saved state lacks one."""
        self._variables = [variable.name for variable in problem.module.variables]
        for number, state in enumerate(self.states, 1):
            if missing := [name for name in self._variables if name not in state]:
                raise InputError(f"state {number} of {self.path} has no value for {', '.join(missing)}")

    def allows(self, index: int, state: tuple[object, ...]) -> bool:
        """Test whether a state of the model is the saved state with this index."""
        if index >= len(self.states):
            return False
        values = _data(dict(zip(self._variables, state, strict=True)))
        is_same = all(_same(self.states[index][name], value) for name, value in values.items())
        self.followed = max(self.followed, index + 1) if is_same else self.followed
        return is_same


def _same(one: object, other: object) -> bool:
    """Compare JSON data. Python's `==` would take `true` for 1."""
    return json.dumps(one, sort_keys=True) == json.dumps(other, sort_keys=True)
