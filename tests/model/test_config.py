"""Tests the .cfg reader: it accepts what TLC's ModelConfig.java accepts, and its errors have source locations."""

from __future__ import annotations

from typing import Any

import pytest
from comitia.model import values
from comitia.model.config import Expression, ModelConfig, holds_config, read_config
from comitia.model.diagnostics import ConfigError, SpecError
from comitia.model.source import Source

from ..support import worded


def read(text: str) -> ModelConfig:
    return read_config(Source("M.cfg", text))


def value(text: str) -> Any:
    (assignment,) = read(f"CONSTANT C = {text}").assignments
    return assignment.value


def failure(text: str) -> SpecError:
    with pytest.raises(SpecError) as caught:
        read(text)
    return caught.value


def test_every_statement() -> None:
    config = read(
        """
        SPECIFICATION Spec
        CONSTANTS N = 3  Data <- MCData
        INVARIANTS TypeOK Safe
        PROPERTY Live
        CONSTRAINT Small
        ACTION_CONSTRAINT Calm
        SYMMETRY Perms
        VIEW vars
        ALIAS Alias
        POSTCONDITION Post
        POSTCONDITIONS Kept Counted
        _POSSIBLE Full Empty
        CHECK_DEADLOCK FALSE
        """
    )
    assert config.specification is not None and config.specification.name == "Spec"
    assert [(a.name, a.value, a.module) for a in config.assignments] == [("N", 3, None)]
    assert [(r.name, r.definition, r.module) for r in config.replacements] == [("Data", "MCData", None)]
    assert [n.name for n in config.invariants] == ["TypeOK", "Safe"]
    assert [n.name for n in config.properties] == ["Live"]
    assert [n.name for n in config.constraints] == ["Small"]
    assert [n.name for n in config.action_constraints] == ["Calm"]
    assert [n.name for n in config.postconditions] == ["Post", "Kept", "Counted"]
    assert [n.name for n in config.possible] == ["Full", "Empty"]
    singles = [config.symmetry, config.view, config.alias]
    assert [n and n.name for n in singles] == ["Perms", "vars", "Alias"]
    assert config.check_deadlock is False


@pytest.mark.parametrize(
    ("keyword", "attribute"),
    [
        ("INVARIANT", "invariants"),
        ("INVARIANTS", "invariants"),
        ("PROPERTY", "properties"),
        ("PROPERTIES", "properties"),
        ("CONSTRAINT", "constraints"),
        ("CONSTRAINTS", "constraints"),
        ("ACTION_CONSTRAINT", "action_constraints"),
        ("ACTION_CONSTRAINTS", "action_constraints"),
    ],
)
def test_lists_accumulate_over_statements(keyword: str, attribute: str) -> None:
    config = read(f"{keyword} A B\nINIT Init\n{keyword} C\n{keyword}\n")
    assert [name.name for name in getattr(config, attribute)] == ["A", "B", "C"]


def test_an_empty_file_sets_nothing() -> None:
    config = read("")
    assert config == ModelConfig(end=config.end)
    assert config.check_deadlock is None


def test_comments_nest_and_end_with_their_line() -> None:
    config = read("INIT I \\* NEXT M\n(* NEXT (* inner *) X *) NEXT N \\* at the end")
    assert config.next is not None and config.next.name == "N"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("0", 0),
        ("42", 42),
        ("-1", -1),
        ("- 1", -1),
        ("TRUE", values.TRUE),
        ("FALSE", values.FALSE),
        ('"a b"', "a b"),
        (r'"a\"\\\n"', r"a\"\\\n"),
        ("a1", values.model_value("a1")),
        ("1a", values.model_value("1a")),
        ("A_x", values.model_value("A_x")),
        ("{}", frozenset()),
        ("{1, 2}", frozenset({1, 2})),
        ("{1, TRUE}", frozenset({1, values.TRUE})),
        ("{{a}, {}}", frozenset({frozenset({values.model_value("a")}), frozenset()})),
        ("-1..2", frozenset({-1, 0, 1, 2})),
        ("2..1", frozenset()),
        ('<<1, "x">>', values.sequence([1, "x"])),
        ("<<>>", values.sequence([])),
        ("{<<a, b>>}", frozenset({values.sequence([values.model_value("a"), values.model_value("b")])})),
    ],
)
def test_values(text: str, expected: object) -> None:
    assert value(text) == expected


@pytest.mark.parametrize("text", ["1", "{a, {1}}", '"s"', "TRUE", "NEW", "{STATE, OTHER}"])
def test_values_that_tlc_accepts_are_plain(text: str) -> None:
    (assignment,) = read(f"CONSTANT C = {text} INIT I").assignments
    assert assignment.is_plain and not isinstance(assignment.value, Expression)


@pytest.mark.parametrize("text", ["-1", "1..2", "<<a>>", "{-1}"])
def test_values_that_tlc_rejects_are_not_plain(text: str) -> None:
    (assignment,) = read(f"CONSTANT C = {text} INIT I").assignments
    assert not assignment.is_plain and not isinstance(assignment.value, Expression)


@pytest.mark.parametrize(
    ("text", "shape"),
    [
        ("1 + 2", "Apply"),
        ("-N", "Apply"),
        ("1..N", "Apply"),
        ("x = 3", "Apply"),
        ("[i \\in 1..2 |-> i]", "FunctionConstructor"),
        ("[a |-> 1, b |-> 2]", "Record"),
        ("[S -> T]", "FunctionSet"),
        ("(1)", "Number"),
        ("IF a THEN b ELSE c", "If"),
        ("LET a == 1 b == 2 IN a + b", "Let"),
        ("CHOOSE x \\in S : TRUE", "Choose"),
        ("CASE a -> 1 [] OTHER -> 2", "Case"),
        ("SUBSET {a}", "Apply"),
        ("{x \\in S : x = 3}", "SetFilter"),
        ("{a} \\cup {b}", "Apply"),
        ("f(1)", "Apply"),
        ("f[1]", "FunctionApplication"),
        ("I!x", "Name"),
        ("/\\ TRUE\n  /\\ FALSE", "Junction"),
    ],
)
@pytest.mark.parametrize("after", ["", " INIT I", " D = 3", " D <- E", " + <- Plus", " I!E <- F", "\n\\* end"])
def test_expressions(text: str, shape: str, after: str) -> None:
    config = read(f"CONSTANT C = {text}{after}")
    value = config.assignments[0].value
    assert isinstance(value, Expression) and type(value.tree).__name__ == shape
    assert value.span.text == text if "\n" not in text else value.span.end_line == 2
    assert len(config.assignments) + len(config.replacements) == 1 + ("=" in after or "<-" in after)


def test_an_expression_keeps_its_span() -> None:
    (assignment,) = read("INIT I CONSTANT\n  C =\n   1 + {2} \\* comment\n").assignments
    assert assignment.value_span is not None and assignment.value_span.text == "1 + {2}"
    assert isinstance(assignment.value, Expression)
    span = assignment.value.tree.span
    assert (span.line, span.column, span.end_column) == (3, 4, 10)
    assert span.source.line(3) == "   1 + {2} \\* comment"


def test_model_values_come_from_literals_and_not_expressions() -> None:
    config = read('CONSTANTS S = {a} T = <<b, "c">> U = [d |-> e] V = {"f"} \\cup g')
    assert config.model_values == ["a", "b"]
    assert config.identifiers == ["a", "b"]
    assert config.expression_names == ["b", "d", "e", "g"]
    assert config.expression_strings == ["c", "f"]


def test_one_and_true_are_distinct() -> None:
    assert len(value("{1, TRUE}")) == 2


def test_model_values_are_typed_by_their_prefix() -> None:
    assert value("A_x").type == "A"
    assert value("ab_x").type is None


def test_replacements() -> None:
    config = read("CONSTANTS A <- B  Nat <- [Integers] MyNat  I!Op <- J!Op  Ballot <-[Voting] MCBallot")
    assert [(r.name, r.definition, r.module) for r in config.replacements] == [
        ("A", "B", None),
        ("Nat", "MyNat", "Integers"),
        ("I!Op", "J!Op", None),
        ("Ballot", "MCBallot", "Voting"),
    ]


def test_operator_symbols_are_canonicalised() -> None:
    config = read(r"CONSTANTS \oplus <- Plus  =< <- Less")
    assert [r.name for r in config.replacements] == ["(+)", r"\leq"]


def test_assignment_in_a_module() -> None:
    (assignment,) = read("CONSTANT NoHash = [Nano] NoHashVal").assignments
    assert (assignment.name, assignment.module) == ("NoHash", "Nano")
    assert assignment.value == values.model_value("NoHashVal")


def test_a_name_may_resemble_a_keyword() -> None:
    assert [a.name for a in read("CONSTANT Constant = 1 INITIAL = 2").assignments] == ["Constant", "INITIAL"]


def test_repeated_assignments_keep_their_order() -> None:
    assert [a.value for a in read("CONSTANT N = 1\nCONSTANT N = 2").assignments] == [1, 2]


def test_identifiers_in_order_of_first_appearance() -> None:
    config = read('CONSTANTS S = {c, a} D <- Def T = {"b", a, "z"}')
    assert config.identifiers == ["c", "a", "b", "z"]


def test_spans() -> None:
    config = read("INIT\n  Init\nCONSTANT\n  Quorum = {q1,\n    q2}\n  A <- B")
    assert config.init is not None
    assert (config.init.span.line, config.init.span.column, config.init.span.end_column) == (2, 3, 6)
    span = config.assignments[0].span
    assert (span.line, span.column, span.end_line, span.end_column) == (4, 3, 5, 7)
    span = config.replacements[0].span
    assert (span.line, span.column, span.end_line, span.end_column) == (6, 3, 6, 8)


@pytest.mark.parametrize(
    ("text", "place", "message"),
    [
        ("INIT", (1, 1), "INIT is not followed by a name"),
        ("INIT NEXT Next", (1, 1), "INIT is not followed by a name"),
        ("INIT A INIT B", (1, 8), "INIT is given more than once"),
        ("CHECK_DEADLOCK TRUE\nCHECK_DEADLOCK TRUE", (2, 1), "CHECK_DEADLOCK is given more than once"),
        ("CHECK_DEADLOCK yes", (1, 16), "CHECK_DEADLOCK takes a boolean"),
        ("INIT Init Next", (1, 11), "`Next` does not begin a statement"),
        ("INVARIANT A, B", (1, 12), "`,` is not a name"),
        ("CONSTANT N", (1, 10), "`N` is given neither a value nor a definition"),
        ("CONSTANT N 3", (1, 12), "`N` is given neither a value nor a definition"),
        ("CONSTANT N =", (1, 10), "`N =` is given no value"),
        ("CONSTANT N = INIT Init", (1, 10), "`N =` is given no value"),
        ("CONSTANT N <- 3", (1, 15), "`3` is not a name"),
        ("CONSTANT N <-", (1, 10), "`N <-` names no definition"),
        ("CONSTANT N <- [M N", (1, 18), "`[M` is not closed"),
        ("CONSTANT N = {1, 2", (1, 19), "the value of `N` ends too early"),
        ("CONSTANT N = {1, 2 INIT I", (1, 19), "the value of `N` ends too early"),
        ("CONSTANT N = {1 2}", (1, 17), "unexpected `2`"),
        ("CONSTANT N = 1 +", (1, 17), "the value of `N` ends too early"),
        ("CONSTANT N = 1, M = 2", (1, 15), "a value ends before this `,`"),
        ('CONSTANT N = "a\\b"', (1, 16), "this backslash does not start a valid escape"),
        ("CONSTANT F() = 1", (1, 11), "`F()` has no arguments"),
        ("CONSTANT F(1) <- G", (1, 15), "`F` is given neither a value nor a definition"),
        ('CONSTANT N = "abc', (1, 14), "this string is not closed on its line"),
        ("INIT Init (* (* *)", (1, 11), "this comment is never closed"),
        ("CONSTANT N = ;", (1, 14), "the character `;` has no meaning here"),
    ],
)
def test_errors_are_located(text: str, place: tuple[int, int], message: str) -> None:
    error = failure(text)
    assert isinstance(error, ConfigError) and error.exit_code == 151
    assert error.message == message
    assert error.span is not None and (error.span.line, error.span.column) == place


@pytest.mark.parametrize(
    ("text", "keyword"),
    [
        ("INVARAINT TypeOK", "INVARIANT"),
        ("Constants N = 1", "CONSTANTS"),
        ("INIT Init NXT Next", "NEXT"),
        ("CONSTANT N = 3 SPECIFCATION Spec", "SPECIFICATION"),
    ],
)
def test_a_misspelt_keyword_is_recognised(text: str, keyword: str) -> None:
    assert failure(text).hint == f"did you mean `{keyword}`?"


def test_an_operator_defined_as_a_table() -> None:
    first, second, third = read("CONSTANT F(1, {a}) = 2 F(2, b) = 2 * N\n M = 3").assignments
    a, b = values.model_value("a"), values.model_value("b")
    assert (first.name, first.arguments, first.value, first.is_plain) == ("F", (1, frozenset({a})), 2, True)
    assert (second.arguments, second.is_plain) == ((2, b), False)
    assert (third.name, third.arguments, third.value) == ("M", (), 3)


@pytest.mark.parametrize("keyword", ["_PERIODIC", "_RL_REWARD"])
def test_unsupported_statements_are_ignored_with_a_warning(keyword: str) -> None:
    config = read(f"INIT Init {keyword} P NEXT Next")
    assert config.next is not None and config.next.name == "Next"
    (warning,) = worded(config.warnings)
    assert warning.startswith(f"M.cfg:1:11: {keyword} P is ignored")


@pytest.mark.parametrize("text", ['"a\\\\b"', '{"a\\\\b"}', '<<"a\\\\b">>'])
def test_a_backslash_is_an_ordinary_character(text: str) -> None:
    (warning,) = worded(read(f"CONSTANT C = {text}").warnings)
    assert warning.endswith("this string has 4 characters")
    assert not worded(read('CONSTANT C = [a |-> "a\\\\b"]').warnings), "an expression is read as in a module"


WITH_MODULES = """---- MODULE M ----
VARIABLE x
====

----- CONFIG Other -----
INIT Never
====
---- CONFIG M ----
INIT Init \\* here
NEXT Next
=====
INIT Beyond
"""


def test_a_configuration_embedded_in_a_module_file() -> None:
    source = Source("specs/M.tla", WITH_MODULES)
    config = read_config(source)
    assert [(name.name, name.span.line) for name in config.names()] == [("Init", 9), ("Next", 10)]
    assert config.source.line(1).strip() == ""
    assert holds_config(source) and not holds_config(Source("N.tla", WITH_MODULES))
    with pytest.raises(ConfigError) as caught:
        read_config(Source("N.tla", WITH_MODULES))
    assert caught.value.expected == "a line `---- CONFIG N ----`"
    assert caught.value.hint == "it has a configuration named M, Other"
