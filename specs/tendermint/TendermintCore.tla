--------------------------- MODULE TendermintCore ---------------------------
(*****************************************************************************)
(* The core of Tendermint: replicas decide one value, provided that the      *)
(* faulty ones have less than a third of the voting weight. They vote twice  *)
(* in each round. A replica first prevotes a value, and precommits it once a *)
(* quorum has prevoted it; such a quorum is called a polka. A value that a   *)
(* quorum precommits in one round is committed. A replica is locked on the   *)
(* last value that it precommitted. In later rounds it prevotes another      *)
(* value only if that value has had a polka since.                           *)
(*                                                                           *)
(* Source:                                                                   *)
(*                                                                           *)
(*   [T]  E. Buchman, J. Kwon, Z. Milosevic. The latest gossip on BFT        *)
(*        consensus. 2018. Numbers refer to the lines of its algorithm 1.    *)
(*                                                                           *)
(* The state consists of the correct replicas' votes, from which their locks *)
(* follow. These things are abstracted away:                                 *)
(*                                                                           *)
(*   - Messages. A sent message stays available, and any replica may or may  *)
(*     not have received it.                                                 *)
(*   - Faulty replicas. They may have sent anything to anyone, but cannot    *)
(*     sign for others.                                                      *)
(*   - Proposals. Any proposer may be faulty, so any value may be proposed   *)
(*     to any replica.                                                       *)
(*   - Votes for nil. They only help to end a round, and here a replica may  *)
(*     leave its round at any time.                                          *)
(*                                                                           *)
(* Tendermint.tla adds messages and refines this module. This module         *)
(* specifies only safety, and has no fairness conditions.                    *)
(*****************************************************************************)
EXTENDS TendermintReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Value,    \* The set of values that may be decided.
  Round     \* The set of rounds: natural numbers from 0 on.

(*****************************************************************************)
(* The guards of this module: see TendermintReplicas. Guards whose absence   *)
(* shows only after more rounds are in TendermintRounds.                     *)
(*****************************************************************************)
CoreGuards ==
  { \* Certificates
    "PrevoteQuorum",    \* A polka needs a quorum of prevotes,
    "PrecommitQuorum",  \*   and a commit a quorum of precommits.
    \* A replica's votes
    "StayInRound",      \* It does not vote in a round that it has left.
    "PrevoteOnce",      \* It prevotes once per round.
    "PolkaFirst",       \* It precommits only a value with a polka.
    "Lock" }            \* Its prevotes respect its lock.

ASSUME CoreAssumption == /\ IsFiniteSet(Value)
                         /\ Round \subseteq Nat
-----------------------------------------------------------------------------
VARIABLES
  prevotes,    \* prevotes[i] is the set of all <<r, v>> such that the correct
               \*   replica i has prevoted v in round r,
  precommits   \* precommits[i] is the same for its precommits.

coreVars == <<prevotes, precommits>>

CoreTypeOK ==
  /\ prevotes \in [Correct -> SUBSET (Round \X Value)]
  /\ precommits \in [Correct -> SUBSET (Round \X Value)]

CoreInit ==
  /\ prevotes = [i \in Correct |-> {}]
  /\ precommits = [i \in Correct |-> {}]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Certificates: a quorum, counting the faulty replicas, has voted for v. If *)
(* the guard is dropped, a vote of weight 1 may be missing.                  *)
(*****************************************************************************)
AreEnough(voters, guard) ==
  IF Kept(guard) THEN IsQuorum(voters)
                 ELSE 3 * (Power(voters) + 1) > 2 * Power(Replica)

Polka(r, v) ==
  AreEnough(Byzantine \cup {i \in Correct : <<r, v>> \in prevotes[i]},
            "PrevoteQuorum")

Committed(r, v) ==
  AreEnough(Byzantine \cup {i \in Correct : <<r, v>> \in precommits[i]},
            "PrecommitQuorum")
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Replica i has not left round r: it has not voted in a later round.        *)
(*****************************************************************************)
MayVoteIn(i, r) ==
  Kept("StayInRound") => \A b \in prevotes[i] \cup precommits[i] : b[1] <= r

HasPrecommitted(i, r) == \E b \in precommits[i] : b[1] = r

(*****************************************************************************)
(* Replica i is locked on its last precommit. It may prevote v in round r if *)
(* it has no lock, if it is locked on v, or if v has a polka that is not     *)
(* older than the lock ([T] 22, 28).                                         *)
(*****************************************************************************)
LockedRound(i) == MaxOf({b[1] : b \in precommits[i]})

LockAllows(i, r, v) ==
  IF precommits[i] = {} \/ Dropped("Lock")
    THEN TRUE
    ELSE \/ <<LockedRound(i), v>> \in precommits[i]
         \/ \E q \in Round : LockedRound(i) <= q /\ q < r /\ Polka(q, v)

(*****************************************************************************)
(* Replica i prevotes v in round r, once, and before it precommits.          *)
(*****************************************************************************)
Prevote(i, r, v) ==
  /\ MayVoteIn(i, r)
  /\ ~ HasPrecommitted(i, r)
  /\ IF Kept("PrevoteOnce") THEN \A b \in prevotes[i] : b[1] # r
                            ELSE <<r, v>> \notin prevotes[i]
  /\ LockAllows(i, r, v) = TRUE
  /\ prevotes' = [prevotes EXCEPT ![i] = @ \cup {<<r, v>>}]
  /\ UNCHANGED precommits

(*****************************************************************************)
(* Replica i precommits v, which has a polka in round r ([T] 36).            *)
(*****************************************************************************)
Precommit(i, r, v) ==
  /\ MayVoteIn(i, r)
  /\ ~ HasPrecommitted(i, r)
  /\ Kept("PolkaFirst") => Polka(r, v)
  /\ precommits' = [precommits EXCEPT ![i] = @ \cup {<<r, v>>}]
  /\ UNCHANGED prevotes

CoreNext ==
  \E i \in Correct, r \in Round, v \in Value : \/ Prevote(i, r, v)
                                             \/ Precommit(i, r, v)

CoreSpec == CoreInit /\ [][CoreNext]_coreVars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties.                                                               *)
(*                                                                           *)
(* Agreement: at most one value is committed, across all rounds.             *)
(*****************************************************************************)
Agreement ==
  Cardinality({v \in Value : \E r \in Round : Committed(r, v)}) <= 1

(*****************************************************************************)
(* Only one value can get a polka in a round.                                *)
(*****************************************************************************)
OnePolka ==
  \A r \in Round : Cardinality({v \in Value : Polka(r, v)}) <= 1

(*****************************************************************************)
(* No other value gets a polka in or after the round in which a value is     *)
(* committed. This implies Agreement.                                        *)
(*****************************************************************************)
ChosenSafe ==
  \A r \in Round, v \in Value :
     Committed(r, v) =>
       \A q \in Round, w \in Value : q >= r /\ Polka(q, w) => w = v

(*****************************************************************************)
(* A correct replica's votes never prove it faulty, however many others are  *)
(* faulty. Signed votes can prove two kinds of fault.                        *)
(*                                                                           *)
(* Equivocation is casting two votes of one kind in a round.                 *)
(*****************************************************************************)
Equivocates(i) ==
  \/ \E b, c \in prevotes[i] : b[1] = c[1] /\ b # c
  \/ \E b, c \in precommits[i] : b[1] = c[1] /\ b # c

(*****************************************************************************)
(* Amnesia is prevoting against an earlier precommit, without a polka in     *)
(* between to justify it.                                                    *)
(*****************************************************************************)
ForgetsLock(i) ==
  \E c \in precommits[i], b \in prevotes[i] :
     /\ c[1] < b[1]
     /\ b[2] # c[2]
     /\ ~ \E q \in Round : c[1] <= q /\ q < b[1] /\ Polka(q, b[2])

Innocent == \A i \in Correct : ~ Equivocates(i) /\ ~ ForgetsLock(i)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses. Each states that a desired event never happens, and must be    *)
(* violated. That shows that the properties do not hold vacuously.           *)
(*****************************************************************************)
NothingCommits == \A r \in Round, v \in Value : ~ Committed(r, v)

(*****************************************************************************)
(* No replica that is locked on a value precommits another.                  *)
(*****************************************************************************)
NoLockChanges ==
  \A i \in Correct : \A b, c \in precommits[i] : b[2] = c[2]
=============================================================================
