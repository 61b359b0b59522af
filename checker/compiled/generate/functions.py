"""Functions, records and tuples: making them, applying them, EXCEPT."""

from __future__ import annotations

import re
from collections.abc import Sequence

from ....model.semantics import ir
from ...codegen.bindings import Binding, Context
from ...codegen.tree import Const
from ...interpreted.generate.membership import may_be_infinite
from ..optimise.layouts import Array, Values
from .cpp import Cpp, atom
from .emitter import Emitter, emits_value
from .enumerations import value_at_listed
from .memo import MAX_SITE_WORDS, recalled_item
from .packed import application, field_of_value, known_value, layout_of, updated
from .sets import value_list

FIXED = re.compile(
    r"(?:given\(|L\[\d+\]\.values\[)?(?:[sC]\[\d+\]|(?!N\d)\w+_\d+)[])]?"
    r"|i64\(\d+\)|(?:string|model)_value\(\d+ /\*[^*]*\*/\)"
)
"""A constant, a word of the current state, or a name that is declared only once."""


@emits_value(ir.FunctionConstructor)
def function_constructor(emitter: Emitter, node: ir.FunctionConstructor, context: Context) -> Cpp:
    sets = [bound.set for bound in node.bounds for _ in (bound.locals if not bound.is_tuple else (0,))]
    names = [local for bound in node.bounds for local in bound.locals]
    if node.this is not None or any(may_be_infinite(emitter, item, context) for item in sets):
        return _lazy_function(emitter, node, sets, context)
    domain = _domain(emitter, sets, context)
    built, index, key = emitter.fresh("f"), emitter.fresh("i"), emitter.fresh("k")
    emitter.prepare_loop([node.body], context)
    emitter.writer.write(f"FunctionBuilder {built}({domain});")
    env: dict[object, Binding] = dict(context.env)
    with emitter.writer.block(f"for (u32 {index} = 0; {index} < {built}.size; {index}++)"):
        emitter.writer.write(f"V {key} = {built}.keys[{index}];")
        _bind_key(emitter, node, names, key, env)
        listed = _listed_keys(emitter, node, context)
        if listed is not None:
            env[names[0]] = atom(Cpp(f"u64({index})", listed, True))
        value = emitter.value(node.body, context.with_env(env)).btext
        emitter.writer.write(f"{built}.object->items()[{index}] = {value};")
    return Cpp(f"value_of({built}.object)")


def _listed_keys(emitter: Emitter, node: ir.FunctionConstructor, context: Context) -> Values | None:
    """The layout whose codes are the places of the arguments."""
    bound = node.bounds[0]
    if len(node.bounds) != 1 or bound.is_tuple or len(bound.locals) != 1:
        return None
    value = known_value(emitter, bound.set, context)
    return None if value is None else emitter.unit.layouts.listing(value)


def _domain(emitter: Emitter, sets: Sequence[ir.Expr], context: Context) -> str:
    """The text of the domain of a function of one or several arguments."""
    if len(sets) == 1:
        return emitter.value(sets[0], context).btext
    return f"product({value_list(emitter, sets, context)}, {len(sets)})"


def _bind_key(
    emitter: Emitter, node: ir.FunctionConstructor, names: Sequence[ir.Local], key: str, env: dict[object, Binding]
) -> None:
    """Bind the variables of a function constructor to (the components of) its argument."""
    if len(node.bounds) == 1 and node.bounds[0].is_tuple:
        emitter.unpack(names, Cpp(key), env)
    elif len(names) == 1:
        env[names[0]] = atom(Cpp(key, None, True))
    else:
        position = 0
        for bound in node.bounds:
            if bound.is_tuple:
                emitter.unpack(bound.locals, Cpp(f"object_of({key})->items()[{position}]"), env)
                position += 1
                continue
            for local in bound.locals:
                env[local] = atom(Cpp(f"object_of({key})->items()[{position}]", None, True))
                position += 1


def _lazy_function(emitter: Emitter, node: ir.FunctionConstructor, sets: Sequence[ir.Expr], context: Context) -> Cpp:
    domain = _domain(emitter, sets, context)
    name, this, key = emitter.fresh("f"), emitter.fresh("self"), emitter.fresh("k")
    names = [local for bound in node.bounds for local in bound.locals]
    env: dict[object, Binding] = dict(context.env)
    if node.this is not None:
        env[node.this] = atom(Cpp(this, None, True))
    emitter.prepare_closure([node.body], context)
    maker = "function_over" if node.this is None else "lazy_function"
    header = f"V {name} = {maker}({domain}, [=](V {this}, V {key}) -> V"
    with emitter.writer.function(header, is_closure=True, end="});"):
        emitter.writer.write(f"(void){this};")
        _bind_key(emitter, node, names, key, env)
        emitter.writer.write(f"return {emitter.value(node.body, context.with_env(env)).btext};")
    return Cpp(name, None, True)


@emits_value(ir.Record)
def record(emitter: Emitter, node: ir.Record, context: Context) -> Cpp:
    values = {name: emitter.keep(emitter.value(item, context)).btext for name, item in node.fields}
    domain, names = emitter.unit.record_domain(values)
    array = emitter.fresh("l")
    emitter.writer.write(f"V {array}[] = {{{', '.join(values[name] for name in names)}}};")
    return Cpp(f"make_record({domain}, {array})")


@emits_value(ir.Tuple)
def tuple_(emitter: Emitter, node: ir.Tuple, context: Context) -> Cpp:
    return Cpp(f"make_sequence({value_list(emitter, node.elements, context)}, {len(node.elements)})", "seq")


def sought(emitter: Emitter, node: ir.Argument, context: Context) -> Cpp:
    """What is looked for in a set: a tuple as it was made before of the same elements, found by its address."""
    assert isinstance(node, ir.Node)
    if not isinstance(node, ir.Tuple) or not _is_recalled(emitter, node, context):
        return emitter.value(node, context)
    items, size = value_list(emitter, node.elements, context), len(node.elements)
    site, value = emitter.unit.site(), emitter.fresh("v")
    emitter.writer.write(f"V {value} = memo_lookup({site}, {items});")
    with emitter.writer.block(f"if (is_unset({value}))"):
        emitter.writer.write(f"{value} = memo_store({site}, {items}, make_sequence({items}, {size}));")
    return Cpp(value, "seq", True)


def _is_recalled(emitter: Emitter, node: ir.Tuple, context: Context) -> bool:
    if not 1 < len(node.elements) <= MAX_SITE_WORDS or emitter.unit.constant(node) is not None:
        return False
    return layout_of(emitter, node, context) is None


@emits_value(ir.FunctionApplication)
def function_application(emitter: Emitter, node: ir.FunctionApplication, context: Context) -> Cpp:
    known = known_value(emitter, node.function, context)
    if known is not None and isinstance(layout_of(emitter, node.arg, context), Values):
        argument = emitter.keep(emitter.value(node.arg, context))
        item = value_at_listed(emitter, known, argument)
        return Cpp(f"apply({emitter.value(node.function, context).btext}, {argument.btext})") if item is None else item
    function = emitter.value(node.function, context)
    if isinstance(function.kind, Array):
        field = application(emitter, function, node, context)
        if field is not None:
            return field
    if isinstance(function.kind, Values):
        key = known_value(emitter, node.arg, context)
        item = None if key is None else field_of_value(emitter, function, key)
        if item is not None:
            return item
    function = emitter.keep(function)
    argument = emitter.value(node.arg, context)
    return _applied(emitter, function, argument.text if argument.kind == "int" else argument.btext)


def _applied(emitter: Emitter, function: Cpp, argument: str) -> Cpp:
    """`function[argument]`. It is evaluated once on each path if both texts always mean the same."""
    text = f"apply({function.btext}, {argument})"
    if emitter.unit.counts_all or not (FIXED.fullmatch(function.btext) and FIXED.fullmatch(argument)):
        return Cpp(text)
    emitter.applications.add(Const(text))
    return emitter.shared(Const(text), lambda: Cpp(Const(text)))


@emits_value(ir.Except)
def except_(emitter: Emitter, node: ir.Except, context: Context) -> Cpp:
    return apply_updates(emitter, emitter.value(node.function, context), node.updates, 0, context)


def apply_updates(emitter: Emitter, value: Cpp, updates: Sequence[ir.Update], step: int, context: Context) -> Cpp:
    """`value` after each update in turn, whose paths are followed from `step` on.

    Neighbours with the same key, as in `![p].a = 1, ![p].b = 2`, copy the outer function only once.
    """
    while updates:
        first, count = updates[0], 1
        if step == len(first.path):
            value = emitter.value(first.value, context.bind({first.at: atom(value)}))
        elif isinstance(value.kind, Array) and (packed := updated(emitter, value, first, step, context)) is not None:
            value = packed
        else:
            while count < len(updates) and not emitter.unit.counts_all and _share_key(first, updates[count], step):
                count += 1
            value = _update_item(emitter, value, updates[:count], step, context)
        updates = updates[count:]
    return value


def _share_key(one: ir.Update, other: ir.Update, step: int) -> bool:
    """Whether both paths have the same key at `step`, and go on after it."""
    return step + 1 < min(len(one.path), len(other.path)) and _is_same_key(one.path[step], other.path[step])


def _is_same_key(one: ir.Expr, other: ir.Expr) -> bool:
    if isinstance(one, ir.LocalRef) and isinstance(other, ir.LocalRef):
        return one.local is other.local
    if isinstance(one, ir.Literal) and isinstance(other, ir.Literal):
        return type(one.value) is type(other.value) and one.value == other.value
    if isinstance(one, ir.FunctionApplication) and isinstance(other, ir.FunctionApplication):
        return _is_same_key(one.function, other.function) and _is_same_key(one.arg, other.arg)
    return False


def _update_item(emitter: Emitter, function: Cpp, updates: Sequence[ir.Update], step: int, context: Context) -> Cpp:
    """`function` after updates that share their key at `step`. Outside the domain nothing changes, as in TLC."""
    writer, coverage = emitter.writer, emitter.unit.coverage
    old = emitter.keep(function if function.type == "V" else Cpp(function.btext)).text
    key = emitter.keep(emitter.value(updates[0].path[step], context)).btext
    first = updates[0]
    is_last = step + 1 == len(first.path)
    is_known = is_last and not isinstance(first.value, ir.VariableRef) and emitter.is_safe(first.value, context)
    if is_known and function.kind != "seq":
        hit = emitter.unit.hit(None if coverage is None else coverage.missing(first))
        return emitter.keep(Cpp(f"updated({old}, {key}, {emitter.value(first.value, context).btext}, {hit})"))
    result = emitter.fresh("w")
    writer.write(f"V {result} = {old};")
    with writer.block(f"if ({'is_sequence_updated' if function.kind == 'seq' else 'is_updated'}({old}, {key}))"):
        item = emitter.keep(Cpp(f"apply({old}, {key})", None, is_last))

        def emit() -> str:
            return apply_updates(emitter, item, updates, step + 1, context).btext

        found = None if is_last or step else recalled_item(emitter, Const(item.text), updates, step + 1, context, emit)
        writer.write(f"{result} = updated({old}, {key}, {found or emit()});")
    if coverage is not None:
        with writer.block("else"):
            for update in updates:
                emitter.record(coverage.missing(update), holds=True)
    return Cpp(result, None, True)
