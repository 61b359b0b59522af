"""Each table of seen states merges exactly the states that a renaming of model values maps to each other."""

from itertools import pairwise, permutations, product
from random import Random

import pytest
from comitia.checker.interpreted import symmetry_group
from comitia.checker.interpreted.canonical import Canonical
from comitia.checker.interpreted.interning import InternTable
from comitia.checker.interpreted.reduction import OrbitView, Symmetric, SymmetricView, viewed_states
from comitia.checker.interpreted.runtime import permuted
from comitia.checker.interpreted.symmetry_group import Group
from comitia.model.values import function, model_value, record, sequence, set_string_order
from comitia.model.values.order import compare

NODES = tuple(map(model_value, "abc"))
KEYS = tuple(map(model_value, "kl"))
POINTS = NODES + KEYS
NAMINGS = [nodes + keys for nodes in permutations(NODES) for keys in permutations(KEYS)]
FIXED = model_value("none")


@pytest.fixture
def group(monkeypatch):
    monkeypatch.setattr(symmetry_group, "SMALL_GROUP", 1)
    set_string_order([*"abckl", "none"])
    return Group([{a: b, b: a} for members in (NODES, KEYS) for a, b in pairwise(members)])


def random_state(seed, naming):
    """Build a state of two variables. States with one seed differ only in the names of their points."""
    random = Random(seed)
    nodes, keys = naming[:3], naming[3:]
    forms = [
        lambda: random.choice([*naming, FIXED]),
        lambda: frozenset(random.sample(naming, random.randrange(3))),
        lambda: sequence(random.choices(nodes, k=2)),
        lambda: function({node: random.choice(nodes) for node in nodes}),
        lambda: function({random.choice(keys): random.randrange(2)}),
        lambda: frozenset(record({"from": random.choice(nodes), "to": random.choice(nodes)}) for _ in range(2)),
    ]
    return forms[seed % 6](), forms[(seed + seed // 6 % 2) % 6]()


def orbits(interned, seeds):
    return [[tuple(interned[value] for value in random_state(seed, naming)) for naming in NAMINGS] for seed in seeds]


@pytest.mark.parametrize("kind", [Canonical, Symmetric, SymmetricView, OrbitView])
def test_a_table_has_one_number_for_each_orbit(group, kind):
    interned = InternTable()
    arguments = {
        Canonical: [group.sets],
        Symmetric: [group.permutations, interned],
        SymmetricView: [group.permutations, interned, tuple, [0, 1]],
        OrbitView: [group, interned, tuple, [0, 1]],
    }
    table, numbers = kind(*arguments[kind]), {}
    for orbit in orbits(interned, range(60)):
        for state in orbit[3::2]:
            unused = len(numbers)
            assert table.number(state, unused) == numbers.setdefault(frozenset(orbit), unused)


def test_all_functions_of_three_points(group):
    """Swapping two points preserves both the identity and their exchange, yet these differ."""
    table, interned = Canonical(group.sets), InternTable()
    functions = [function(dict(zip(NODES, images, strict=True))) for images in product(NODES, repeat=3)]
    assert len({table.number((interned[value],), unused) for unused, value in enumerate(functions)}) == 7


@pytest.mark.parametrize("order", [[0, 1], [1, 0]])
def test_a_view_sees_the_least_state_of_an_orbit(group, order):
    interned, seen = InternTable(), []
    tables = [
        SymmetricView(group.permutations, interned, seen.append, order),
        OrbitView(group, interned, seen.append, order),
    ]
    for orbit in orbits(interned, range(12)):
        for table in tables:
            table.number(orbit[5], 0)
            assert seen[-1] in orbit and set(viewed_states(table, orbit[5])) == set(orbit)
            keys = [sequence(state[index] for index in order) for state in (seen[-1], *orbit)]
            assert all(compare(keys[0], key) <= 0 for key in keys)


def test_a_renaming_maps_a_state_to_its_image(group):
    table = Canonical(group.sets)
    for orbit in orbits(InternTable(), range(24)):
        state = orbit[0]
        for naming, image in zip(NAMINGS, orbit, strict=True):
            found = [POINTS[index] for index in table.renaming(state, image)]
            for names in (naming, found):
                assert tuple(permuted(value, dict(zip(POINTS, names, strict=True))) for value in state) == image
        assert table.renaming(state, state) == tuple(range(len(POINTS)))


def test_cycles_in_which_all_points_look_alike():
    random = Random(0)
    points = [model_value(f"p{number}") for number in range(7)]
    table, interned, earlier = Canonical([points]), InternTable(), {}
    for unused, length in enumerate([7, 4, 5] * 4):
        named = random.sample(points, len(points))
        steps = [step for cycle in (named[:length], named[length:]) for step in pairwise(cycle + cycle[:1])]
        state = (interned[frozenset(map(frozenset, steps))],)
        number, first = earlier.setdefault(length, (unused, state))
        assert table.number(state, unused) == number
        renaming = {point: points[index] for point, index in zip(points, table.renaming(first, state), strict=True)}
        assert permuted(first[0], renaming) == state[0]
