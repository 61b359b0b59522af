"""The models of the test of paths. Between them, they reach each decision that `decisions.toml` assigns to a path."""

from dataclasses import dataclass

PADDING = "\n".join(rf"  /\ slot[1].at # {1000 + number}" for number in range(250))
RING = rf"""---- MODULE Main ----
EXTENDS Naturals, Sequences
VARIABLE slot
P == 1..3
Init == slot = [p \in P |-> [at |-> IF p = 2 THEN 1 ELSE 0, log |-> <<>>]]
Step(p) ==
  LET old == slot[p]
      new == old.at + 2
  IN slot' = [slot EXCEPT ![p] = [at |-> new, log |-> Append(old.log, new)]]
Next == \E p \in P : Step(p)
Spec == Init /\ [][Next]_slot /\ \A p \in P : WF_slot(Step(p))
Safe == slot[2].at # 119
Bound == \A p \in P : slot[p].at <= 120
Padding ==
{PADDING}
====
"""
LOCKS = r"""---- MODULE Main ----
EXTENDS Naturals, FiniteSets, TLC
CONSTANT Client
VARIABLES holder, served
Primes == {n \in 2..40 : \A d \in 2..(n - 1) : n % d # 0}
ASSUME \A a, b \in 1..20 : a + b = b + a
Init == holder = {} /\ served = [c \in Client |-> 0] /\ \A n \in 1..500 : Cardinality(holder) < n
Take(c) == holder = {} /\ holder' = {c} /\ UNCHANGED served
Serve(c) ==
  /\ holder = {c}
  /\ \E n \in 1..200 : n \in Primes /\ n < 6 /\ served' = [served EXCEPT ![c] = (@ + n) % 7]
  /\ holder' = {}
Next == \E c \in Client : Take(c) \/ Serve(c)
Exclusive == Cardinality(holder) <= 1
Clients == Permutations(Client)
====
"""
RELAY = r"""---- MODULE Main ----
EXTENDS Naturals, Sequences, TLC
VARIABLES at, label
vars == <<at, label>>
Runner == 1..3
Init == at = [r \in Runner |-> 0] /\ label = ""
Run(r) == LET next == (at[r] + 1) % 5 IN at' = [at EXCEPT ![r] = next] /\ label' = "runner " \o ToString(r)
Next == \E r \in Runner : Run(r)
Spec == Init /\ [][Next]_vars /\ \A r \in 1..2 : WF_vars(Run(r))
Laps == \A r \in Runner : []<>(at[r] = 4)
====
"""
VOTE = r"""---- MODULE Main ----
EXTENDS Naturals, FiniteSets
CONSTANT Node
VARIABLE vote
Init == vote = [n \in Node |-> "none"]
Next == \E n \in Node, v \in {"x", "y"} : vote[n] = "none" /\ vote' = [vote EXCEPT ![n] = v]
Wins(v) == 2 * Cardinality({n \in Node : vote[n] = v}) >= Cardinality(Node)
OneWinner == ~(Wins("x") /\ Wins("y"))
====
"""
VOTE_SUITE = """module = "Main.tla"
[[model]]
name = "wide"
default = true
[[model.hunts]]
steps = 2_000
constants = { Node = "{a, b, c, d, e}" }
[[model.hunts]]
steps = 2_000
constants = { Node = "{a, b, c, d}" }
"""


@dataclass(frozen=True)
class Model:
    module: str
    config: str
    verdict: str
    suite: str | None = None

    def write(self, folder):
        """Write the files, and return the argument that names the model."""
        (folder / "Main.tla").write_text(self.module)
        (folder / "Main.cfg").write_text(self.config)
        if self.suite is None:
            return "Main.tla"
        (folder / "models.toml").write_text(self.suite)
        return "."


LONG = Model(RING, "SPECIFICATION Spec INVARIANTS Safe Padding CONSTRAINT Bound", "invariant")
"""It has a LET in a fair action. With an idle processor, release 0.8.0 passes it."""
MODELS = {
    "locks": Model(
        LOCKS, "INIT Init NEXT Next CONSTANT Client = {a, b, c} INVARIANT Exclusive SYMMETRY Clients", "pass"
    ),
    "relay": Model(RELAY, "SPECIFICATION Spec PROPERTY Laps", "property"),
    # Only the second hunt has an even number of nodes, and so a tie.
    "vote": Model(
        VOTE,
        "INIT Init NEXT Next CONSTANT Node = {a, b, c} INVARIANT OneWinner CHECK_DEADLOCK FALSE",
        "invariant",
        VOTE_SUITE,
    ),
}
