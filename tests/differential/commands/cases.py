"""Generates a model in several folders, with the command lines and the search strategies that check it.

A case combines a mode with a random choice of FEATURES. Nothing that it prints or tests depends on a random choice: in
a simulation the guards of the actions exclude one another, and only the variable `noise` has several next values.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from hashlib import blake2b
from random import Random

from . import grammar

MODES = {"exhaustive": 5, "depth-first": 2, "simulation": 3}
FEATURES = {
    **{"library": 0.35, "guarded": 0.06, "registers": 0.25, "statistics": 0.2, "printing": 0.35, "exit": 0.07},
    **{"properties": 0.12, "data": 0.15, "random": 0.1, "apalache": 0.06, "strings": 0.3, "subsets": 0.2},
    **{"pluscal": 0.2, "liveness": 0.3, "view": 0.2, "constraint": 0.25, "folders": 0.5, "level": 0.2},
}
DEPTH_FIRST = "-Dtlc2.tool.queue.IStateQueue=StateDeque"
ROOT = "models/Main.tla"
STATISTICS = {
    "search": ('"distinct")', '"generated")', '"queue")', '"diameter")', '"stats").distinct', '"config").worker'),
    "simulation": ('"config").depth', '"config").traces', '"stats").traces', '"diameter")', '"config").worker'),
}
DATA = {"rows.csv": "a,b\nc,d\nee,f\n", "log.json": '{"sizes": [3, 1, 4]}', "log.ndjson": '{"n": 2}\n{"n": 5}\n'}
READS = (
    'Len(CSVRead(<<"p", "q">>, ",", "rows.csv"))',
    'CSVRecords("rows.csv")',
    'JsonDeserialize("log.json").sizes[3]',
    'ndJsonDeserialize("log.ndjson")[2].n',
)
DRAWS = ("RandomElement(1..1000)", "RandomSubset(1, 1..1000)")
SUBSET_TESTS = ("Cardinality(t) = #N", "Cardinality(t) < 2", r"#N \in t", r"5 \in t", r"#N \notin t", r"#S \subseteq t")
MODULES = {
    "library": "Bags, BagsExt, Bitwise, Combinatorics, FiniteSetsExt, Functions, Graphs, SequencesExt",
    "registers": "TLCExt",
    "data": "CSV, Json",
    "random": "Randomization",
}
APALACHE = "---- MODULE Apalache ----\nGen(size) == {}\n====\n"
"""The part of Apalache's module that cases use. TLC does not come with it."""
GAPS = (" ", " ", " ", "\n", " \\* note\n", " (* note *) ")


@dataclass
class Case:
    """The files of a model by their paths, and its command lines, which are meant for the folder `models`."""

    mode: str
    features: set[str]
    files: dict[str, str] = field(default_factory=dict)
    java_options: list[str] = field(default_factory=list)
    tlc_flags: list[str] = field(default_factory=list)
    check_options: list[str] = field(default_factory=list)
    thresholds: dict[str, int] = field(default_factory=dict)
    """The thresholds to force low; see `worker.py`."""
    engines: list[str] = field(default_factory=list)
    """The engine of each leg of the check. All legs but the last are interrupted."""
    stop_at: int = 0
    is_edited: bool = False
    """True if the interrupted leg checks an earlier version of the model."""
    starts_above: bool = False
    """True if the check starts in the folder above `models`."""

    @property
    def tlc_line(self) -> list[str]:
        return [*self.java_options, "tlc2.TLC", "-tool", "-workers", "1", "-noGenerateSpecTE", *self.tlc_flags, "Main"]

    @property
    def digest(self) -> str:
        return blake2b(repr((self.files, self.tlc_line)).encode(), digest_size=8).hexdigest()


class _Generator:
    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        (mode,) = self.random.choices(list(MODES), list(MODES.values()))
        self.has = {name for name, share in FEATURES.items() if self.chance(share)}
        self.simulates = mode == "simulation"
        if "liveness" in self.has:
            # TLC evaluates fair actions again, on other steps than Comitia (tlc-differences.toml).
            # It also evaluates the constants of a temporal property without their guards.
            self.has -= {"registers", "statistics", "printing", "exit", "random", "guarded"}
        if self.simulates:
            # A simulation skips a property whose fair action reads the level (tlc-differences.toml).
            self.has -= {"subsets", "level"} if "liveness" in self.has else {"subsets"}
        self.case = Case(mode, self.has)
        self.grammars = [grammar.PLAIN, *[grammar.GUARDED] * ("guarded" in self.has)]
        self.grammars += [grammar.LIBRARY] * ("library" in self.has)
        self.definitions: dict[str, list[str]] = {"Base": [], "Part": [], "Main": []}
        self.config = [f"SPECIFICATION Spec\nCONSTANTS Off = FALSE Size = {self.random.randint(2, 4)}"]
        self.serial = 0
        self.constants: list[str] = []

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def one_of(self, *choices):
        return self.random.choice(choices)

    # --- expressions --------------------------------------------------------------------------------------------------

    def fill(self, text: str, names: list[str], depth: int = 2) -> str:
        """Fill the holes of a text with expressions over the integers `names`."""
        self.serial += 1
        return re.sub(r"#([A-Z])", lambda hole: self.expr(hole[1], names, depth), text.replace("@", str(self.serial)))

    def expr(self, kind: str, names: list[str], depth: int) -> str:
        choices = [one for rules in self.grammars for one in rules.get(kind, ())]
        if kind == "T" and "strings" not in self.has:
            choices = []
        if depth <= 0 or not choices or self.chance(0.15):
            if kind == "I" and self.chance(0.75) and names + self.constants:
                return self.one_of(*names, *self.constants)
            choices = grammar.LEAVES.get(kind, choices)
        text = self.fill(self.one_of(*choices), names, depth - (kind != "N"))
        return text if kind in "OC" else f"({text})"

    def placed(self, body: str) -> str:
        """Define a constant expression in a random place, and return an expression that uses it."""
        self.serial += 1
        name, place = f"D{self.serial}", self.one_of("inline", "Base", "Main", "Part", "replaced", "operator")
        if place == "inline":
            return f"({body})"
        if place == "replaced":
            self.definitions["Base"].append(f"{name} == 0")
            self.definitions["Main"].append(f"MC{name} == {body}")
            self.config.append(f"CONSTANT {name} <- MC{name}")
        elif place == "operator":
            self.definitions["Main"].append(f"{name}(unused) == {body}")
            return f"{name}(0)"
        else:
            self.definitions[place].append(f"{name} == {body}")
        return f"Inner!{name}" if place == "Part" else name

    def inputs(self) -> list[str]:
        """Return constant integers that come from definitions, files, properties and random draws."""
        found = [self.placed(self.fill("#I", []))]
        if "data" in self.has:
            self.case.files |= {f"models/{name}": text for name, text in DATA.items()}
            found.append(self.placed(self.one_of(*READS)))
        if "properties" in self.has:
            self.case.java_options += [f"-Dsetting={self.one_of('true', 'x', '123')}"] * self.chance(0.8)
            found.append(self.placed('Len(TLCGet("-Dsetting"))'))
        if "random" in self.has:
            draws = ", ".join([self.placed(self.one_of(*DRAWS))] * 5)
            found.append(f"(IF Cardinality({{{draws}}}) > 1 THEN 1 ELSE 0)")
        if "apalache" in self.has:
            self.case.files["lib/Apalache.tla"] = APALACHE
            self.definitions["Main"].append("Symbolic == INSTANCE Apalache")
            found.append("Cardinality(Symbolic!Gen(2))")
        return found

    def readable(self, *more: str) -> list[str]:
        """Return the integers that a formula about a state may read."""
        names = ["x", "y", "x", "y", *more]
        names += ["TLCGet(1)", "TLCGet(2)"] * ("registers" in self.has) + ['TLCGet("level")'] * 2 * (
            "level" in self.has
        )
        if "statistics" in self.has:
            known = STATISTICS["simulation" if self.simulates else "search"]
            names += [f"(TLCGet({one} % 50)" for one in self.random.sample(known, 2)]
        return names

    def effects(self, names: list[str], *, in_action: bool = False) -> list[str]:
        """Return formulas that are TRUE and have effects."""
        found = []
        if "registers" in self.has and self.chance(0.6):
            write = self.one_of("TLCSet(1, (3 * TLCGet(1) + #I) % 101)", "TLCSet(2, #N)", "TLCSet(2, TLCGet(2) + 1)")
            found.append(f"TLCDefer({write})" if in_action and self.simulates and self.chance(0.4) else write)
        if "printing" in self.has and self.chance(0.5):
            found.append(f'PrintT(<<"seen", {self.serial}, #I>>)')
        if "exit" in self.has and self.chance(0.4):
            found.append('TLCSet("exit", x = 2 /\\ y # #N)')
        return [self.fill(one, names) for one in found]

    # --- behaviours ---------------------------------------------------------------------------------------------------

    def updates(self, names: list[str], index: int) -> dict[str, str]:
        """Return the next values of an action. Type inference finds no bound for `count`."""
        values = {"x": f"(x + Stride) % {self.width}" if index == 0 or self.simulates else "#N"}
        if index or self.chance(0.5):
            values["y"] = "(y + #I) % 4"
        if self.chance(0.5):
            values["count"] = "IF count * count < 20 THEN count + 1 ELSE count"
        if "strings" in self.has and self.chance(0.5):
            values["tag"] = f"IF {self.one_of('#B', 'count > 3')} THEN Name(y % 2) ELSE tag"
        if "view" in self.has:
            values["history"] = "history + 1"
        return {name: self.fill(text, names, 2 + (name == "y")) for name, text in values.items()}

    def guard(self, names: list[str], index: int, count: int) -> str:
        if self.simulates:
            return f"x % {count} = {index}" + self.fill(r" /\ (count < 3 \/ #B)", names, 1) * self.chance(0.1)
        return self.fill("#B" if index else self.one_of("TRUE", "TRUE", r"(x < 3 \/ #B)"), names)

    def action(self, index: int, count: int, variables: dict[str, str]) -> str:
        head, tests, names = "", [], self.readable()
        if "subsets" in self.has and index == count - 1:
            head, names = r"\E t \in SUBSET (0..6) : ", self.readable("Cardinality(t)")
            tests = [self.fill(one, ["x", "y"], 0) for one in self.random.sample(SUBSET_TESTS, 4)]
        elif not self.simulates and self.chance(0.3):
            head, names = r"\E d \in 1..2 : ", self.readable("d", "d")
        values = self.updates(names, index)
        conjuncts = [f"{name}' = ({values.get(name, name)})" for name in variables if name != "noise"]
        conjuncts += [r"noise' \in 0..2"] * ("noise" in variables)
        if self.simulates:  # the effects must be the same whichever actions were tried before
            return " /\\ ".join([self.guard(["y"], index, count), *conjuncts, *self.effects(names, in_action=True)])
        for effect in self.effects(names, in_action=True):
            conjuncts.insert(self.random.randint(0, len(conjuncts)), effect)
        return head + " /\\ ".join([*tests, self.guard(names, index, count), *conjuncts])

    def formulas(self, variables: dict[str, str]) -> list[str]:
        """Return the definitions of a handwritten specification."""
        self.definitions[self.one_of("Base", "Main")].append(f"VARIABLES {', '.join(variables)}")
        count = self.random.randint(1, 3)
        initial = [f"{name} {value}" for name, value in variables.items()]
        initial += [] if "exit" in self.has else self.effects(["x", "y"])
        fairness = [f" /\\ {self.one_of('WF', 'SF')}_vars({self.one_of('Next', 'Next', 'A0')})"] * (
            "liveness" in self.has
        )
        return [
            f"vars == <<{', '.join(variables)}>>",
            "Init == " + " /\\ ".join(initial),
            *(f"A{index} == {self.action(index, count, variables)}" for index in range(count)),
            "Next == " + " \\/ ".join(f"A{index}" for index in range(count)),
            "Spec == Init /\\ [][Next]_vars" + "".join(fairness),
        ]

    def algorithm(self, variables: dict[str, str]) -> list[str]:
        """Return a PlusCal algorithm, without a translation."""
        names, steps = self.readable(), []
        for index in range(self.random.randint(1, 2)):
            statements = [" || ".join(f"{name} := {value}" for name, value in self.updates(names, index).items())]
            effects = [f"await {one}" for one in self.effects(names, in_action=True)]
            if "noise" in variables:
                # In another order, the successors would differ in more than `noise`, or in their deferred effects.
                body = "; ".join([*statements, r"with (n \in 0..2) { noise := n }", *effects])
            else:
                body = "; ".join(effects + statements)
            if not self.simulates and self.chance(0.5):
                body = f"either {{ await {self.guard(names, index, 1)}; {body} }} or {{ y := (y + 1) % 4 }}"
            steps.append(f"{f'L{index}: ' * bool(index)}{body};")
        loop = f"{{ L0: while ({self.one_of('TRUE', 'count < 4')}) {{\n" + "\n".join(steps) + "\n} }"
        is_fair = "liveness" in self.has
        if self.chance(0.4):
            members = self.one_of("= 1", r"\in {1}" if self.simulates else r"\in 1..2")
            loop = f"{'fair ' * is_fair}process (Worker {members}) {loop}"
        declared = ", ".join(f"{name} {value}" for name, value in variables.items())
        header = f"--{f'fair{self.one_of(*GAPS)}' * is_fair}algorithm{self.one_of(*GAPS)}Main"
        return [f"(* {header} {{\nvariables {declared};\n{loop}\n}} *)"]

    def checks(self, variables: dict[str, str]) -> list[str]:
        """Return the definitions that the configuration names. Only one kind of them can be violated."""
        names, is_live = self.readable(), "liveness" in self.has
        found = {"INVARIANT TypeOK": r"x \in 0..9 /\ y \in 0..3"}
        if is_live:
            self.config.append("CHECK_DEADLOCK FALSE")
            goal = self.one_of("#B", "x = #N", *["tag = Name(y % 2)"] * 2 * ("strings" in self.has))
            shape = self.one_of("<>({})", "[]<>({})", "<>[]({})", "(x = 1) ~> ({})")
            found["PROPERTY Live"] = self.fill(shape.format(f"x >= 0 /\\ {goal}"), ["x", "y"], 1)
        else:
            claim = self.fill(self.one_of(r"(x < 2 \/ y # #N \/ #B)", "x + #I > -999", "x + #N < 20"), names, 3)
            found["INVARIANT Safe"] = " /\\ ".join([*self.effects(names), claim])
            if self.chance(0.2):
                step = [*self.effects(names), self.fill(r"(x' # 3 \/ #B)", [*names, "y'"])]
                found["PROPERTY Step"] = "[][" + " /\\ ".join(step) + "]_<<x, y>>"
        if "constraint" in self.has:
            within = [*self.effects(names), self.fill(r"(count < 3 \/ #B)", names)]
            found[self.one_of("CONSTRAINT Within", "ACTION_CONSTRAINT Within")] = " /\\ ".join(within)
        if "view" in self.has:
            shown = [name for name in variables if name != "history"]
            found["VIEW Shown"] = f"<<{', '.join(shown)}HAS_PC>>"
        if self.chance(0.6) and not is_live:
            values = ", ".join(self.constants + ["TLCGet(1)", "TLCGet(2)"] * ("registers" in self.has))
            found["POSTCONDITION After"] = f'TLCGet("stats").generated >= 0 /\\ PrintT(<<"last", {values}>>)'
        self.config += found
        return [f"{key.split()[1]} == {text}" for key, text in found.items()]

    # --- the case -----------------------------------------------------------------------------------------------------

    def modules(self) -> None:
        self.width, self.constants = self.random.randint(4, 7), self.inputs()
        start = "= 0" if self.simulates else self.one_of("= 0", r"\in 0..2")
        variables = {"x": "= 0", "y": start, "count": "= 0"}
        optional = {"tag": "strings" in self.has, "history": "view" in self.has}
        optional["noise"] = self.simulates and "liveness" not in self.has
        variables |= {name: '= "none"' if name == "tag" else "= 0" for name, wanted in optional.items() if wanted}
        main = self.algorithm(variables) if "pluscal" in self.has else self.formulas(variables)
        has_pc = "pluscal" in self.has and bool(re.search(r"L1:|while \(count", main[0]))
        main += [one.replace("HAS_PC", ", pc" * has_pc) for one in self.checks(variables)]
        used = ["Integers, Sequences, FiniteSets, TLC", *(text for name, text in MODULES.items() if name in self.has)]
        common = [f"EXTENDS {', '.join(used)}", "CONSTANTS Off, Size"]
        common += ["Undirected == INSTANCE UndirectedGraphs"] * ("library" in self.has)
        head = ["EXTENDS Base", "Stride == 1", "Skip == 2", r'Name(i) == "n" \o ToString(i)']
        head += ["Inner == INSTANCE Part"] * bool(self.definitions["Part"])
        head += ["ASSUME TLCSet(1, 0) /\\ TLCSet(2, 0)"] * ("registers" in self.has)
        for name, own in self.definitions.items():
            lines = [*head, *own, *main] if name == "Main" else [*common, *own]
            folder = "lib" if name != "Main" and "folders" in self.has else "models"
            self.case.files[f"{folder}/{name}.tla"] = "\n".join([f"---- MODULE {name} ----", *lines, "====\n"])

    def commands(self) -> None:
        case, config = self.case, self.one_of("Main.cfg", "Main.cfg", "Other.cfg")
        case.files[f"models/{config}"] = "\n".join([*self.config, ""])
        if config != "Main.cfg":
            case.tlc_flags += ["-config", config]
            case.check_options += ["--config", f"../models/{config}"]
        if any(name.startswith("lib/") for name in case.files):
            case.java_options.append("-DTLA-Library=../lib")
            case.check_options += ["--library", "../lib"]
        if self.chance(0.6):
            case.tlc_flags.append("-deadlock")
            case.check_options.append("--no-deadlock")
        if case.mode == "depth-first":
            case.java_options.append(DEPTH_FIRST)
            case.check_options += ["--search", "depth-first"]
        if self.simulates:
            count, depth, seed = (str(self.random.randint(*limits)) for limits in ((1, 5), (3, 40), (0, 999)))
            case.tlc_flags += ["-simulate", f"num={count}", "-depth", depth, "-seed", seed]
            case.check_options += ["--simulate", "--num", count, "--depth", depth, "--seed", seed]

    def strategy(self) -> None:
        case = self.case
        limits = {"handover": 3, "early_check": 12, "integer_bits": 2, "disk": 1, "constant_steps": 20}
        case.thresholds = {name: self.random.randint(1, most) for name, most in limits.items() if self.chance(0.7)}
        case.engines = [self.one_of("auto", "auto", "auto", "compiled")]
        if case.mode != "exhaustive" and "liveness" in self.has:
            case.engines = ["auto"]  # `--engine compiled` skips or refuses temporal properties in these modes
        case.starts_above = self.chance(0.5)
        if case.mode == "exhaustive" and self.chance(0.4):  # the other modes refuse checkpoints
            case.engines.insert(0, self.one_of(case.engines[0], "interpreted"))
            case.engines[1] = self.one_of("auto", case.engines[0])
            case.stop_at, case.is_edited = self.random.randint(2, 16), self.chance(0.3)


def generate(seed: int) -> Case:
    """Return the case of a seed."""
    generator = _Generator(seed)
    generator.modules()
    generator.commands()
    generator.strategy()
    return generator.case
