r"""Specs whose loops bind several variables and then test guards, to compare the engines' skipping with TLC.

A guard reads any few of the variables. A set is empty in some states. One guard or set of a spec may fail for some
values, so the verdict depends on exactly which combinations are evaluated. Each loop's result shows in the counts, and
a VIEW makes them depend on the order of the successors too.
"""

from __future__ import annotations

from collections.abc import Sequence
from random import Random

SETS = (
    "s",
    "s",
    "1..n",
    "1..3",
    "{1, 2, 3}",
    "{2, 3}",
    "s \\ {n}",
    "n..3",
    "{z \\in s : z > 1}",
    "DOMAIN T",
    "s \\cup {3}",
)
RARE_SETS = ("{}", "1..(n + 66)", "{2 * z : z \\in 1..(n + 66)}")
FAILING_SETS = ("1..(3 \\div n)", "1..(3 \\div (3 - n))", "1..(CHOOSE z \\in s : TRUE)", "(IF n = 2 THEN 5 ELSE s)")
GUARDS = (
    "{0} > 1",
    "{0} # {1}",
    "{0} < {1}",
    "{0} = n",
    "{0} \\in s",
    "{0} \\notin s",
    "({0} + {1}) % 2 = 0",
    "({0} + {1} + {2}) % 3 # n",
    "(\\E z \\in s : z > {0})",
    "(\\A z \\in s : z + {0} # {1} + 2)",
    "Above({0}, {1})",
    "({0} = 1 \\/ {1} \\in s)",
    "(LET w == {0} + n IN w > 1 /\\ w # {1} + 2)",
)
FAILING_GUARDS = (
    "T[{0}] > 1",
    "T[{0} + {1} - 1] > 1",
    "6 \\div ({0} - {1} + 1) > 2",
    "6 \\div (3 - {0}) > 3",
    "(CHOOSE z \\in 1..3 : z > {0}) = 3",
    "(IF {0} + {1} = 6 THEN 1 ELSE {0} > 1)",
    'Assert({0} + {1} < 6, "six")',
)
MODULE = r"""---- MODULE Main ----
EXTENDS Integers, Sequences, FiniteSets, TLC
VARIABLES s, n, out
T == <<2, 1>>
Above(i, j) == i >= j /\ i + n > 2
RECURSIVE Sum(_)
Sum(X) == IF X = {{}} THEN 0 ELSE LET m == CHOOSE z \in X : TRUE IN m + Sum(X \ {{m}})
{definitions}
Init == s = {{}} /\ n = 0 /\ out = 0
Next == \/ \E e \in 1..3 : s' = s \cup {{e}} /\ out' = 0 /\ UNCHANGED n
{disjuncts}
        \/ n < 3 /\ n' = n + 1 /\ out' = 0 /\ UNCHANGED s
        \/ \E e \in 1..(out % 5) : UNCHANGED <<s, n, out>>
Inv == {invariant}
View == <<s, n>>
====
"""


class Loops:
    """Draws the loops of one spec."""

    def __init__(self, random: Random) -> None:
        self.random, self.definitions = random, []
        self.may_fail = False
        """True while one guard or set that can fail is still to be placed."""

    def _fails(self, chance: float) -> bool:
        fails = self.may_fail and self.random.random() < chance
        self.may_fail &= not fails
        return fails

    def set(self, outer: Sequence[str] = ()) -> str:
        if self._fails(0.08):
            return self.random.choice(FAILING_SETS)
        if outer and self.random.random() < 0.2:
            return f"{self.random.choice(outer)}..3"
        return self.random.choice(RARE_SETS if self.random.random() < 0.04 else SETS)

    def guards(self, names: Sequence[str]) -> list[str]:
        """Draw guards that read more and more of the variables, in some order."""
        choice = self.random.choice
        order = choice((names, names, names[::-1], self.random.sample(names, len(names))))
        counts = sorted(choice((0, *[*range(1, len(names) + 1)] * 2)) for _ in range(choice((2, 3, 4))))
        found = []
        for count in counts:
            known = ["n", *order[:count]]
            form = choice(FAILING_GUARDS if self._fails(0.3) else GUARDS)
            found.append(form.format(known[-1], choice(known), choice(known)))
        return found

    def binders(self, quantifier: str) -> tuple[str, list[str]]:
        """Draw one or several quantifiers, and return their text and their variables."""
        names, text = list("abcd"[: self.random.choice((1, 2, 2, 3, 3, 3, 4))]), quantifier
        nesting, start, outer = self.random.choice((0, 0, 0.3, 1)), 0, []
        while start < len(names):
            if start and self.random.random() < nesting:
                text, outer = f"{text} : {quantifier}", names[:start]
            elif start:
                text += ","
            own = names[start : start + (1 if nesting == 1 else self.random.choice((1, 1, 2)))]
            if len(own) == 2 and self.random.random() < 0.4:
                text += f" {self.pattern(own)}"
            else:
                text += f" {', '.join(own)} \\in {self.set(outer)}"
            start += len(own)
        return f"{text} :", names

    def pattern(self, names: Sequence[str]) -> str:
        pairs = " \\X ".join(f"({self.set()})" for _ in names)
        if self._fails(0.15):
            pairs = f"({pairs}) \\cup {{<<{', '.join('1' * (len(names) + 1))}>>}}"
        return f"<<{', '.join(names)}>> \\in {pairs}"

    def called(self, body: str, names: Sequence[str]) -> str:
        """Return the body, or sometimes the call of a new definition of it."""
        if self.random.random() < 0.7:
            return body
        call = f"Op{len(self.definitions)}({', '.join(names)})"
        self.definitions.append(f"{call} == {body}")
        return call

    def formula(self) -> str:
        is_forall = self.random.random() < 0.6
        binders, names = self.binders("\\A" if is_forall else "\\E")
        *guards, last = self.guards(names)
        conjunction = " /\\ ".join(guards)
        bodies = [f"{conjunction} /\\ {last}"]
        if is_forall:
            bodies = [f"{conjunction} => {last}"] * 2 + [f"~({bodies[0]})"]
            bodies.append(" \\/ ".join([*(f"~({guard})" for guard in guards), last]))
        return f"({binders} {self.called(self.random.choice(bodies), names)})"

    def number(self) -> str:
        """Draw an integer that shows the result of a quantifier, a filter or a CHOOSE."""
        if self.random.random() < 0.5:
            return f"IF {self.formula()} THEN 1 ELSE 2"
        names = list("abc"[: self.random.choice((1, 2, 2, 3))])
        bound = self.pattern(names) if names[1:] else f"a \\in {self.set()}"
        test = f"{bound} : " + " /\\ ".join(self.guards(names)[:3])
        code = " + ".join(f"{3**place} * t[{place + 1}]" for place in range(len(names))) if names[1:] else "t"
        if self.random.random() < 0.5:
            return f"Sum({{({code}) % 11 : t \\in {{{test}}}}})"
        return f"IF \\E {test} THEN LET t == CHOOSE {test} IN {code} ELSE 0"

    def action(self) -> str:
        if self.random.random() < 0.5:
            return f"\\E e \\in 1..({self.number()}) : UNCHANGED <<s, n, out>>"
        binders, names = self.binders("\\E")
        effect = f"out' = ({' + 2 * '.join(names)}) % 5 /\\ n' = (n + 1) % 4 /\\ UNCHANGED s"
        step = f"{binders} " + self.called(" /\\ ".join([*self.guards(names)[:3], effect]), names)
        return step if self.random.random() < 0.85 else f"ENABLED ({step}) /\\ UNCHANGED <<s, n, out>>"


def files(random: Random) -> dict[str, str]:
    """Return the text of a spec's files."""
    loops, failing = Loops(random), random.randrange(7)
    parts = []
    for place, draw in enumerate([loops.formula, *[loops.action] * 5]):
        loops.may_fail = place == failing
        parts.append(draw())
    invariant = parts[0] if random.random() < 0.1 else f"{parts[0]} \\in BOOLEAN"
    disjuncts = "\n".join(f"        \\/ {part}" for part in parts[1:])
    module = MODULE.format(definitions="\n".join(loops.definitions), disjuncts=disjuncts, invariant=invariant)
    config = "INIT Init\nNEXT Next\nINVARIANT Inv\nCHECK_DEADLOCK FALSE\n" + "VIEW View\n" * (random.random() < 0.5)
    return {"Main.tla": module, "Main.cfg": config}
