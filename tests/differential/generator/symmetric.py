"""Generates tiny specifications of identical processes, some with a hidden asymmetry.

Odd seeds have a temporal property, with weak or strong fairness. Every third seed hides an asymmetry.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from random import Random

HEAD = r"""---- MODULE Main ----
EXTENDS Integers, Sequences, FiniteSets, TLC, Bags, LIBRARIES
CONSTANTS Node, Data, Nil, a, b, c, Some, Pairs
VARIABLES pc, holder, datum
vars == <<pc, holder, datum>>
Pick(S) == CHOOSE x \in S : TRUE
Apply(F(_), x) == F(x)
RECURSIVE Deep(_, _, _)
Deep(k, S, T) == IF k = 0 THEN Pick(S) ELSE Deep(k - 1, T, S)
Like(n) == {m \in Node : pc[m] = pc[n]}
RECURSIVE Sum(_), Alternating(_), Weighted(_)
Sum(S) == IF S = {} THEN 0 ELSE LET m == CHOOSE m \in S : TRUE IN pc[m] + Sum(S \ {m})
Alternating(S) == IF S = {} THEN 0 ELSE LET m == CHOOSE m \in S : TRUE IN pc[m] - Alternating(S \ {m})
Weighted(S) == IF S = {} THEN 0 ELSE LET m == CHOOSE m \in S : TRUE IN Cardinality(S) * pc[m] + Weighted(S \ {m})
Symmetry == Permutations(Node) \cup Permutations(Data)
Visible == <<pc[a], holder, datum>>
"""
LIBRARIES = {"SequencesExt": "SetToSeq|Reverse", "FiniteSetsExt": "Max|MapThen|Fold"}
"""These modules are extended only if their operators occur, since loading them takes longer than a check."""
GUARDS = (
    "TRUE",
    "TRUE",
    "holder = Nil",
    "holder = n",
    "holder # n",
    r"holder \in {n, Nil}",
    "datum # Nil",
    r"\A m \in Node \ {n} : pc[m] # 1",
    r"\E m \in Node \ {n} : pc[m] = pc[n]",
    r"pc[n] = Pick({pc[m] : m \in Node})",
    r"pc[n] = Max({pc[m] : m \in Node})",
    r"Pick({[at |-> r.at] : r \in {[by |-> m, at |-> pc[m]] : m \in Node}}).at = 0",
    "Sum(Node) < 3",
    "MapThenSumSet(LAMBDA m : pc[m], Node) < 3",
    r"\E Q \in {{a, b}, {a, c}, {b, c}} : Q \subseteq Like(n)",
    r"\E Q \in SUBSET Node : n \notin Q /\ Q = Node \ Like(n) /\ Q # {}",
    'ToString(pc[n]) # "2"',
)
"""Conditions on the process `n` that treat all processes alike."""
NAMED_VALUES = (
    "n = a",
    "n # b",
    r"n \in Some",
    r"\E Q \in Pairs : Q \subseteq Like(n)",
    "n # Pick(Node)",
    "datum # Pick(Data)",
)
"""Conditions with a constant that a permutation moves."""
ASYMMETRIES = (
    *NAMED_VALUES,
    "n = Pick(CARRIED)",
    "n # Pick(CARRIED)",
    "n # Apply(Pick, CARRIED)",
    "n # Deep(1, {0}, CARRIED)",
    r"n # (CHOOSE m \in CARRIED : \A k \in Like(n) : pc[m] >= pc[k])",
    r"n # Pick({[at |-> 0, by |-> m] : m \in CARRIED}).by",
    r"n \notin DOMAIN Pick({m :> 0 : m \in CARRIED})",
    "n # Head(SetToSeq(CARRIED))",
    "n = FoldSet(LAMBDA m, last : m, Nil, CARRIED)",
    "pc[n] = FoldFunction(LAMBDA at, last : at, 0, pc)",
    "n # Pick(DOMAIN pc)",
    'ToString(n) # "a"',
    'ToString(<<holder>>) # "<<b>>"',
    "Alternating(Node) >= 0",
    "Weighted(Node) % 2 = 0",
    "VIEW",
)
"""Conditions that favour a process or a datum. CARRIED stands for a set of processes."""
CARRIERS = (
    r"{} \cup SET",
    "UNION {{}, SET}",
    "IF pc[n] < 0 THEN {} ELSE SET",
    "CASE pc[n] < 0 -> {} [] OTHER -> SET",
    "[[f |-> {}] EXCEPT !.f = SET].f",
    "<<{}, SET>>[2 + 0 * pc[n]]",
    "Tail(<<{}, SET>>)[1]",
    "Append(<<>>, SET)[1]",
    r"(<<{}>> \o <<SET>>)[2]",
    "Reverse(<<{}, SET>>)[1]",
    '([f |-> {}] @@ ("g" :> SET)).g',
    r"DOMAIN [NAME \in SET |-> 0]",
    r"{NAME[2] : NAME \in {0} \X SET}",
    "BagToSet(EmptyBag (+) SetToBag(SET))",
    "Apply(LAMBDA NAME : NAME, SET)",
    "LET NAME == SET IN NAME",
    r"LET NAME[NAMEi \in 0..1] == IF NAMEi = 0 THEN SET ELSE NAME[0] IN NAME[1]",
)
"""Expressions that equal SET, through which the analysis must follow its elements."""
HOLDERS = ("= holder", "= holder", "= n", "= Nil", r"\in Node \ {n}")
DATA = ("= datum", "= datum", "= datum", "= Nil", r"\in Data \ {datum}")
GOALS = ("pc[n] = 0", "pc[n] = 1", "pc[n] # 1", "holder = n", "holder # n", "Like(n) = Node")
INVARIANTS = (r"pc[n] = 1 => Like(n) = {n}", "pc[n] # 2", "holder = n => pc[n] # 0", r"pc[n] = 0 \/ Like(n) # Node")
TEMPORAL_FORMS = ("[]<>({})", "<>[]({})", "<>({})", "({}) ~> ({})", "[]<>({}) => []<>({})")


@dataclass(frozen=True)
class SymmetricSpec:
    """A module `Main`, and its configuration without `SYMMETRY Symmetry`."""

    module: str
    config: str
    names_value: bool


def generate(seed: int) -> SymmetricSpec:
    random = Random(seed)
    nodes = random.choice(["{a, b}", "{a, b, c}"])
    config = [
        f"CONSTANTS Node = {nodes} Data = {{d, e}} Nil = Nil a = a b = b c = c",
        "Some = {b, c} Pairs = {{a, c}, {b}}",
        "SPECIFICATION Spec CHECK_DEADLOCK FALSE",
    ]
    asymmetry = _asymmetry(random) if seed % 3 == 0 else "TRUE"
    if asymmetry == "VIEW":
        config.append("VIEW Visible")
        asymmetry = "TRUE"
    place = random.choice(["action", "action", "property", "fairness" if seed % 2 else "init"])

    def hidden_in(part: str) -> str:
        return asymmetry if place == part else "TRUE"

    phases = random.choice([2, 3])
    actions = [f"Act{number}" for number in range(phases + random.randrange(2))]
    lines = [rf"Init == pc = [n \in Node |-> 0] /\ datum = Nil /\ holder \in {random.choice(['{Nil}', 'Node'])}"]
    lines.append(rf"  /\ \A n \in Node : holder = n => ({hidden_in('init')})")
    biased = random.choice(actions)
    for number, action in enumerate(actions):
        guard = hidden_in("action") if action == biased else random.choice(GUARDS)
        target = (number + 1) % phases if number < phases else random.randrange(phases)
        lines.append(rf"{action}(n) == pc[n] = {number % phases} /\ ({guard}) /\ pc' = [pc EXCEPT ![n] = {target}]")
        lines.append(rf"  /\ holder' {random.choice(HOLDERS)} /\ datum' {random.choice(DATA)}")
    lines.append("Step(n) == " + r" \/ ".join(f"{action}(n)" for action in actions))
    lines.append(r"Spec == Init /\ [][\E n \in Node : Step(n)]_vars")

    if seed % 2:
        is_per_process = random.random() < 0.6
        for action in random.choice([["Step"], actions]):
            step = rf"({hidden_in('fairness')}) /\ {action}(n)"
            kind = random.choice(["WF_vars", "SF_vars"])
            condition = rf"\A n \in Node : {kind}({step})" if is_per_process else rf"{kind}(\E n \in Node : {step})"
            lines.append(rf"  /\ ({condition})")
        lines.append(f"Claim == {_temporal_property(random, hidden_in('property'))}")
        config.append("PROPERTY Claim")
    else:
        lines.append(rf"Claim == \A n \in Node : ({hidden_in('property')}) => ({random.choice(INVARIANTS)})")
        config.append("INVARIANT Claim")

    body = "\n".join([*lines, "====\n"])
    libraries = "".join(f", {name}" for name, operators in LIBRARIES.items() if re.search(operators, body))
    module = HEAD.replace(", LIBRARIES", libraries) + body
    return SymmetricSpec(module, "\n".join([*config, ""]), names_value=asymmetry in NAMED_VALUES)


def _asymmetry(random: Random) -> str:
    if random.random() < 0.7:
        condition = random.choice(ASYMMETRIES)
        carried = "Like(n)"
    else:
        # The chosen process is never compared with another, so only the carriers can tell the analysis about it.
        condition = random.choice(["pc[n] = Pick(CARRIED)[2]", "pc[n] = Deep(1, {}, CARRIED)[2]"])
        carried = r"{<<p, pc[p]>> : p \in Node}"
    for depth in range(random.randrange(3)):
        carried = random.choice(CARRIERS).replace("NAME", f"v{depth}").replace("SET", f"({carried})")
    return condition.replace("CARRIED", f"({carried})")


def _temporal_property(random: Random, condition: str) -> str:
    form = random.choice(TEMPORAL_FORMS)
    goals = [f"({condition}) => {random.choice(GOALS)}", random.choice(GOALS)]
    quantifiers = [r"\A n \in Node : ", r"\A n \in Node : ", r"\E n \in Node : "]
    if random.random() < 0.5:
        return random.choice(quantifiers) + form.format(*goals)
    return form.format(*(random.choice(quantifiers) + goal for goal in goals))
