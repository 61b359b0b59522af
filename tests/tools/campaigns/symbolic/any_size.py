"""Campaigns for proofs of any size: generated specifications, endive's benchmarks, and the bundled proofs' seeds.

Whatever is proved must hold in the interpreter for each small size. Generated claims come in pairs that differ in one
random choice, so many of them are true, and many others are nearly true.
"""

from __future__ import annotations

import json
import random
import re
import sys
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from itertools import combinations
from math import prod
from pathlib import Path

import comitia
from comitia.checker.symbolic.anysize.proof import prove_for_any_size
from comitia.checker.symbolic.results import Answer, Goal, ProofResult
from comitia.checker.symbolic.solver import SolverOptions
from comitia.checker.targets.catalog import find_target, proofs
from comitia.checker.targets.loading import load_problem
from comitia.model.problem import NamedExpr

from ...runner import seeds_of
from .outcomes import AGREES, REFUSED, UNDECIDED, WRONG, Outcome, run_cases, timed_parser

SIZES = (1, 2, 3, 4)
MAX_STATES = 1_500
"""A size is skipped if the types of a generated specification admit more states than this."""
RESOURCES = 50_000_000

VARIABLES: dict[str, tuple[str, Callable[[int], int]]] = {
    "s": ("SUBSET Node", lambda n: 2**n),
    "p": (r"Node \cup {None}", lambda n: n + 1),
    "k": ("0..2", lambda n: 3),
    "f": ("[Node -> 0..1]", lambda n: 2**n),
    "g": (r"[Node \ Bad -> Node \cup {None}]", lambda n: (n + 1) ** n),
    "m": ("SUBSET [src : Node, n : 0..1]", lambda n: 4**n),
    "r": (r"[who : SUBSET Node, n : 0..1]", lambda n: 2 ** (n + 1)),
    "q": (r"{<<>>} \cup {<<y>> : y \in Node} \cup (Node \X Node)", lambda n: 1 + n + n * n),
}
"""Each variable's type, and its number of values for n nodes."""
AT_REST = {
    **{x: f"{x} = {value}" for x, value in zip("spkmq", ("{}", "None", "0", "{}", "<<>>"), strict=True)},
    **{"f": "f[Boss] = 0", "g": r"(\A y \in DOMAIN g : g[y] = None)", "r": "r.who = {}"},
}
"""A condition on each variable under which Init and the lemmas hold, so that they are never unsatisfiable."""

# In a production, `$X` is an expression of kind X. `_n` binds a new node and `_S` a new set of nodes, which `^X`
# may use. Lower-case kinds are variables; a production is used only if the specification has those that it mentions.
GRAMMAR = {
    "N": ["Boss", r"(CHOOSE _n \in $S \cup {$N} : TRUE)", "(IF $B THEN $N ELSE $N)", r"Head($q \o <<$N>>)"],
    "O": ["None", "$N", "$p", r"(LET _o == $N IN IF _o \in Bad THEN None ELSE $g[_o])"],
    "I": [
        *("0", "1", "$k", "$f[$N]", "$r.n", "Len($q)", "Cardinality($S)", "Weigh($S)", "($I + $I)", "($I - 1)"),
        *("(2 * $I)", r"($I \div 2)", "($I % 2)", r"Max({$I} \cup {^I : _n \in $S})", "(CASE $B -> $I [] OTHER -> $I)"),
    ],
    "S": [
        *("Node", "Bad", "{}", "$s", "$r.who", "{$N}", "{$N, $N}", r"($S \cup $S)", r"($S \cap $S)", r"($S \ $S)"),
        *(
            r"{_n \in $S : ^B}",
            r"{^N : _n \in $S}",
            r"UNION {^S : _n \in $S}",
            "(IF $B THEN $S ELSE $S)",
            "(DOMAIN $g)",
        ),
        *(r"{_e.src : _e \in {_e \in $m : _e.n = $I}}", r"{$q[_i] : _i \in DOMAIN $q}", "Twice($S, 2)"),
    ],
    "B": [
        *("($O = $O)", r"($N \in $S)", r"($O \in $S)", "($I <= $I)", "($I < $I)", "($I = $I)", "($S = $S)"),
        *(r"($S \subseteq $S)", r"([src |-> $N, n |-> $I] \in $m)", "(~ $B)", r"($B /\ $B)", r"($B \/ $B)"),
        *(
            "($B => $B)",
            r"(\A _n \in $S : ^B)",
            r"(\E _n \in $S : ^B)",
            r"(\A _S \in Big : ^B)",
            r"(\E _S \in Big : ^B)",
        ),
        *(
            r"(\E _S \in SUBSET $S : ^B)",
            r"($S \in Big)",
            "IsBig($S)",
            r"(IsBig($S) /\ IsBig($S))",
            r"($S \cap $S # {})",
        ),
        *("(Cardinality($S) <= 1)", "(Cardinality($S) > 1)", r"($f = [_n \in $S |-> ^I])", "($q = <<$N>>)"),
    ],
    "s'": ["s' = $S", r"s' \in SUBSET $S"],
    "p'": ["p' = $O", r"p' \in $S"],
    "k'": ["k' = $I", r"k' \in 0..2"],
    "f'": ["f' = [f EXCEPT ![$N] = $I]", "f' = [f EXCEPT ![$N] = 1 - @]", r"f' = [_n \in Node |-> ^I]"],
    "g'": ["g' = [g EXCEPT ![$N] = $O]", "g' = [g EXCEPT ![$N] = $O, ![$N] = @]"],
    "m'": [r"m' = m \cup {[src |-> $N, n |-> $I]}", r"m' = {_e \in m : _e.src \in $S}"],
    "r'": [r"r' = [r EXCEPT !.who = @ \cup $S]", "r' = [who |-> $S, n |-> $I]"],
    "q'": ["q' = Append(q, $N)", "q' = <<$N>>", "q' = Tail(Append(q, $N))"],
}
THRESHOLDS = [
    f"{a} * {size}(S) {relation} {b} * {size}(Node)"
    for size in ("Cardinality", "Weigh")
    for relation in (">", ">=")
    for a, b in ((2, 1), (3, 2), (3, 1))
]
PREMISES = ["TRUE", "Bad = {}", "3 * Cardinality(Bad) < Cardinality(Node)", "3 * Weigh(Bad) <= Weigh(Node)"]
PRELUDE = r"""---- MODULE G ----
EXTENDS Integers, FiniteSets, Sequences
CONSTANTS Node, Bad, Boss, None, Heavy
RECURSIVE Weigh(_), Twice(_, _)
Weigh(S) == IF S = {} THEN 0 ELSE LET i == CHOOSE i \in S : TRUE IN (IF i \in Heavy THEN 2 ELSE 1) + Weigh(S \ {i})
Twice(S, i) == IF i = 0 THEN S ELSE Twice(S \cup {Boss}, i - 1)
Max(S) == CHOOSE i \in S : \A j \in S : j <= i
"""


class Writer:
    """Writes random expressions. With `flip`, the choice of that number differs from the one that the seed gives."""

    def __init__(self, variables: Sequence[str], seed: float, flip: int | None = None) -> None:
        self._variables, self._seed, self._flip = variables, seed, flip
        self.choices = 0

    def write(self, kind: str, depth: int, scope: Sequence[str] = (), path: str = "") -> str:
        """Write an expression. Each choice depends on its path, so a flip changes only one subexpression."""
        rng = random.Random(f"{self._seed} {path} {self.choices == self._flip}")
        self.choices += 1
        rules = [rule for rule in GRAMMAR[kind] if set(re.findall(r"\$([a-z])", rule)) <= {*self._variables}]
        rules += [name for name in scope if name[0] == {"N": "n", "S": "S"}.get(kind)] * 3
        rules += [rule for rule in rules if re.search(r"\$[a-z]", rule)] * 2
        if depth <= 0:
            rules = [rule for rule in rules if not re.search(r"[$^]B" if kind == "B" else r"[$^][BIS]", rule)]
        rule = re.sub(r"\b_(\w)", rf"\1_{path}", rng.choice(rules))
        bound = re.findall(rf"\b[nS]_{path}\b", rule)[:1]

        def filled(hole: re.Match[str]) -> str:
            inner = [*scope, *bound] if hole[1] == "^" else scope
            return hole[2] if hole[2].islower() else self.write(hole[2], depth - 1, inner, f"{path}x{hole.start()}")

        return re.sub(r"([$^])(\w)", filled, rule)


def _claim(rng: random.Random, variables: Sequence[str]) -> str:
    seed = rng.random()
    first = Writer(variables, seed)
    left = first.write("B", 3)
    right = Writer(variables, seed, rng.randrange(first.choices)).write("B", 3)
    return rng.choice([left, f"~ {left}", f"{left} => {right}", f"{right} => {left}", f"{left} => {right}"])


def generated_module(seed: int) -> tuple[str, list[str]]:
    """Return a module with lemmas L0.., actions A0.. and claims C0.., and its variables."""
    rng = random.Random(seed)
    variables = rng.sample(sorted(VARIABLES), 2)

    def write(kind: str, depth: int, scope: Sequence[str] = ()) -> str:
        return Writer(variables, rng.random()).write(kind, depth, scope)

    def step() -> str:
        updates = (write(f"{x}'", 2, ["node"]) if rng.random() < 0.7 else f"UNCHANGED {x}" for x in variables)
        return rf"\E node \in Node : {write('B', 1, ['node'])} /\ " + r" /\ ".join(f"({one})" for one in updates)

    lines = [
        f"IsBig(S) == {rng.choice(THRESHOLDS)}",
        r"Big == {S \in SUBSET Node : IsBig(S)}",
        f"ASSUME {rng.choice(PREMISES)}",
        f"VARIABLES {', '.join(variables)}",
        "TypeOK == " + r" /\ ".join(rf"{x} \in {VARIABLES[x][0]}" for x in variables),
        rf"L0 == {AT_REST[variables[0]]} \/ {write('B', 2)}",
        rf"L1 == {AT_REST[variables[1]]} \/ {write('B', 2)}",
        r"Inv == TypeOK /\ L0 /\ L1",
        *(f"A{i} == {step()}" for i in range(3)),
        r"Next == A0 \/ A1 \/ A2",
        rf"Init == TypeOK /\ ({AT_REST[variables[0]]} \/ {write('B', 1)})",
        *(f"C{i} == {_claim(rng, variables)}" for i in range(12)),
    ]
    return PRELUDE + "\n".join(lines) + "\n", variables


def _nodes(prefix: str, size: int) -> list[str]:
    return [f"{prefix}{i}" for i in range(1, size + 1)]


def _set(elements: Sequence[str]) -> str:
    return "{" + ", ".join(elements) + "}"


def _proof(module: Path, invariant: str, implies: Sequence[str]) -> ProofResult:
    """Run the prover alone, without the finite prover that would replace a failed proof by a counterexample."""
    problem = load_problem(find_target(str(module), None, ()))
    inv, *implied = (NamedExpr(name, problem.module.definitions[name].body) for name in (invariant, *implies))
    return prove_for_any_size(problem, inv, implies=implied, options=SolverOptions(resources=RESOURCES))


def generated_outcome(seed: int) -> Outcome:
    """Test each proved obligation of a generated module, from all states that satisfy Init or the invariant."""
    text, variables = generated_module(seed)
    rng, tested = random.Random(seed), []
    with tempfile.TemporaryDirectory() as folder:
        module, config = Path(folder, "G.tla"), Path(folder, "G.cfg")
        module.write_text(text + "====", encoding="utf-8")
        constants = "CONSTANTS None = None Node = {} Boss = {} Bad = {} Heavy = {}\n"
        bad = "{}" if "ASSUME Bad = {}" in text else "{n4}"
        example = constants.format(_set(_nodes("n", 4)), "n1", bad, "{n2}")
        config.write_text(example + "INIT Init NEXT Next", encoding="utf-8")
        proof = _proof(module, "Inv", [f"C{i}" for i in range(12)])
        undefined = {one.lemma or one.action for one in proof.failures if one.goal is Goal.EVALUATION}
        proved = [one for one in proof.obligations if one.answer is Answer.PROVED and one.lemma not in undefined]
        if undefined & {"Init", *proof.lemmas, *proof.actions}:
            return UNDECIDED, f"{undefined} may be undefined"
        claims = {goal: [one for one in proved if one.goal is goal] for goal in Goal}
        lines = [
            r"Initially == TypeOK /\ (Init => TRUE"
            + "".join(rf" /\ {one.lemma}" for one in claims[Goal.INITIATION])
            + ")",
            "Implied == Inv => TRUE" + "".join(rf" /\ {one.lemma}" for one in claims[Goal.IMPLICATION]),
            *(
                rf"Step{action} == Inv /\ {action} /\ Assert(TRUE"
                + "".join(rf" /\ {one.lemma}'" for one in claims[Goal.CONSECUTION] if one.action == action)
                + rf', "{action}") /\ FALSE'
                for action in proof.actions
            ),
            "Steps == " + r" \/ ".join(f"Step{action}" for action in proof.actions),
        ]
        module.write_text(text.replace("Sequences", "Sequences, TLC") + "\n".join(lines) + "\n====", encoding="utf-8")
        for size in (n for n in SIZES if prod(VARIABLES[x][1](n) for x in variables) <= MAX_STATES):
            nodes = _nodes("n", size)
            heavy = _set(rng.sample(nodes, rng.randint(0, size)))
            for faulty in (rng.sample(nodes, rng.randint(1, size)), nodes[:1], []):  # the first that the ASSUME allows
                values = constants.format(_set(nodes), rng.choice(nodes), _set(faulty), heavy)
                config.write_text(values + "INIT TypeOK NEXT Steps INVARIANTS Initially Implied", encoding="utf-8")
                result = comitia.check(module, engine="interpreted", deadlock=False)
                if result.verdict != "assumption":
                    break
            if not result.passed:
                return WRONG, f"{module.read_text(encoding='utf-8')}\n{values}\n{result.report}"
            tested.append(size)
    return AGREES, f"{len(proved)} of {len(proof.obligations)} obligations proved; sizes {tested}"


# --- endive -----------------------------------------------------------------------------------------------------------


def _endive_constants(given: str, size: int) -> str:
    """Give each set of model values `size` elements, and make the quorums their majorities."""
    sets = dict(re.findall(r"(\w+) *= *\{ *([a-z]\w*)[^{}]*\}", given))
    prefixes = {name: f"{name.lower()}_" for name in sets}
    lines = [f"{name} = {_set(_nodes(prefix, size))}" for name, prefix in prefixes.items()]
    for name, first in re.findall(r"(\w+) *= *\{ *\{ *(\w+)", given):
        owner = next(one for one in sets if re.search(rf"{one} *= *\{{[^{{}}]*\b{first}\b", given))
        lines.append(f"{name} = {_set([*map(_set, combinations(_nodes(prefixes[owner], size), size // 2 + 1))])}")
    others = re.findall(r"(\w+) *= *(\w+)", given)
    return "CONSTANTS " + " ".join([*lines, *(f"{name} = {value}" for name, value in others)])


def endive_outcome(folder: Path, name: str) -> Outcome:
    """Prove the invariant that endive found, and check it in the reachable states of each small size."""
    given = json.loads((folder / f"{name}.config.json").read_text(encoding="utf-8"))["constants"]
    given = "\n".join(given) if isinstance(given, list) else given
    text = (folder / f"{name}_IndProofs.tla").read_text(encoding="utf-8")
    found = re.search(r"(?ms)^(?:Inv\w*|IndAuto) ==.*?^(?=\s*(?:ASSUME|AXIOM|THEOREM|LEMMA|====))", text)
    assert found is not None
    quorums = re.findall(r"(\w+) *= *\{ *\{", given)
    premises = "".join(rf"ASSUME {one} # {{}} /\ \A P, Q \in {one} : P \cap Q # {{}}" + "\n" for one in quorums)
    with tempfile.TemporaryDirectory() as scratch:
        module, config = Path(scratch, "Check.tla"), Path(scratch, "Check.cfg")
        module.write_text(f"---- MODULE Check ----\nEXTENDS {name}\n{premises}{found[0]}\n====", encoding="utf-8")
        config.write_text(_endive_constants(given, 2) + " INIT Init NEXT Next", encoding="utf-8")
        try:
            proof = comitia.prove_inductive(module, "IndAuto", library=[folder], any_size=True)
        except comitia.SpecError as error:
            return REFUSED, error.message
        if not proof:
            return UNDECIDED, proof.report
        for size in SIZES:
            config.write_text(_endive_constants(given, size) + " INIT Init NEXT Next", encoding="utf-8")
            options = {"library": [folder], "engine": "interpreted", "deadlock": False, "max_states": MAX_STATES}
            result = comitia.check(module, invariants=["IndAuto"], **options)
            if result.verdict not in ("pass", "incomplete"):
                return WRONG, result.report
    return AGREES, ", ".join(proof.details["any_size"]["generalised"])


def seed_outcome(name: str, seed: int) -> Outcome:
    proof = comitia.prove_inductive(name, seed=seed)
    return (AGREES, "") if proof else (WRONG, proof.report)


def main() -> int:
    parser = timed_parser(__doc__, 120, count=10)
    parser.add_argument("campaign", choices=("generated", "endive", "seeds"))
    parser.add_argument("--endive", type=Path, help="a checkout of will62794/endive")
    options = parser.parse_args()
    seeds = seeds_of(options)
    if options.campaign == "generated":
        cases = {f"generated {seed}": partial(generated_outcome, seed) for seed in seeds}
    elif options.campaign == "seeds":
        names = [proof.name for proof in proofs() if proof.any_size]
        cases = {f"{name} {seed}": partial(seed_outcome, name, seed) for seed in seeds for name in names}
    elif options.endive is None:
        parser.error("this campaign needs --endive")
    else:
        folder = options.endive / "benchmarks"
        names = sorted(path.name.removesuffix("_IndProofs.tla") for path in folder.glob("*_IndProofs.tla"))
        cases = {name: partial(endive_outcome, folder, name) for name in names}
    return run_cases(cases, options)


if __name__ == "__main__":
    sys.exit(main())
