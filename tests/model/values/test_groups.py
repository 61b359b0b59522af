"""An index of records finds what a scan finds, and hides no error."""

from random import Random

import pytest
from comitia.model.values import FALSE, TRUE, record
from comitia.model.values.groups import Group

from .support import A_X, B_X, ERROR, ORDERS, M, N, passes, seq, set_of

COLUMNS = {
    "n": [0, 1, 2, 3],
    "k": [0, 1, 2],
    "type": ["a", "b"],
    "by": [M, N],
    "ok": [TRUE, FALSE],
    "log": [seq(), seq(1)],
}
STRANGERS = [1, "a", M, A_X, B_X, seq("a"), set_of(1)]


def random_test(random, fields, options):
    field = random.choice(fields)
    if random.random() < 0.3:
        return field, frozenset(random.choices(options(field), k=random.randrange(3))), "\\in"
    return field, random.choice(options(field)), "="


@pytest.mark.parametrize("seed", range(4))
def test_equalities_and_then_a_range_find_exactly_their_records(seed):
    random = Random(seed)
    group, elements = Group(), []
    for number in range(60):
        elements.append(record({"id": number} | {field: random.choice(row) for field, row in COLUMNS.items()}))
        group.add(elements[-1])
        equalities = [random_test(random, list(COLUMNS), COLUMNS.get) for _ in range(random.randrange(3))]
        tests = equalities + [("n", random.randrange(4), random.choice([*ORDERS])) for _ in range(random.randrange(4))]
        paths = []
        found = group.passing(tests, paths)
        assert sorted(found, key=elements.index) == [element for element in elements if passes(element, tests)]
        assert group.narrowed(equalities)[1] == len(equalities)
        for element in elements:
            is_read = any(passes(element, [(*step, "=") for step in path]) for path in paths)
            assert is_read == passes(element, equalities)
        found.clear()  # the caller owns the list


@pytest.mark.parametrize("seed", range(4))
def test_no_record_that_passes_or_raises_an_error_is_left_out(seed):
    random = Random(seed)

    def options(field):
        return STRANGERS if random.random() < 0.12 else COLUMNS[field]

    for _ in range(25):
        fields = ["n", *random.sample(list(COLUMNS), 2)]
        group, elements = Group(), []
        for _ in range(6):
            element = record({field: random.choice(options(field)) for field in fields if random.random() < 0.97})
            elements.append(element if random.random() < 0.98 else random.choice(STRANGERS))
            group.add(elements[-1])
            for _ in range(4):
                ranges = [(field, random.choice(options(field)), random.choice([*ORDERS])) for field in fields * 2]
                tests = random.sample([*ranges[:4], *(random_test(random, fields, options) for _ in range(4))], 3)
                found = group.passing(tests)
                assert all(element in found for element in elements if passes(element, tests) is not False), tests
                groups, decided = group.narrowed(tests)
                results = [passes(element, tests[:decided]) for element in elements]
                assert ERROR not in results
                assert sum(len(inner.elements) for inner in groups) == results.count(True)
