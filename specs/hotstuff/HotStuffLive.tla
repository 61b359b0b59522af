---------------------------- MODULE HotStuffLive ----------------------------
(*****************************************************************************)
(* Liveness of basic HotStuff's locking rules: once the network is           *)
(* synchronous, the first correct leader gets its value decided, whatever    *)
(* locks exist and whatever the faulty replicas do. The third phase exists   *)
(* for this purpose.                                                         *)
(*                                                                           *)
(* A step is a whole view, as in BasicHotStuffViews. An unknown number of    *)
(* initial views are stormy: messages may be late. Later views are calm: all *)
(* correct replicas stay in the same view long enough to receive a correct   *)
(* leader's messages. HotStuffSync checks chained HotStuff without that      *)
(* assumption.                                                               *)
(*                                                                           *)
(* Views are unbounded. Only the order of past views matters, so the views   *)
(* that the state mentions are renumbered after each step.                   *)
(*****************************************************************************)
EXTENDS HotStuffReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Value,       \* The set of values that may be decided.
  Nil,         \* The absence of a value.
  MaxStormy,   \* The maximum number of stormy views.
  WaitsForAll  \* TRUE iff the leader of a calm view waits for all correct
               \*   replicas, not just a quorum, before it proposes.

(*****************************************************************************)
(* The guard that a model may drop: see HotStuffReplicas.                    *)
(*****************************************************************************)
LiveGuards ==
  { "ThirdPhase" }  \* A value is locked only when a quorum knows that it is
                    \*   prepared. Without this phase, each replica that knows
                    \*   it is locked.

ASSUME LiveAssumption == DroppedGuards \subseteq LiveGuards

VARIABLES
  turn,      \* Leader(turn) is the leader of the next view.
  stormy,    \* The number of stormy views left.
  prepared,  \* prepared[x] is the last view in which a quorum prepared x, or 0.
  high,      \* high[i] is the last <<v, x>> that i knows to be prepared,
  locked,    \*   and locked[i] the one that it is locked on.
  decided    \* TRUE iff a value is decided.

vars == <<turn, stormy, prepared, high, locked, decided>>

None == <<0, Nil>>

Init ==
  /\ turn = 0
  /\ stormy \in 0..MaxStormy
  /\ prepared = [x \in Value |-> 0]
  /\ high = [i \in Correct |-> None]
  /\ locked = [i \in Correct |-> None]
  /\ decided = FALSE
-----------------------------------------------------------------------------
IsCalm == stormy = 0

IsQuorum(S) == Cardinality(S \cup Byzantine) >= Quorum

(*****************************************************************************)
(* The possible proposals. <<v, x>> is the value x with its prepare          *)
(* certificate of view v, or with none if v = 0. A faulty leader proposes    *)
(* any value, with that value's latest certificate. A correct leader         *)
(* collects the highest certificates of a quorum, which may include faulty   *)
(* replicas, and proposes the latest.                                        *)
(*****************************************************************************)
Proofs == {<<prepared[x], x>> : x \in Value}

Heard == IF IsCalm /\ WaitsForAll THEN {Correct}
                                  ELSE {S \in SUBSET Correct : IsQuorum(S)}

Last(known) ==
  LET last == CHOOSE b \in known : \A c \in known : c[1] <= b[1]
  IN  IF last[1] = 0 THEN {<<0, x>> : x \in Value} ELSE {last}

Proposals ==
  IF Leader(turn) \in Byzantine
    THEN Proofs
    ELSE UNION {Last({high[i] : i \in S} \cup {said}) :
                  S \in Heard, said \in Proofs \cup {None}}

Voters(b) ==
  {i \in Correct : locked[i][2] \in {b[2], Nil} \/ b[1] > locked[i][1]}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Renumber the views from 1, preserving their order.                        *)
(*****************************************************************************)
Remember(lasts, highs, locks) ==
  LET used    == {lasts[x] : x \in Value} \cup {highs[i][1] : i \in Correct}
                   \cup {locks[i][1] : i \in Correct}
      name(v) == Cardinality({w \in used : 0 < w /\ w <= v})
  IN  /\ prepared' = [x \in Value |-> name(lasts[x])]
      /\ high' = [i \in Correct |-> <<name(highs[i][1]), highs[i][2]>>]
      /\ locked' = [i \in Correct |-> <<name(locks[i][1]), locks[i][2]>>]

ThisView ==
  1 + CHOOSE v \in {prepared[x] : x \in Value} : \A y \in Value : prepared[y] <= v

(*****************************************************************************)
(* A quorum prepares x. The replicas in `learners' receive the prepare       *)
(* certificate, and those in `lockers' lock on x.                            *)
(*****************************************************************************)
Prepare(x, learners, lockers) ==
  Remember([prepared EXCEPT ![x] = ThisView],
           [i \in Correct |-> IF i \in learners THEN <<ThisView, x>> ELSE high[i]],
           [i \in Correct |-> IF i \in lockers THEN <<ThisView, x>> ELSE locked[i]])

Lockers(learners) ==
  CASE Dropped("ThirdPhase") -> {learners}
    [] IsQuorum(learners)    -> SUBSET Correct
    [] OTHER                 -> {{}}

(*****************************************************************************)
(* A view that is stormy or has a faulty leader. Any message may be late,    *)
(* and no replica need learn of a decision.                                  *)
(*****************************************************************************)
BadView(b) ==
  /\ UNCHANGED decided
  /\ \/ UNCHANGED <<prepared, high, locked>>
     \/ /\ IsQuorum(Voters(b))
        /\ \E learners \in SUBSET Correct : \E lockers \in Lockers(learners) :
              Prepare(b[2], learners, lockers)

(*****************************************************************************)
(* A calm view with a correct leader. Its proposal is decided if all correct *)
(* replicas vote for it. Otherwise the outcome depends on the faulty         *)
(* replicas.                                                                 *)
(*****************************************************************************)
GoodView(b) ==
  /\ decided' \in IF Voters(b) = Correct THEN {TRUE}
                                         ELSE {FALSE, IsQuorum(Voters(b))}
  /\ UNCHANGED <<prepared, high, locked>>

NextView ==
  /\ ~ decided
  /\ turn' = (turn + 1) % N
  /\ stormy' = IF IsCalm THEN 0 ELSE stormy - 1
  /\ \E b \in Proposals :
        IF IsCalm /\ Leader(turn) \in Correct THEN GoodView(b) ELSE BadView(b)

Spec == Init /\ [][NextView]_vars /\ WF_vars(NextView)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Progress: eventually a value is decided.                                  *)
(*****************************************************************************)
Progress == <>decided

(*****************************************************************************)
(* The first calm view with a correct leader decides a value.                *)
(*****************************************************************************)
FirstDecides == [][IsCalm /\ Leader(turn) \in Correct => decided']_vars
=============================================================================
