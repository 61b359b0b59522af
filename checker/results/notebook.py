"""Builds the HTML with which results of the Python API display in a notebook."""

from __future__ import annotations

from collections.abc import Mapping, Sequence


def preformatted(text: str) -> str:
    """Return a text report as HTML."""
    from html import escape  # slow to import

    return f"<pre>{escape(text)}</pre>"


def table(rows: Sequence[Mapping[str, object]]) -> str:
    """Return rows with the same keys as an HTML table."""
    from html import escape  # slow to import

    head = "".join(f"<th>{escape(name)}</th>" for name in (rows[0] if rows else ()))
    body = ("".join(f"<td>{escape('' if cell is None else str(cell))}</td>" for cell in row.values()) for row in rows)
    return f"<table><tr>{head}</tr>{''.join(f'<tr>{cells}</tr>' for cells in body)}</table>"
