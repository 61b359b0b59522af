------------------------------ MODULE PaxosLog ------------------------------
(*****************************************************************************)
(* Paxos for the log of a replicated service: each slot of the log is a      *)
(* decision of its own, as Paxos.tla has it, and servers take part in many   *)
(* at a time. Nothing in one slot depends on another.                        *)
(*                                                                           *)
(* So the variables of Paxos.tla stand for one slot, and a step of its own   *)
(* turns to another. This is for traces, which tell of all slots at once.    *)
(*****************************************************************************)
EXTENDS Paxos

VARIABLES
  slot,    \* The slot that the variables of Paxos.tla are of.
  others   \* Their values in the slots that were looked at before.

logVars == <<slot, others>>

Slot == Nat \ {0}

LogInit == Init /\ slot = 1 /\ others = <<>>

(*****************************************************************************)
(* The variables of Paxos.tla get the values that they had in slot s.        *)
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
