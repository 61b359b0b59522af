"""Operators that have no C++: the search asks the interpreter for their values (`foreign`)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from ....model.semantics.operators import Operator
from ....model.source import Span
from ....model.structs import Struct
from ...codegen.bindings import Context
from ...operators import Key
from ..optimise.effects import GET, LEVEL, Args, dependence_of, figure_of
from .cpp import Cpp

if TYPE_CHECKING:
    from .emitter import Emitter

GET_AND_SET: Final = ("TLCExt", "TLCGetAndSet")
OF_BEHAVIOUR: Final = frozenset({"action", "stats"})
"""Figures that are about the behaviour to the state at hand."""


class Site(Struct, eq=True):
    """A place where a value is asked for: the operator, whether it stands under a prime, where that is."""

    key: Key
    primed: bool
    span: Span | None


def foreign_value(emitter: Emitter, operator: Operator, args: Args, context: Context) -> Cpp:
    """The value of an operator that has no C++."""
    unit, key = emitter.unit, (operator.module, operator.name)
    figure = figure_of(key, args)
    if dependence_of(operator, args) > unit.dependence:
        # The search was thought to find this among its constants, and it has no value.
        unit.decline(f"`{operator.name}` in a definition that has no value", emitter.span)
    if figure == LEVEL:
        return Cpp("(level_now() + 1)" if context.primed else "level_now()", "int")
    if key == GET_AND_SET:
        return _got_and_set(emitter, args, context)
    assert not operator.operator_params, f"{operator} is handed an operator"
    texts = [emitter.value(arg, context).boxed for arg in args]
    return _asked(
        emitter, Site(key, context.primed, emitter.span), texts, is_of_behaviour=_is_of_behaviour(key, figure)
    )


def _is_of_behaviour(key: Key, figure: str | None) -> bool:
    if key == GET:
        return figure is None or figure in OF_BEHAVIOUR
    return key == ("TLCExt", "Trace")


def _asked(emitter: Emitter, site: Site, texts: Sequence[str], *, is_of_behaviour: bool = False) -> Cpp:
    function = "host_callback_with_trace" if is_of_behaviour else "host_callback"
    return emitter.in_order(Cpp(f"{function}({', '.join([str(emitter.unit.foreign_site(site)), *texts])})"))


def _got_and_set(emitter: Emitter, args: Args, context: Context) -> Cpp:
    """`TLCGetAndSet(key, Op, value, default)`, by the two that it is made of: an operator cannot be handed over."""

    def site(module: str, name: str) -> Site:
        return Site((module, name), context.primed, emitter.span)

    key = emitter.keep(emitter.value(args[0], context)).boxed
    op = emitter.callable(emitter.argument(args[1], context), 2, primed=context.primed)
    value = emitter.keep(emitter.value(args[2], context)).boxed
    default = emitter.keep(emitter.value(args[3], context)).boxed
    old = _asked(emitter, site("TLCExt", "TLCGetOrDefault"), [key, default])
    new = emitter.keep(Cpp(f"call({op}, {old.text}, {value})"))
    _asked(emitter, site("TLC", "TLCSet"), [key, new.text])
    return old
