"""Measures how often a run that reaches a rule's situation exposes a seeded bug against that rule.

Each seed is first run without a bug, which shows its situations. The seeds that reach a situation are run again with
the bug. The exit code is 1 if a situation that tests a rule exposes its bug in less than half of these runs,
or if no seed reaches it.
"""

import sys
from functools import partial

from ...tools.runner import log_of, parser_of, seeds_of
from .measurement import PROTOCOLS, is_exposed, reached, run_of
from .pairs import UNREACHABLE


def exposures(results, protocol, pair, situation, seeds, limit):
    """Return the numbers of runs that expose the bug and that were tried, among those that reach `situation`."""
    outcomes = []
    for seed in seeds:
        run = run_of(protocol, pair, seed)
        case = " ".join(str(part) for part in run if part is not None)
        if situation in results.once(case, partial(reached, run)):
            outcomes.append(results.once(f"{case} {pair.bug}", partial(is_exposed, run, pair.bug)))
        if len(outcomes) == limit:
            break
    return sum(outcomes), len(outcomes)


def main():
    parser = parser_of(__doc__, count=400)
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these protocols, rules or situations")
    parser.add_argument("--runs", type=int, default=20, metavar="N", help="most runs for each situation (20)")
    options = parser.parse_args()
    results = log_of("rule_tests", options, may_differ=["names", "runs"])
    measure = partial(exposures, results, seeds=seeds_of(options), limit=options.runs)
    blunt = []
    for name, protocol in PROTOCOLS.items():
        for pair in protocol.pairs:
            if options.names and not {name, pair.rule, pair.situation}.intersection(options.names):
                continue
            exposed, runs = measure(name, pair, pair.situation)
            line = f"{name} {pair.rule}: {pair.bug}: {pair.situation} {exposed} of {runs}"
            if pair.coarse:
                line += "; {} {} of {}".format(pair.coarse, *measure(name, pair, pair.coarse))
            print(line, flush=True)
            if 2 * exposed < runs or not (runs or pair.situation in UNREACHABLE):
                blunt.append(pair.situation)
    print(f"below half: {', '.join(blunt) or 'none'}")
    return int(bool(blunt))


if __name__ == "__main__":
    sys.exit(main())
