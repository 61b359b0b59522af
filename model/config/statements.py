"""What a configuration may say: its keywords, and the object that holds what one file says."""

from __future__ import annotations

from collections.abc import Iterator

from ..source import Source, Span
from ..structs import Struct, field
from ..syntax import tree


class ConfigName(Struct, eq=True):
    """A name of the module that the configuration refers to."""

    name: str
    span: Span


class Expression(Struct, eq=True):
    """The value of a constant as an expression, to be read where the names of the module are known."""

    tree: tree.Expr
    span: Span


class Assignment(Struct, eq=True):
    """`name = value` (a TLA+ value of `model.values`, or an Expression), or `name = [module] value`.

    With `arguments`, which are values too, it is `name(arguments) = value`: one line of the table of an operator.
    """

    name: str
    value: object
    span: Span
    module: str | None = None
    value_span: Span | None = None
    is_plain: bool = True
    """Whether TLC reads the value and the arguments too."""
    arguments: tuple[object, ...] = ()


class Replacement(Struct, eq=True):
    """`name <- definition`, or, with `module`, `name <- [module] definition`."""

    name: str
    definition: str
    span: Span
    module: str | None = None
    definition_span: Span | None = None


class ModelConfig(Struct, eq=True, frozen=False):
    """What a configuration file says, in its own order; nothing is resolved against a module yet."""

    assignments: list[Assignment] = field(default_factory=list)
    replacements: list[Replacement] = field(default_factory=list)
    init: ConfigName | None = None
    next: ConfigName | None = None
    specification: ConfigName | None = None
    invariants: list[ConfigName] = field(default_factory=list)
    properties: list[ConfigName] = field(default_factory=list)
    possible: list[ConfigName] = field(default_factory=list)
    constraints: list[ConfigName] = field(default_factory=list)
    action_constraints: list[ConfigName] = field(default_factory=list)
    postconditions: list[ConfigName] = field(default_factory=list)
    checks: list[Span] = field(default_factory=list)
    """The statements that name what is to be checked."""
    symmetry: ConfigName | None = None
    view: ConfigName | None = None
    alias: ConfigName | None = None
    check_deadlock: bool | None = None
    """None where the file says nothing."""
    end: Span | None = None
    """The end of the file, which is where something is missing."""
    identifiers: list[str] = field(default_factory=list)
    """Every model value, and every string of a plain value, in order of first appearance (TLC's order of these)."""
    model_values: list[str] = field(default_factory=list)
    """Those of them that are model values: an expression may name them."""
    expression_names: list[str] = field(default_factory=list)
    """The names in values that TLC does not read. In the order of strings and model values they stand where they would
    if a module that extends the root held these values: right before the names of the root."""
    expression_strings: list[str] = field(default_factory=list)
    """The strings in such values, which stand after those of all modules."""
    warnings: list[str] = field(default_factory=list)

    @property
    def source(self) -> Source:
        """The text that was read; of a file of modules the configuration in it, all else blanked out."""
        assert self.end is not None, "a configuration that was read has an end"
        return self.end.source

    def names(self) -> Iterator[ConfigName]:
        """The definitions that the statements other than CONSTANT name."""
        for attribute in dict.fromkeys(SINGLE_STATEMENTS.values()):
            name: ConfigName | None = getattr(self, attribute)
            if name is not None:
                yield name
        for attribute in dict.fromkeys(LIST_STATEMENTS.values()):
            yield from getattr(self, attribute)


SINGLE_STATEMENTS = {
    "INIT": "init",
    "NEXT": "next",
    "SPECIFICATION": "specification",
    "VIEW": "view",
    "SYMMETRY": "symmetry",
    "ALIAS": "alias",
}
"""Keyword → the field of ModelConfig that it sets, at most once."""

LIST_STATEMENTS = {
    "INVARIANT": "invariants",
    "INVARIANTS": "invariants",
    "PROPERTY": "properties",
    "PROPERTIES": "properties",
    "_POSSIBLE": "possible",
    "CONSTRAINT": "constraints",
    "CONSTRAINTS": "constraints",
    "ACTION_CONSTRAINT": "action_constraints",
    "ACTION_CONSTRAINTS": "action_constraints",
    "POSTCONDITION": "postconditions",
    "POSTCONDITIONS": "postconditions",
}
"""Keyword → the list of ModelConfig that it adds to, any number of times."""

CHECKS = ("invariants", "properties", "possible", "postconditions")
"""The lists of ModelConfig that name what is to be checked."""

IGNORED_STATEMENTS = {
    "_PERIODIC": "Comitia does not evaluate what TLC evaluates with each report of progress",
    "_RL_REWARD": "Comitia has no simulation that is guided by a reward",
}
"""Keyword of a statement with one name → why it is left out."""

CONSTANT_STATEMENTS = ("CONSTANT", "CONSTANTS")
KEYWORDS = (*CONSTANT_STATEMENTS, *SINGLE_STATEMENTS, *LIST_STATEMENTS, "CHECK_DEADLOCK", *IGNORED_STATEMENTS)
