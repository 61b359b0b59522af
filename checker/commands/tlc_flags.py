"""Recognises TLC's single-dash options, and tells the user the equivalent option of Comitia."""

from __future__ import annotations

from collections.abc import Sequence

import click

OURS = {
    "-checkpoint": "--checkpoint-minutes N",
    "-config": "--config FILE",
    "-continue": "--continue",
    "-coverage": "--coverage",
    "-deadlock": "--no-deadlock",
    "-depth": "--depth N",
    "-difftrace": "--difftrace",
    "-dump": "--dump FILE",
    "-dumptrace": "--json FILE or --itf FILE",
    "-fpbits": "--fingerprint",
    "-generate": "--simulate",
    "-help": "--help",
    "-metadir": "--checkpoint DIR",
    "-nowarning": "--no-vacuity",
    "-recover": "--resume DIR",
    "-seed": "--seed N",
    "-simulate": "--simulate",
    "-workers": "--workers N",
}
OTHERS = (
    *("-aril", "-cleanup", "-debug", "-debugger", "-dfid", "-fp", "-fpmem", "-generatespecte", "-gzip", "-inv"),
    *("-invlevel", "-lncheck", "-maxsetsize", "-messagesaserrors", "-modelcheck", "-nogeneratespecte"),
    *("-nogeneratespectebin", "-postcondition", "-suppressmessages", "-terse", "-tespecoutdir", "-tool", "-userfile"),
    "-view",
)
ALTERNATIVE = "The command `comitia-tlc` takes TLC's options."


def refuse_tlc_flags(arguments: Sequence[str]) -> None:
    """Raise click.UsageError if one of the arguments is a TLC option, such as `-workers`."""
    for argument in arguments:
        name = argument.lower()
        if argument == "--":
            return
        if name in OURS:
            place = "here" if arguments[0] == "check" else "for `comitia check`"
            raise click.UsageError(f"{argument} is an option of TLC; {place} it is {OURS[name]}\n{ALTERNATIVE}")
        if name in OTHERS:
            raise click.UsageError(f"{argument} is an option of TLC that Comitia does not have\n{ALTERNATIVE}")
