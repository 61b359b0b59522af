------------------------------ MODULE PBFTLive ------------------------------
(*****************************************************************************)
(* Liveness of PBFT under eventual synchrony and crash faults: a request is  *)
(* eventually committed. PBFTSync models the rules that start the timers,    *)
(* and faulty replicas.                                                      *)
(*                                                                           *)
(* Time is abstracted to one number. Timeouts double from view to view ([O]  *)
(* section 4.5.2), so they eventually exceed the message delay. From the     *)
(* unknown view `good' on, no timer expires while the primary works. In      *)
(* earlier views, timers may expire at any time.                             *)
(*                                                                           *)
(* A crash is modelled by the lack of fairness: replicas in Crashing may     *)
(* stop at any time, or never.                                               *)
(*****************************************************************************)
EXTENDS PBFTCore
-----------------------------------------------------------------------------
CONSTANT Crashing  \* The set of replicas that may crash.

Working == Replica \ Crashing

(*****************************************************************************)
(* The guards that a model may drop, in addition to those of PBFTCore.       *)
(*****************************************************************************)
LiveGuards ==
  { "TimersRun",      \* Replicas time out if the primary has crashed.
    "TimersDouble" }  \* Eventually they time out only then.

ASSUME LiveAssumption == /\ Byzantine = {}
                         /\ Crashing \subseteq Replica
                         /\ DroppedGuards \subseteq CoreGuards \cup LiveGuards

VARIABLE good  \* The first view whose timeouts are long enough.

vars == <<coreVars, good>>

TypeOK == CoreTypeOK /\ good \in View
-----------------------------------------------------------------------------
Done == \A n \in Seqno : \E v \in View, d \in Digest : Committed(v, n, d)
  (***************************************************************************)
  (* A request is committed at every sequence number.                        *)
  (***************************************************************************)

(*****************************************************************************)
(* The timer of i expires, because its view is before `good' or its primary  *)
(* may have crashed.                                                         *)
(*****************************************************************************)
Expire(i) ==
  /\ ~ Done
  /\ Kept("TimersDouble") => \/ view[i] < good
                             \/ Primary(view[i]) \in Crashing
  /\ view[i] + 1 \in View
  /\ ViewChange(i, view[i] + 1)
  /\ UNCHANGED good

(*****************************************************************************)
(* The other steps are those of PBFTCore.                                    *)
(*****************************************************************************)
StartRequest(i) ==
  \E n \in Seqno, d \in Value : Propose(i, n, d) /\ UNCHANGED good

SendPrepare(i) ==
  \E n \in Seqno, d \in Value : Vote(i, n, d) /\ UNCHANGED good

SendCommit(i) ==
  \E v \in View, n \in Seqno, d \in Digest :
     Commit(i, v, n, d) /\ UNCHANGED good

SendNewView(i) == Announce(i, SettledBases) /\ UNCHANGED good

AcceptNewView(i) ==
  \E v \in View : Accept(i, v, SettledBases) /\ UNCHANGED good

Step(i) == \/ StartRequest(i)
           \/ SendPrepare(i)
           \/ SendCommit(i)
           \/ SendNewView(i)
           \/ AcceptNewView(i)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The bound on views leaves room for a working primary at or after `good'.  *)
(* Any F + 1 consecutive views have one.                                     *)
(*****************************************************************************)
Init ==
  /\ CoreInit
  /\ good \in {v \in View : \E w \in v..MaxView : Primary(w) \in Working}

Next == \E i \in Replica : Expire(i) \/ Step(i)

(*****************************************************************************)
(* Working replicas eventually take every enabled step, including timeouts.  *)
(*****************************************************************************)
Fairness ==
  \A i \in Working : /\ WF_vars(Step(i))
                     /\ Kept("TimersRun") => WF_vars(Expire(i))

Spec == Init /\ [][Next]_vars /\ Fairness
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Progress: eventually a request is committed at every sequence number.     *)
(*****************************************************************************)
Progress == <>Done

(*****************************************************************************)
(* A witness, which must be violated: nothing is committed after view 0.     *)
(*****************************************************************************)
DoneInFirstView ==
  \A n \in Seqno, d \in Digest, v \in View \ {0} : ~ Committed(v, n, d)
=============================================================================
