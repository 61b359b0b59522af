"""A deadline also ends an evaluation that spends its time in expanding or sorting one set."""

import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import count

import pytest
from comitia.checker.interpreted.deadline import Budget, DeadlineExceeded
from comitia.checker.interpreted.program import Program
from comitia.checker.interpreted.sampling import sampling
from comitia.model.values import show

from .test_library import expressions_of, value_of


@pytest.mark.parametrize("function", ["elements", "sort_key"])
@pytest.mark.parametrize("moment", [1, 8, 20])
@pytest.mark.parametrize("part", ["[1..n -> 1..3]", "SUBSET (1..2 * n)", r"(1..n) \X (1..4)"])
def test_an_interrupted_evaluation_can_be_repeated(part, moment, function):
    text = rf"[k \in {{3}} |-> {{x \in UNION {{{part} : n \in 0..k}} : x = x}}]"
    problem, (expr,) = expressions_of("Folds", [text])
    program, events = Program(problem), count()

    def trace(frame, _event, _argument):  # takes the place of the timer
        if frame.f_code.co_name == function and next(events) >= moment:
            Budget(0)._sample(frame)
        return trace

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


@pytest.mark.parametrize("in_thread", [False, True])
def test_a_budget_ends_a_loop_without_calls_inside_other_sampling(in_thread):
    problem, _ = expressions_of("Folds", ["1"])
    spin = compile("while True:\n    x = 1", "any name", "exec")
    namespace, samples = Program(problem).globals, []

    def exceed(frame=None):
        with pytest.raises(DeadlineExceeded), Budget(0.005).spending():
            exec(spin, namespace)
        samples.append(frame)

    def work():
        before = sys.gettrace()
        with sampling(0.001, exceed):
            exceed()
            while len(samples) < 3:
                pass
        assert sys.gettrace() is before

    with ThreadPoolExecutor() as pool:
        pool.submit(work).result() if in_thread else work()
