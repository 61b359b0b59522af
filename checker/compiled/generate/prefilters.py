"""Writes the code that removes elements from a loop's domain before the loop starts (prefilters).

`optimise/prefilters.py` chooses the prefilters.
"""

from __future__ import annotations

from functools import partial

from ....model.semantics import ir
from ...codegen.context import Context
from ...codegen.coverage import Point
from ...codegen.tree import Const, Expr, Name, call, prim
from ..optimise.expression_layouts import layout_of
from ..optimise.layouts import Enumeration, Layout
from ..optimise.prefilter_plans import BitSetPrefilter, BitTest, FieldPrefilter, SubsetCondition, SubsetPruning
from .bits import bit_set_constant, bit_set_type
from .cpp import NULLPTR, Bits, method
from .emitter import HITS, Emitter
from .enumerations import table_entry
from .membership import superset
from .packed import encoded


def _coverage_point(emitter: Emitter, conjunct: ir.Expr, action: str | None) -> Point | None:
    coverage = emitter.unit.coverage
    return None if coverage is None else coverage.conjunct(conjunct, action)


def filtered_bits(emitter: Emitter, prefilter: BitSetPrefilter, domain: Bits, context: Context) -> Bits:
    """Intersect a loop's bit set with the elements that pass each test of a prefilter.

    Also record coverage for the conjuncts that these tests replace.
    """
    element, before = domain
    for test in prefilter.tests:
        passing = _passing(emitter, element, test, context)
        after = emitter.writer.let(emitter.name("s", bit_set_type(element)), prim("{} & {}", before, passing))
        point = _coverage_point(emitter, test.conjunct, prefilter.action)
        if point is not None:
            for never, holds in ((prim("{} == {}", before, after), False), (call("is_empty", after), True)):
                with emitter.writer.if_(prim("!({})", never)):
                    emitter.record(point, holds=holds)
        before = after
    return Bits(element, before)


def _passing(emitter: Emitter, element: Layout, test: BitTest, context: Context) -> Expr:
    """Emit the bit set of the elements that pass a test."""
    bit_sets = [bit_set_constant(element, bits) for bits in test.bit_sets]
    if test.key is None:
        return bit_sets[0]
    layout, key = layout_of(emitter, test.key, context), emitter.value(test.key, context)
    if isinstance(layout, Enumeration):
        index = encoded(layout, key)
    else:
        assert key.kind == "int"
        index = call("place_between", key.expr, test.low, len(bit_sets))
    return table_entry(emitter, bit_set_type(element), bit_sets, index)


def filtered_by_field(emitter: Emitter, prefilter: FieldPrefilter, elements: Expr, context: Context) -> Expr:
    """Emit the elements of a set of records that remain after a test of one field, such as `m.type = "1b"`."""
    name = emitter.name("sieve", "FieldPrefilter")
    key, wanted = (emitter.value(one, context).boxed for one in (prefilter.key, prefilter.wanted))
    point = _coverage_point(emitter, prefilter.conjunct, prefilter.action)
    on_skip = Const(None, "NO_HIT") if point is None else Const(2 * emitter.unit.place_of(point) + 1)
    emitter.writer.let(name)
    return method(name, "filter", elements, key, wanted, on_skip)


def pruned_subsets(emitter: Emitter, pruning: SubsetPruning, context: Context) -> Expr:
    """Declare a C++ generator of the subsets that satisfy the conditions of `pruning`, and return its address."""
    base = emitter.keep(emitter.value(pruning.base, context), "s")
    identifier, cache = emitter.unit.fresh("subsets"), NULLPTR
    if emitter.unit.constant(pruning.base) is not None:
        cache = prim("&{}", emitter.unit.entry("known_subsets"))
    subsets = emitter.writer.construct(Name(identifier, "Subsets"), base.boxed, cache)
    steps = [partial(_restrict, emitter, subsets, one, pruning.action, context) for one in pruning.conditions]
    emitter.writer.do(prim("(void)({})", emitter.chain(steps, is_and=True)))
    return prim("&{}", subsets)


def _restrict(
    emitter: Emitter, subsets: Name, condition: SubsetCondition, action: str | None, context: Context
) -> Expr:
    """Emit the call that restricts the subsets by one condition. The call returns false if no subset is left."""
    arguments: list[Expr] = []
    if condition.method == "within" and condition.operand is not None:
        arguments.append(superset(emitter, condition.operand, context))
    elif condition.operand is not None:
        arguments.append(emitter.value(condition.operand, context).boxed)
    point = _coverage_point(emitter, condition.conjunct, action)
    if point is not None:
        arguments.append(prim("{} + {}", HITS, 2 * emitter.unit.place_of(point)))
    return method(subsets, condition.method, *arguments)
