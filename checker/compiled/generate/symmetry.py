"""Writes the tables that describe the symmetry group to the runtime."""

from __future__ import annotations

from ....model.values.order import rank_of
from ...interpreted.symmetry_group import Group


def symmetry_tables(group: Group, *, is_canonical: bool, has_view: bool) -> tuple[list[str], str]:
    """Return the definitions of the tables, and the fields of `Specification` that refer to them."""
    sets = group.sets if is_canonical else []
    if is_canonical and not has_view:
        listed = [{first: other, other: first} for first, *others in sets for other in others]
    else:
        listed = group.permutations
    moved = [{rank_of(a.name): rank_of(b.name) for a, b in mapping.items()} for mapping in listed]
    width = max((place + 1 for row in moved for place in row), default=0)
    images = [row.get(place, place) for row in ({}, *moved) for place in range(width)]
    points: list[str] = []
    for members in sets:
        bits = (1 << len(members)) - 1 << len(points)
        points += [f"{{{rank_of(member.name)}, {bits}u}}" for member in members]
    tables = [
        f"static const u32 group[] = {{{', '.join(map(str, [*images, 0]))}}};",
        f"static const SymmetricPoint symmetric[] = {{{', '.join([*points, '{0, 0}'])}}};",
    ]
    return tables, f"group, {len(listed) + 1}, {width}, symmetric, {len(points)}"
