"""With all caches and labels, the compiled engine reports exactly those predicates and properties that are FALSE."""

import pytest
from comitia.checker.control.interface import Options
from comitia.checker.runs.compiled import CompiledEngine
from comitia.checker.runs.interpreted import InterpretedEngine

from ..codegen.support import expectations
from ..interpreted.models import summarise
from .support import make_model

pytestmark = [pytest.mark.pinned, pytest.mark.usefixtures("compiler")]


def assert_verdicts(folder, body, config, table):
    """Check all formulas of a table at once. `config` ends with the keyword that names them."""
    verdicts = expectations(table)
    formulas = {f"F{number}": formula for number, formula in enumerate(verdicts)}
    definitions = "".join(f"\n{name} == {formula}" for name, formula in formulas.items())
    model = make_model(folder, body + definitions, f"{config} {' '.join(formulas)}")
    options = Options(keep_going=True, vacuity=False)
    found = CompiledEngine(1).check(model, options=options)
    assert found.error is None
    violated = {formulas[violation.violated] for violation in found.violations}
    assert violated == {formula for formula, verdict in verdicts.items() if verdict == "FALSE"}
    assert summarise(found) == summarise(InterpretedEngine().check(model, options=options))


# Each step changes one variable, so a cache that overlooks it returns the result of an earlier state or step.
GROWING = r"""VARIABLES wide, log, n, other
vars == <<wide, log, n, other>>
Init == wide = {0} /\ log = <<>> /\ n \in 0..1 /\ other = 0
Next == \/ \E e \in {1, 130} : wide' = wide \cup {e} /\ UNCHANGED <<log, n, other>>
        \/ Len(log) < 2 /\ log' = Append(log, n) /\ UNCHANGED <<wide, n, other>>
        \/ n' = 2 /\ UNCHANGED <<wide, log, other>>
        \/ other' = 1 /\ UNCHANGED <<wide, log, n>>
Shared == \A e \in wide : \A i \in DOMAIN log : e + log[i] # 132
Size == Len(log)
Large == {e \in wide : e > 1}
"""


def test_invariants(tmp_path):
    table = r"""
n \in 0..2 /\ other \in 0..1 ==> TRUE
n \in 0..1 ==> FALSE
n \in 0..2 /\ Shared ==> FALSE
Shared /\ other < 2 ==> FALSE
Shared \/ n = 2 ==> TRUE
\A i \in DOMAIN log : log[i] <= n ==> TRUE
\A i \in DOMAIN log : log[i] + other + n < 5 ==> FALSE
Large = {} \/ Size < 2 ==> FALSE
"""
    assert_verdicts(tmp_path, GROWING, "INVARIANTS", table)


def test_action_properties(tmp_path):
    table = r"""
[][n = 0]_n ==> FALSE
[][n = 0 \/ other = 1 \/ log # <<>> \/ wide # {0}]_n ==> FALSE
[][n' > n]_n ==> TRUE
[][n' > n]_<<n, other>> ==> FALSE
[][Len(log') > Len(log)]_log ==> TRUE
[][Len(log') = Len(log) \/ log'[Len(log')] < 2]_vars ==> FALSE
[][\E e \in 1..2 : Size' = Size + e]_Size ==> TRUE
[][\E e \in 0..0 : Size = e]_Size ==> FALSE
[][\E e \in 1..2 : Size' = Size + e /\ other = 0]_Size ==> FALSE
[][\E e \in 1..2 : Size' = e /\ Large = {}]_<<Size, Large>> ==> FALSE
[][\E e \in 0..2 : Size' = e /\ Large \subseteq Large']_<<Size, <<Large, n>>>> ==> TRUE
[][\A e \in Large' : n < 2]_Large ==> FALSE
"""
    assert_verdicts(tmp_path, GROWING, "PROPERTIES", table)


def test_temporal_properties(tmp_path):
    body = r"""VARIABLE x
Go(i, j) == x = i /\ x' = j
Next == Go(0, 1) \/ (\E i, j \in 1..3 : Go(i, j))
Spec == x = 0 /\ [][Next]_x /\ WF_x(Go(0, 1)) /\ SF_x(Go(1, 2))"""
    table = r"""
<>(x = 1) ==> TRUE
x = 1 ~> x # 1 ==> TRUE
x = 2 ~> x = 3 ==> FALSE
<>[](x # 1) ==> FALSE
[]<>(x = 1) => []<>(x = 2) ==> TRUE
[]<>(x = 1) => []<><<x' = 3>>_x ==> FALSE
WF_x(Go(2, 1)) /\ WF_x(Go(3, 1)) => []<>(x = 2) ==> TRUE
WF_x(Go(2, 1)) => []<>(x = 2) ==> FALSE
SF_x(Go(2, 3)) => []<>(x = 3) ==> TRUE
WF_x(Go(2, 3)) => []<>(x = 3) ==> FALSE
WF_x(x > 2 /\ Go(2, 3)) => []<>(x # 2) ==> FALSE
\A i \in 0..3 : []<>(x = i) => i > 0 ==> TRUE
\A i \in 0..3 : <>[](x = i) => i < 3 ==> FALSE
"""
    assert_verdicts(tmp_path, body, "SPECIFICATION Spec PROPERTIES", table)


def test_steps_from_different_states_to_the_same_one_are_each_checked(tmp_path):
    """The level is wide, because states share a batch only then."""
    body = "VARIABLE x\nInit == x \\in 1..512\nNext == x' = 1 \\/ x' = 1\nStays == [][x - x' # 511]_x"
    result = CompiledEngine(1).check(make_model(tmp_path, body, "PROPERTY Stays"))
    assert result.violated == "Stays"
