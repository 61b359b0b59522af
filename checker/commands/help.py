"""Formats the two kinds of help: `-h` shows what most people need, and `--help` shows everything in sections."""

from __future__ import annotations

from pathlib import Path

import click

from ...model.diagnostics import NOTATION_HINT

NOTATION = Path(__file__).with_name("notation.txt")
"""The page docs/reference/tla.md as plain text, which `pytest tests/test_notation.py --regenerate` writes."""

MAIN_COMMANDS = {
    "Check a design": {
        "check": "Search all states of a specification for a bug.",
        "new": "Start a specification of your own, with tests.",
        "list": "Show the bundled protocols, or the models of this folder.",
        "explore": "Take the steps of a specification by hand.",
        "prove": "Prove an invariant.",
    },
    "Validate a system's logs": {
        "validate": "Check that recorded runs follow a specification.",
        "test": "Run all checks of a folder, as in CI.",
    },
    "Use an implementation (in Python: from comitia import Cluster)": {
        "simulate": "Run a bundled protocol under faults, and record a trace.",
        "verify": "Model-check Python code.",
        "cluster": "Run a replicated service on this machine.",
    },
}
"""The commands of `comitia -h`. They are described here, so that this help imports none of them."""
TASKS = {
    "Write a specification": "new parse types translate eval repl explore lsp",
    "Check it": "check test sweep replay prove mutate kills list",
    "Test an implementation": "validate coverage scenarios verify linearize",
    "Work with TLC": "tlc export vscode",
    "Simulate the bundled protocols": "simulate attack measure",
    "Run a service": "cluster node client certificates backup restore recover replace merge",
}
"""The sections of `comitia --help`, with their commands."""

EXAMPLES = {
    "attack": "pbft --attack equivocation --count 3",
    "backup": "monday.backup",
    "certificates": "--cluster cluster.json",
    "check": "raft/lesson-forget-vote --html bug.html",
    "client": "put colour blue",
    "client add": "n4 127.0.0.1:7004",
    "client cas": "colour blue green",
    "client delete": "colour",
    "client export": "state.bin",
    "client get": "colour",
    "client health": "",
    "client resume-locks": "",
    "client keys": "users/",
    "client lock": "nightly -- ./report.sh",
    "client put": "colour blue",
    "client remove": "n1",
    "client status": "",
    "client transfer": "n2",
    "client watch": "users/",
    "cluster": "raft --nodes 3",
    "coverage": "unit.json nightly.json --min-coverage 80",
    "eval": '"SUBSET {1, 2}"',
    "explore": "raft",
    "export": "raft/small --out for-tlc",
    "kills": "paxos",
    "linearize": "history.edn --spec register",
    "list": "raft",
    "lsp": "",
    "measure": "--faults 1",
    "merge": "n1.ndjson n2.ndjson n3.ndjson --out run.ndjson",
    "mutate": "paxos/small --count 10",
    "new": "mine",
    "node": "n1 --cluster cluster.json",
    "parse": "Lock.tla",
    "prove": "inductive Lock.tla --invariant Inv",
    "prove inductive": "Lock.tla --invariant Inv --implies Mutex",
    "prove infer": "Lock.tla --invariant Mutex",
    "prove quorums": "",
    "recover": "n1",
    "repl": "raft",
    "replace": "n2",
    "replay": "Lock.tla bug.json",
    "restore": "monday.backup --in-place",
    "scenarios": "Lock.tla --count 20 --out scenarios.ndjson",
    "simulate": "raft --seed 7 --out raft.ndjson",
    "sweep": "raft/small --constant MaxTerm=1..2",
    "test": "mine --strict",
    "tlc": "paxos/small",
    "translate": "Lock.tla",
    "types": "paxos",
    "validate": "raft.ndjson --spec raft",
    "verify": "commit.py:system",
    "vscode": "",
}
"""The arguments of each command's example."""

MAX_UNSORTED = 12
"""A longer list of options is cut by `-h`, and divided into sections by `--help`."""
MAIN_OPTIONS = {
    "check": "config constant invariant property reachable no-deadlock search stop-after workers strict full html json",
    "kills": "config constant kind write max-states stop-after workers json",
    "linearize": "spec mapping constant independent strict stop-after json junit",
    "mutate": "module count seed only max-states stop-after workers json",
    "node": "cluster folder machine listen metrics log trace joining certificate key authority",
    "prove inductive": "config constant invariant implies assume refines any-size max-length stop-after all json",
    "prove infer": "config constant invariant atom quantifier max-length stop-after json",
    "replay": "config constant invariant watch expect html json",
    "scenarios": "config constant mapping goal count seed depth edges out",
    "sweep": "config constant invariant property no-deadlock until expect stop-after workers json",
    "test": "only quick record strict stop-after workers json junit",
    "validate": "spec mapping constant strict require waive follow stop-after workers html json junit",
    "verify": "search core seed save replay max-states stop-after strict html json",
}
"""The options that `-h` shows. A command without a row shows all."""
SECTIONS = {
    "The model": "spec config library mapping constant invariant property reachable no-deadlock retranslate cinit",
    "Random behaviours": "simulate count depth show",
    "Limits": "max-states max-depth max-steps max-length max-size max-integer stop-after hint-seconds",
    "Resources": "workers memory spill distributed queue-megabytes fingerprint checkpoint checkpoint-minutes resume",
    "Diagnosis": "continue counterexamples full difftrace watch why coverage no-vacuity",
    "Output": (
        "out json compact junit github html processes messages itf strict-itf dump coverage-out emit-cpp smtlib write"
    ),
    "TLS": "certificate key authority",
}
"""The sections of a long list of options. The options that are in none come first."""


def is_brief(ctx: click.Context) -> bool:
    """Test whether the help is shown for a command line without `--help`. The manual has none, and gets all of it."""
    arguments = ctx.meta.get("arguments")
    return arguments is not None and "--help" not in arguments


def _command_name(ctx: click.Context) -> str:
    """Return the name of the command without that of the program, such as `prove infer`."""
    if ctx.parent is None:
        return ""
    return f"{_command_name(ctx.parent)} {ctx.info_name}".lstrip()


def write_main_commands(formatter: click.HelpFormatter, all_names: list[str]) -> None:
    width = max(map(len, all_names))
    others = set(all_names)
    for use, commands in MAIN_COMMANDS.items():
        others -= commands.keys()
        with formatter.section(use):
            formatter.write_dl([(name.ljust(width), summary) for name, summary in commands.items()])
    with formatter.section("Other commands"):
        formatter.write_text(", ".join(sorted(others)))
    formatter.write_paragraph()
    formatter.write_text("`comitia COMMAND -h` shows an example, and `comitia --help` describes every command.")


def write_example(ctx: click.Context, formatter: click.HelpFormatter) -> None:
    name = _command_name(ctx)
    if name in EXAMPLES:
        with formatter.section("Example"):
            formatter.write_text(f"comitia {name} {EXAMPLES[name]}")


def write_notation(ctx: click.Context, formatter: click.HelpFormatter) -> None:
    """End the help of `eval` with the notation of TLA+. The manual has a page for it instead, and `-h` names it."""
    if _command_name(ctx) != "eval":
        return
    formatter.write_paragraph()
    if "--help" in ctx.meta.get("arguments", ()):
        formatter.write(NOTATION.read_text(encoding="utf-8"))
    else:
        formatter.write_text(f"{NOTATION_HINT}.")


def write_options(ctx: click.Context, formatter: click.HelpFormatter) -> None:
    records: dict[str, tuple[str, str]] = {}
    for parameter in ctx.command.get_params(ctx):
        if isinstance(parameter, click.Option) and (record := parameter.get_help_record(ctx)):
            records[parameter.opts[0].removeprefix("--")] = record

    command = _command_name(ctx)
    if is_brief(ctx) and command in MAIN_OPTIONS:
        with formatter.section("Main options"):
            formatter.write_dl([records[name] for name in MAIN_OPTIONS[command].split()])
        formatter.write_paragraph()
        formatter.write_text(f"`comitia {command} --help` shows all options.")
        return

    titles: dict[str, str] = {}
    if len(records) > MAX_UNSORTED and not is_brief(ctx):
        for title, names in SECTIONS.items():
            titles |= dict.fromkeys(names.split(), title)
    for title in ("Options", *SECTIONS):
        section = [record for name, record in records.items() if titles.get(name, "Options") == title]
        if section:
            with formatter.section(title):
                formatter.write_dl(section)
