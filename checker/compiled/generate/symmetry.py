"""Writes the tables that describe the symmetry group to the runtime."""

from __future__ import annotations

from ....model.values.order import rank_of
from ...interpreted.symmetry_group import Group


def symmetry_tables(group: Group, *, is_canonical: bool, has_view: bool) -> tuple[list[str], str]:
    """Return the definitions of the tables, and the fields of `Specification` that refer to them.

    `is_canonical` means that the search computes a canonical permutation of each state, instead of trying them all.
    """
    sets = group.sets if is_canonical else []
    if is_canonical and not has_view:
        # The group may be too large to list. Swapping each set's first member with each other one generates it.
        permutations = [{first: other, other: first} for first, *others in sets for other in others]
    else:
        permutations = group.permutations

    # The runtime knows a model value by its rank. One row for each permutation maps each rank to that of its image.
    moved = [{rank_of(a.name): rank_of(b.name) for a, b in mapping.items()} for mapping in permutations]
    width = max((rank + 1 for row in moved for rank in row), default=0)
    identity: dict[int, int] = {}
    images = [row.get(rank, rank) for row in (identity, *moved) for rank in range(width)]

    # Each `SymmetricPoint` has a rank, and a mask of the entries of this table that are in the same set.
    points: list[str] = []
    for members in sets:
        mask = ((1 << len(members)) - 1) << len(points)
        points += [f"{{{rank_of(member.name)}, {mask}u}}" for member in members]

    # C++ has no empty arrays, so each table ends with an unused entry.
    tables = [
        f"static const u32 group[] = {{{', '.join(map(str, [*images, 0]))}}};",
        f"static const SymmetricPoint symmetric[] = {{{', '.join([*points, '{0, 0}'])}}};",
    ]
    return tables, f"group, {len(permutations) + 1}, {width}, symmetric, {len(points)}"
