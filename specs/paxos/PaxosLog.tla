------------------------------ MODULE PaxosLog ------------------------------
(*****************************************************************************)
(* Paxos for a replicated log. Each slot of the log is an independent        *)
(* instance of Paxos.tla, and servers take part in many slots at once.       *)
(*                                                                           *)
(* The variables of Paxos.tla describe one slot, and the action Turn         *)
(* switches to another. This module is for traces, whose events interleave   *)
(* the slots.                                                                *)
(*****************************************************************************)
EXTENDS Paxos

VARIABLES
  slot,    \* The slot that the variables of Paxos.tla describe.
  others   \* Their saved values for the slots visited before.

logVars == <<slot, others>>

Slot == Nat \ {0}

LogInit == Init /\ slot = 1 /\ others = <<>>

(*****************************************************************************)
(* Turn(s) saves the variables of the current slot and loads those of slot   *)
(* s.                                                                        *)
(*****************************************************************************)
Untouched == <<[a \in Acceptor |-> 0], [a \in Acceptor |-> NoVote], {}, {}, {}>>

Turn(s) ==
  LET all  == [t \in DOMAIN others \cup {slot} |->
                 IF t = slot THEN vars ELSE others[t]]
      last == IF s \in DOMAIN all THEN all[s] ELSE Untouched
  IN  /\ slot' = s
      /\ others' = all
      /\ promised' = last[1]
      /\ accepted' = last[2]
      /\ promises' = last[3]
      /\ proposals' = last[4]
      /\ votes' = last[5]

LogNext ==
  \/ Next /\ UNCHANGED logVars
  \/ \E s \in Slot : Turn(s)

LogSpec == LogInit /\ [][LogNext]_<<vars, logVars>>

AnyValue == STRING
=============================================================================
