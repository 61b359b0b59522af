"""Names and strings for generated specs, including those that the generated Python and C++ use themselves."""

from __future__ import annotations

from random import Random

PLAIN = "a b c d e i j k m n p q r s t u v w x y z"
KEYWORDS = (
    "lambda def class pass None True False self del from import is not or and yield in if else for while return "
    "int auto new this void const static switch default template namespace main char bool operator NULL errno"
)
RUNTIME = (
    "i_1 i_2 i_4 node_1 node_2 x_1 t_1 t1 v0 v1 s0 k_3 value Value state following emit out args result len set "
    "tuple range frozenset min max any all apply values rt std size _x __init__ 1st"
)
IDENTIFIERS = tuple(f"{PLAIN} {PLAIN} {KEYWORDS} {RUNTIME}".split())
DEFINITIONS = ("Op", "Each", "Step", "Get", "Holds", "Send", "F", "G")
TEXTS = ("", "x y", "a'b", 'q\\"r', "\\\\n", "%s", "{0}", "??/", "*/", "#", "1", "2")
INFIX = ("++", "**", "\\oslash", "\\prec", "&", "|", "##", "\\sqcup", "\\star", "//")
POSTFIX = ("^+", "^*", "^#")


class Names:
    """Hands out names for one spec. Module-level names are unique, but a local name may be reused in separate
    scopes.
    """

    def __init__(self, random: Random) -> None:
        self._random = random
        self._global: set[str] = set()
        self._local: list[str] = []

    def local(self, taken: set[str]) -> str:
        """Draw a name for a bound variable, parameter or LET definition."""
        is_reused = self._local and self._random.random() < 0.3
        name = self._unique(self._random.choice(self._local if is_reused else IDENTIFIERS), taken)
        self._local.append(name)
        return name

    def declared(self, pool: tuple[str, ...] = IDENTIFIERS) -> str:
        """Draw an unused name for a module-level declaration or definition."""
        name = self._unique(self._random.choice(pool), set(self._local))
        self._global.add(name)
        return name

    def defined(self) -> str:
        """Draw a name for an operator."""
        return self.declared(DEFINITIONS if self._random.random() < 0.7 else IDENTIFIERS)

    def sign(self, pool: tuple[str, ...]) -> str | None:
        """Draw an operator symbol from `pool`. Return None if the spec already uses the symbol that was drawn."""
        sign = self._random.choice(pool)
        if sign in self._global:
            return None
        self._global.add(sign)
        return sign

    def string(self) -> str:
        """Draw a string literal. Some, such as "i_4", imitate the names that generated code gives to bound
        variables.
        """
        form = self._random.random()
        if form < 0.4 and self._local:
            return f'"{self._random.choice(self._local[-4:])}_{self._random.randint(1, 12)}"'
        return f'"{self._random.choice(TEXTS if form > 0.85 else IDENTIFIERS)}"'

    def _unique(self, stem: str, taken: set[str]) -> str:
        name, number = stem, 0
        while name in taken or name in self._global:
            number += 1
            name = f"{stem}_{number}"
        return name
