"""A typed grammar of expressions over the community modules. Every expression has a value, and is cheap in TLC.

A hole `#K` stands for an expression of the kind K: I an integer, N one in 0..4, B a Boolean, S a set of up to five
integers, L a larger one, Q a sequence, T a string, F a function, G and U a directed and an undirected graph, P a set
of sets, and W a non-empty set of sequences. X is a constant that takes too long, and so must not be reached. O is a
binary operator, and C a predicate. `@` makes a bound name unique.
"""

PLAIN = {
    "I": (
        "#I + #I",
        "#I - 2 * #N",
        "IF #B THEN #I ELSE #I",
        "CASE #B -> #I [] OTHER -> #I",
        "Cardinality(#S)",
        "Len(#Q)",
        "Len(#T)",
        "#N",
    ),
    "N": ("#I % 5", "#I % 3"),
    "B": (
        "#I < #I",
        "#N = #N",
        "#N # #N",
        r"#B /\ #B",
        r"#B \/ #B",
        "#B => #B",
        r"#N \in #S",
        r"\E e@ \in #S : e@ > #N",
        "#T = #T",
    ),
    "S": ("{#N, #N}", "1..#N", r"#S \ {#N}", r"{e@ \in 0..4 : e@ # #N}"),
    "Q": ("<<#N, #N>>", "Append(#Q, #N)", r"[e@ \in 1..#N |-> (e@ * #N) % 4]"),
    "T": (r'"n" \o ToString(#N)', 'IF #B THEN "n1" ELSE "nan"'),
}
GUARDED = {
    "I": ("IF Off THEN #X ELSE #I", "IF #N < 5 THEN #I ELSE #X"),
    "B": ("Off => #X > #N", r"#N > 4 /\ #X = #I"),
}
LIBRARY = {
    "I": (
        *("#I & #I", "#I | #I", "#I ^^ #I", "Not(#I)", "shiftR(#I, #N) % 97", "choose(#N + 4, #N)"),
        *("FoldSet(#O, #N, #L)", "SumSet(#S)", "Quantify(#L, #C)", r"Max(#S \cup {#N})", r"Min(#S \cup {#N})"),
        *("FoldLeft(#O, #N, #Q)", "FoldRight(#O, #Q, #N)", "FoldSeq(#O, #N, #Q)", "FoldFunction(#O, #N, #F)"),
        *("FoldLeftDomain(#O, #N, #Q)", "FoldRightDomain(#O, #Q, #N)", "FoldBag(#O, #N, BagAdd(ToBag(#Q), #N))"),
        *("SelectInSeq(#Q, #C)", "SelectLastInSeq(#Q, #C)", r"SelectInSubSeq(#Q \o <<1, 2, 3, 4>>, 2, #N, #C)"),
        *("Cardinality(#P)", "Cardinality(#W)", "Cardinality(kSubset(2, #L))") * 2,
        *("FoldLeft(#O, 0, #Q)", "FoldSet(#O, 0, #S)", "FoldSet(LAMBDA a@, b@ : (SumSet(a@) + 3 * b@) % 97, 0, #P)")
        * 2,
    ),
    "B": (
        *("Contains(#Q, #N)", "IsPrefix(#Q, #Q)", "IsPrefix(#T, #T)", "IsSuffix(#Q, #Q)", "IsInjective(#Q)"),
        *(r"#Q \in #W", r"#S \in #P", r"#Q \in Injection(1..#N, Nat)", r"#Q \in Surjection(1..#N, #S)"),
        *("AreConnectedIn(#N, #N, #G)", "IsStronglyConnected(#G)", "Undirected!AreConnectedIn(#N, #N, #U)"),
    ),
    "S": (
        "ToSet(#Q)",
        "SymDiff(#S, #S)",
        "{e@ % 5 : e@ \\in UNION #P}",
        r"CHOOSE e@ \in kSubset(2, 0..4) : SumSet(e@) > #N",
    ),
    "L": ("#S", "#N..12", "1..25 + #N"),
    "Q": (
        *("SetToSeq(#S)", "SetToSortSeq(#S, >)", "Reverse(#Q)", "RemoveFirst(#Q, #N)", "RemoveFirstMatch(#Q, #C)"),
        *("Remove(#Q, #N)", "LongestCommonPrefix({#Q, #Q})", "FlattenSeq(<<#Q, <<#N>>>>)", "ReplaceAll(#Q, #N, #N)"),
        *("ReplaceFirstSubSeq(#Q, <<#N>>, #Q)", r"CHOOSE e@ \in SetToSeqs(#S) : e@ = <<>> \/ e@[1] >= Last(e@)"),
    ),
    "T": ("ReplaceAllSubSeqs(#T, #T, #T)", "ReplaceFirstSubSeq(#T, #T, #T)"),
    "F": (r"[e@ \in 0..#N |-> e@ * #N]", "AntiFunction(SetToSeq(#S))", "#Q"),
    "G": (
        r"[node |-> 0..3, edge |-> {<<e@, (e@ + #N) % 4>> : e@ \in 0..3} \cup {<<1, 2>>}]",
        r"[node |-> 0..9, edge |-> {<<e@, e@ + 1 + #N>> : e@ \in #S}]",
    ),
    "U": (r"[node |-> 0..9, edge |-> {{e@, e@ + #N} : e@ \in #S}]",),
    "P": (
        "kSubset(#N, #S)",
        "kSubset(2, #N..7)",
        "{{}} \\cup Undirected!ConnectedComponents(#U) \\cup {#S}",
        "SUBSET #S",
    ),
    "W": (
        *("SimplePath(#G)", "Undirected!SimplePath(#U)", "SetToSeqs(#S)", "Suffixes(#Q)", "Prefixes(#Q)"),
        *("AllSubSeqs(#Q)", "SeqOf(#S, 2)"),
    ),
}
LEAVES = {
    "I": ("1", "2", "-3", "Size"),
    "B": ("TRUE", "#N < 2", "#N # 1"),
    "S": ("{1, 3}", "0..#N"),
    "Q": ("<<>>", "<<2, #N, 1>>"),
    "T": ('"n"', '"nan"', '""'),
    "O": ("LAMBDA a@, b@ : (a@ + 3 * b@) % 97", "LAMBDA a@, b@ : (5 * a@ - b@) % 97"),
    "C": ("LAMBDA a@ : a@ > #N", "LAMBDA a@ : a@ % 2 = 0"),
    "X": (
        r"Cardinality({a@ \in 1..9000 : \A b@, c@ \in 1..9000 : a@ + b@ + c@ > 0})",
        r"CHOOSE a@ \in 1..2 : \A b@ \in [1..9 -> 1..9] : b@[a@] > 0",
    ),
}
