"""The table of built-in operators: those of the language and those of the standard modules.

Each engine must either implement or explicitly reject every operator in the table, which `tests/checker` verifies.
Operators that bind names or change levels (quantifiers, `'`, ENABLED, [A]_v …) are IR nodes and are not in the table.
"""

from __future__ import annotations

from ..structs import Struct


class Operator(Struct):
    """A built-in operator. `operator_params` has the index and arity of each argument that is itself an operator."""

    name: str
    module: str | None
    arity: int
    operator_params: tuple[tuple[int, int], ...] = ()

    @property
    def arities(self) -> list[int]:
        """The arity of each parameter, which is 0 for an ordinary value."""
        operators = dict(self.operator_params)
        return [operators.get(index, 0) for index in range(self.arity)]

    def __repr__(self) -> str:
        return f"Operator({self.module or 'language'}!{self.name}/{self.arity})"


def _rows(module: str | None, table: dict[int, str]) -> list[Operator]:
    """Make the operators of a module. `table` maps each arity to names that are separated by spaces."""
    return [Operator(name, module, arity) for arity, names in table.items() for name in names.split()]


LANGUAGE = _rows(
    None,
    {
        0: "BOOLEAN STRING",
        1: r"\lnot SUBSET UNION DOMAIN",
        2: r"=> \equiv = # \in \notin \subseteq \cup \cap \ FunctionSet",
    },
)
r"""The operators of the language. `[S -> T]` is FunctionSet. TRUE, FALSE, `/\` and `\/` are IR nodes instead."""

STANDARD: dict[str, list[Operator]] = {
    "Naturals": _rows("Naturals", {0: "Nat", 2: r"+ - * ^ < > \leq \geq % \div .."}),
    "Integers": _rows("Integers", {0: "Int", 1: "-."}),
    "Reals": _rows("Reals", {0: "Real Infinity", 2: "/"}),
    "Sequences": [
        *_rows("Sequences", {1: "Seq Len Head Tail", 2: r"\o Append", 3: "SubSeq"}),
        Operator("SelectSeq", "Sequences", 2, ((1, 1),)),
    ],
    "FiniteSets": _rows("FiniteSets", {1: "IsFiniteSet Cardinality"}),
    "Bags": [
        *_rows(
            "Bags",
            {
                0: "EmptyBag",
                1: "IsABag BagToSet SetToBag BagUnion SubBag BagCardinality",
                2: r"BagIn (+) (-) \sqsubseteq CopiesIn",
            },
        ),
        Operator("BagOfAll", "Bags", 2, ((0, 1),)),
    ],
    "TLC": [
        *_rows(
            "TLC",
            {
                0: "JavaTime Any",
                1: "PrintT TLCGet Permutations RandomElement ToString TLCEval",
                2: "Print Assert TLCSet :> @@",
            },
        ),
        Operator("SortSeq", "TLC", 2, ((1, 2),)),
    ],
    "TLCExt": [
        *_rows(
            "TLCExt",
            {
                0: "Trace CounterExample",
                1: "TLCModelValue TLCDefer TLCNoOp PickSuccessor TLCFP TLCEvalDefinition ToTrace",
                2: "AssertEq AssertError TLCGetOrDefault TLCCache",
            },
        ),
        Operator("TLCGetAndSet", "TLCExt", 4, ((1, 2),)),
    ],
    "Randomization": _rows("Randomization", {2: "RandomSubset", 3: "RandomSetOfSubsets TestRandomSetOfSubsets"}),
    "_Possible": _rows("_Possible", {0: "_Counts _PrintCounts", 1: "_CheckName", 2: "_Track"}),
    "RealTime": _rows("RealTime", {1: "RTnow", 4: "RTBound"}),
}
"""The standard modules of Specifying Systems and TLC. They are always built in; files of the same name are ignored."""

FALLBACK: dict[str, list[Operator]] = {
    "Json": _rows(
        "Json",
        {
            1: "ToJson ToJsonArray ToJsonObject JsonDeserialize ndJsonDeserialize",
            2: "JsonSerialize ndJsonSerialize",
        },
    ),
    "CSV": _rows("CSV", {1: "CSVRecords", 3: "CSVWrite CSVRead", 4: "CSVWriteRecord"}),
    "CBOR": _rows("CBOR", {1: "ToCBOR FromCBOR CBORDeserialize", 2: "CBORSerialize"}),
    "IOUtils": _rows(
        "IOUtils",
        {
            0: "IOEnv",
            1: "IOExec atoi",
            2: "IODeserialize Deserialize IOEnvExec IOExecTemplate zeroPadN",
            3: "IOSerialize Serialize IOEnvExecTemplate",
        },
    ),
    "TLAPS": [
        *_rows(
            "TLAPS",
            {
                0: "SimpleArithmetic SMT CVC3 CVC4 CVC5 Yices veriT Z3 Spass LS4 PTL PropositionalTemporalLogic Zenon "
                "SlowZenon SlowerZenon VerySlowZenon SlowestZenon Isa Auto Force Blast SimplifyAndSolve Simplification "
                "AutoUSE AllProvers AllSMT AllIsa IsaWithSetExtensionality ExpandENABLED ExpandCdot Lambdify "
                "ENABLEDaxioms ENABLEDrewrites ENABLEDrules LevelComparison",
                1: "SMTT CVC3T CVC4T CVC5T YicesT veriTT Z3T SpassT ZenonT IsaT IsaM AllProversT AllSMTT AllIsaT",
                2: "IsaMT",
            },
        ),
        Operator("EnabledWrapper", "TLAPS", 1, ((0, 1),)),
        Operator("CdotWrapper", "TLAPS", 1, ((0, 1),)),
    ],
    "FiniteSetTheorems": [],
    "SequenceTheorems": [],
    "NaturalsInduction": [],
    "WellFoundedInduction": [],
}
"""Modules that ship with other TLA+ tools. The built-in version is used only if no file of that name is found.

Community modules written in TLA+ are bundled as source (`model.modules.library`). The community modules in this table
do I/O and have no TLA+ definition. TLAPS defines the names of the proof system's provers, each equal to TRUE. Its
theorem libraries are empty in Comitia, because only proofs cite them and proofs are skipped.
"""

EXPORTS: dict[str, tuple[str, ...]] = {
    "Naturals": ("Naturals",),
    "Integers": ("Naturals", "Integers"),
    "Reals": ("Naturals", "Integers", "Reals"),
    "Sequences": ("Sequences",),
    "FiniteSets": ("FiniteSets",),
    "Bags": ("TLC", "Bags"),
    "TLC": ("TLC",),
    "TLCExt": ("TLCExt",),
    "Randomization": ("Randomization",),
    "_Possible": ("_Possible",),
    "RealTime": ("Naturals", "Integers", "Reals", "RealTime"),
    "Json": ("Json",),
    "CSV": ("CSV",),
    "CBOR": ("CBOR",),
    "IOUtils": ("IOUtils",),
    "TLAPS": ("TLAPS",),
    "FiniteSetTheorems": ("FiniteSets", "Sequences"),
    "SequenceTheorems": ("Sequences", "Naturals", "Integers"),
    "NaturalsInduction": ("Naturals", "Integers"),
    "WellFoundedInduction": ("Naturals", "Integers"),
}
"""For each built-in module, the modules whose operators it exports: itself and the ones that it extends."""

STANDARD_INSTANCES: dict[str, tuple[str, ...]] = {
    "Sequences": ("Naturals",),
    "FiniteSets": ("Naturals", "Sequences"),
    "TLC": ("Naturals", "Sequences", "FiniteSets"),
    "Bags": ("Naturals",),
    "TLCExt": ("TLC", "Integers"),
    "Randomization": ("Naturals", "FiniteSets"),
    "_Possible": ("TLC", "TLCExt", "Naturals", "Sequences"),
}
"""The modules that each standard module imports with LOCAL INSTANCE. TLC loads these too."""

STANDARD_VARIABLES: dict[str, tuple[str, ...]] = {"RealTime": ("now",)}
"""The state variables that a standard module declares."""

BUILT_IN_MODULES: dict[str, list[Operator]] = {**STANDARD, **FALLBACK}


def exported_rows(module: str) -> list[Operator]:
    """Return the operators that EXTENDS or INSTANCE of a built-in module imports."""
    return [row for name in EXPORTS[module] for row in BUILT_IN_MODULES[name]]


LANGUAGE_OPERATORS: dict[str, Operator] = {row.name: row for row in LANGUAGE}


def all_operators() -> list[Operator]:
    """Return every built-in operator."""
    return [*LANGUAGE, *(row for rows in BUILT_IN_MODULES.values() for row in rows)]


CANONICAL_SYMBOLS: dict[str, str] = {
    r"\land": "/\\",
    "∧": "/\\",
    r"\lor": "\\/",
    "∨": "\\/",
    "~": r"\lnot",
    r"\neg": r"\lnot",
    "¬": r"\lnot",
    "⇒": "=>",
    "<=>": r"\equiv",
    "⇔": r"\equiv",
    "≡": r"\equiv",
    "/=": "#",
    "≠": "#",
    "∈": r"\in",
    "∉": r"\notin",
    r"\union": r"\cup",
    "∪": r"\cup",
    r"\intersect": r"\cap",
    "∩": r"\cap",
    "<=": r"\leq",
    "=<": r"\leq",
    "≤": r"\leq",
    ">=": r"\geq",
    "≥": r"\geq",
    "÷": r"\div",
    "‥": "..",
    r"\circ": r"\o",
    "∘": r"\o",
    r"\oplus": "(+)",
    "⊕": "(+)",
    r"\ominus": "(-)",
    "⊖": "(-)",
    r"\otimes": r"(\X)",
    r"\oslash": "(/)",
    r"\odot": "(.)",
    r"\times": r"\X",
    "×": r"\X",
    "⊑": r"\sqsubseteq",
    "⊆": r"\subseteq",
    "□": "[]",
    "◇": "<>",
    "↝": "~>",
    "′": "'",
}
"""Maps alternative spellings to the canonical one (Specifying Systems, table 8; Unicode from tlaplus/rfcs#5)."""
