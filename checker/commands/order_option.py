"""The option `--order`, which `validate` and `linearize` share."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

import click

Command = TypeVar("Command", bound=Callable[..., object])


def order_option(default: str) -> Callable[[Command], Command]:
    return click.option(
        "--order",
        metavar="lines|FIELD",
        help="State the order of events: `lines` if all nodes or clients append to one file, or the FIELD that holds"
        f" the time of one clock.  [default: {default}]",
    )
