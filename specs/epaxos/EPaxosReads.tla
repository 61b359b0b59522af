----------------------------- MODULE EPaxosReads ----------------------------
(*****************************************************************************)
(* EPaxos* with linearizable reads that need no log entry. The reader asks a *)
(* majority which commands they have heard of, and answers once it has       *)
(* executed all of them. A majority has heard of every committed command, so *)
(* the read sees every write that was executed anywhere before it arrived.   *)
(*                                                                           *)
(* If commands commute, this holds for a read of one key. Two reads of       *)
(* several keys could see two concurrent writes in opposite orders, so such  *)
(* a read must be submitted as a command.                                    *)
(*****************************************************************************)
EXTENDS EPaxos
-----------------------------------------------------------------------------
CONSTANT DroppedRules  \* The rules for reads to leave out; normally empty.

Rules ==
  { "AskMajority",     \* A read needs the reports of a majority.
    "AwaitExecution",  \* It waits until the reported commands are executed.
    "FreshRound" }     \* A reader never reuses a round, even after a restart.

ASSUME RulesAssumption == DroppedRules \subseteq Rules

Obeys(rule) == rule \notin DroppedRules

Round == Nat \ {0}
-----------------------------------------------------------------------------
VARIABLES
  lastRound,  \* lastRound[r] is the number of the last round that r began.
  reads,      \* The set of waiting rounds [reader, round, floor]. `floor' is
              \*   what was executed anywhere when the round began. Only the
              \*   invariant uses it.
  reports     \* The set of answers [reader, round, replica, seen].

readVars == <<lastRound, reads, reports>>
allVars  == <<vars, readVars>>

ReadsInit ==
  Init /\ lastRound = [r \in Replica |-> 0] /\ reads = {} /\ reports = {}

LogStep == Next /\ UNCHANGED readVars

OfRound(S, r, n) == {x \in S : x.reader = r /\ x.round = n}

ExecutedAnywhere ==
  [q \in Replica |-> CHOOSE k \in {executed[r][q] : r \in Replica} :
                       \A r \in Replica : executed[r][q] <= k]

(*****************************************************************************)
(* Replica r begins round n for the reads that have arrived.                 *)
(*****************************************************************************)
AskRead(r, n) ==
  /\ Obeys("FreshRound") => n > lastRound[r]
  /\ lastRound' = [lastRound EXCEPT ![r] = n]
  /\ reads' = (reads \ OfRound(reads, r, n)) \cup
                {[reader |-> r, round |-> n, floor |-> ExecutedAnywhere]}
  /\ UNCHANGED <<vars, reports>>

(*****************************************************************************)
(* Replica r, which may be the reader itself, reports what it has heard of.  *)
(* A report for a finished round is not kept.                                *)
(*****************************************************************************)
Report(r, reader, n) ==
  /\ n <= lastRound[reader]
  /\ reports' =
       IF OfRound(reads, reader, n) = {}
         THEN reports
         ELSE reports \cup {[reader |-> reader, round |-> n, replica |-> r,
                             seen |-> seen[r]]}
  /\ UNCHANGED <<vars, lastRound, reads>>

IsExecuted(r, deps) == Union(deps, executed[r]) = executed[r]

IsReady(read) ==
  LET Q == {x.replica : x \in
              {x \in OfRound(reports, read.reader, read.round) :
                 Obeys("AwaitExecution") => IsExecuted(read.reader, x.seen)}}
  IN  IF Obeys("AskMajority") THEN 2 * Cardinality(Q) > N ELSE Q # {}

(*****************************************************************************)
(* Replica r answers the reads of round n from its state.                    *)
(*****************************************************************************)
AnswerRead(r, n) ==
  /\ \E read \in OfRound(reads, r, n) : IsReady(read)
  /\ reads' = reads \ OfRound(reads, r, n)
  /\ reports' = reports \ OfRound(reports, r, n)
  /\ UNCHANGED <<vars, lastRound>>

ReadsNext ==
  \/ LogStep
  \/ \E r \in Replica, n \in Round :
        \/ AskRead(r, n)
        \/ AnswerRead(r, n)
        \/ \E reader \in Replica : Report(r, reader, n)

ReadsSpec == ReadsInit /\ [][ReadsNext]_allVars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A read that is ready sees every command that was executed anywhere before *)
(* it arrived.                                                               *)
(*****************************************************************************)
ReadsAreCurrent ==
  \A read \in reads : IsReady(read) => IsExecuted(read.reader, read.floor)

(*****************************************************************************)
(* A witness, which must be violated: a read is ready after an earlier       *)
(* write.                                                                    *)
(*****************************************************************************)
NoReadAfterWrite == \A read \in reads : IsReady(read) => read.floor = NoDeps
=============================================================================
