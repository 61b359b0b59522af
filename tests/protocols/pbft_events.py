"""Writes short PBFT logs from scripts."""

import json

SPEC = "pbft/PBFTGeneral"
EVENTS = {"pp": "pre_prepare", "p": "prepare", "c": "commit", "x": "executed", "v": "view_change", "r": "round_change"}
UNEXECUTED = "pp a 0 x, p bc 0 x, c abc 0 x"


def line(event, node="b", **fields):
    return {"event": event, "node": node, **fields}


def log(script, *more, seq=1, **cluster):
    """Return the lines of a script. Each of its steps is an event, its senders, a view and a digest."""
    lines = [line("started", **{"replicas": list("abcd"), **cluster})]
    for kind, nodes, view, digest in map(str.split, script.split(",")):
        lines += [line(EVENTS[kind], node, view=int(view), seq=seq, digest=digest) for node in nodes]
    return [*lines, *more]


def written(path, lines):
    path.write_text("".join(json.dumps(fields) + "\n" for fields in lines))
    return path


def restart(node, seq):
    return line("started", node, replicas=list("abcd")), line("loaded", node, seq=seq)
