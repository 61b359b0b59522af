"""Short names for TLA+ values, and a plain evaluation of the tests of record fields."""

import operator

from comitia.model.diagnostics import EvaluationError
from comitia.model.values import LazyFunction, differ, model_value, sequence

ERROR = "<error>"
M, N, A_X, A_Y, B_X = map(model_value, ("m", "n", "A_x", "A_y", "B_x"))
"""Two model values without a type, two of the type A, and one of the type B."""
ORDERS = {"<": operator.lt, ">": operator.gt, "\\leq": operator.le, "\\geq": operator.ge}


def seq(*items):
    return sequence(items)


def lazy_seq(*items):
    return LazyFunction(frozenset(range(1, len(items) + 1)), lambda index: items[index - 1])


def set_of(*elements):
    return frozenset(elements)


def outcome(evaluate, *arguments):
    """Return the result of a call, or ERROR if TLA+ leaves it undefined."""
    try:
        return evaluate(*arguments)
    except EvaluationError:
        return ERROR


def passes(element, tests):
    """Evaluate a conjunction of tests (field, value, relation) on an element. Return True, False or ERROR."""
    for field, wanted, relation in tests:
        if type(element) is not tuple or field not in element[0]:
            return ERROR
        value = element[element[0][field]]
        if relation in ORDERS:
            result = ORDERS[relation](value, wanted) if type(value) is type(wanted) is int else ERROR
        else:
            result = outcome(_is_among, value, wanted if relation == "\\in" else [wanted])
        if result is not True:
            return result
    return True


def _is_among(value, options):
    return value in options or any(differ(value, option) for option in options)
