"""A deadline also ends an evaluation that spends its time in expanding or sorting one set."""

import sys
from itertools import count

import pytest
from comitia.checker.interpreted.deadline import Budget, DeadlineExceeded
from comitia.checker.interpreted.program import Program
from comitia.model.values import show

from .test_library import expressions_of, value_of


@pytest.mark.parametrize("function", ["elements", "sort_key"])
@pytest.mark.parametrize("moment", [1, 8, 20])
@pytest.mark.parametrize("part", ["[1..n -> 1..3]", "SUBSET (1..2 * n)", r"(1..n) \X (1..4)"])
def test_an_interrupted_evaluation_can_be_repeated(monkeypatch, part, moment, function):
    text = rf"[k \in {{3}} |-> {{x \in UNION {{{part} : n \in 0..k}} : x = x}}]"
    problem, (expr,) = expressions_of("Folds", [text])
    program, events = Program(problem), count()

    def trace(frame, _event, _argument):  # takes the place of the timer
        if frame.f_code.co_name == function and next(events) >= moment:
            Budget(0)._sample(0, frame)
        return trace

    monkeypatch.setattr("signal.setitimer", lambda *_: None)
    before = sys.gettrace()
    sys.settrace(trace)
    try:
        with pytest.raises(DeadlineExceeded):
            program.evaluate(expr)
    finally:
        sys.settrace(before)
    repeated = show(program.evaluate(expr))
    problem, (expr,) = expressions_of("Folds", [text])
    assert repeated == value_of(problem, expr)
