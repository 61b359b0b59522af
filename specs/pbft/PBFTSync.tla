------------------------------ MODULE PBFTSync ------------------------------
(*****************************************************************************)
(* Liveness of PBFT with the view synchronisation of impl/pbft/core.py ([O]  *)
(* section 4.5.2). Every step is a step of PBFTCore.                         *)
(*                                                                           *)
(* Time is modelled by priorities. In views before Good, a timer may expire  *)
(* at any moment. From view Good on, timeouts are longer than message        *)
(* delays: a timer expires only when no correct replica can act on a message *)
(* that is sure to arrive. Timers expire in any order, and replicas may be   *)
(* in different views at any time.                                           *)
(*                                                                           *)
(* Faulty replicas may help any step to happen, but fairness applies only to *)
(* steps that do not need their help. A replica retransmits the messages of  *)
(* its current view only, and stores only the latest VIEW-CHANGE of each     *)
(* sender.                                                                   *)
(*****************************************************************************)
EXTENDS PBFTCore
-----------------------------------------------------------------------------
CONSTANT Good  \* The first view whose timeouts are long enough.

(*****************************************************************************)
(* The guard that a model may drop: see PBFTReplicas.                        *)
(*****************************************************************************)
SyncGuards ==
  { "CountLaterViews" }  \* A VIEW-CHANGE for a later view keeps timers running.

ASSUME SyncAssumption == Good \in View /\ DroppedGuards \subseteq SyncGuards
-----------------------------------------------------------------------------
ActiveIn(v) == {j \in Correct : view[j] = v /\ active[j]}

Ahead(i) == {j \in Correct : view[j] > view[i]}

(*****************************************************************************)
(* A batch is committed at every sequence number, without the votes of       *)
(* faulty replicas.                                                          *)
(*****************************************************************************)
Done ==
  \A n \in Seqno : \E v \in View, d \in Digest :
     Cardinality(Committers(v, n, d)) >= CommitQuorumSize

(*****************************************************************************)
(* Replica i joins the view change of F + 1 replicas that are ahead of it,   *)
(* at the lowest of their views. `helpers' are the faulty replicas that take *)
(* part; they may claim any view.                                            *)
(*****************************************************************************)
Join(i, helpers) ==
  /\ Cardinality(Ahead(i) \cup helpers) >= WeakQuorum
  /\ \E v \in View :
        /\ helpers = {} => \E j \in Ahead(i) : view[j] = v
        /\ Cardinality({j \in Correct : view[j] >= v} \cup helpers) >= WeakQuorum
        /\ ViewChange(i, v)

(*****************************************************************************)
(* The steps that i takes on messages, with any help from faulty replicas.   *)
(*****************************************************************************)
React(i) ==
  \/ \E n \in Seqno, d \in Value : Propose(i, n, d) \/ Vote(i, n, d)
  \/ \E n \in Seqno, d \in Digest : Commit(i, view[i], n, d)
  \/ Announce(i, {0})
  \/ \E v \in View : Accept(i, v, {0})
  \/ Join(i, Byzantine)

(*****************************************************************************)
(* The steps that i takes on messages that correct replicas keep sending.    *)
(*****************************************************************************)
ReactSurely(i) ==
  LET v == view[i]
  IN  \/ \E n \in Seqno, d \in Value : Propose(i, n, d)
      \/ /\ Primary(v) \in ActiveIn(v)
         /\ \E n \in Seqno, d \in Value : Vote(i, n, d)
      \/ \E n \in Seqno, d \in Digest :
            /\ Cardinality(Voters(v, n, d) \cap ActiveIn(v)) >= PrepareQuorumSize
            /\ Commit(i, v, n, d)
      \/ /\ Cardinality({j \in Correct : view[j] = v}) >= ViewChangeQuorumSize
         /\ Announce(i, {0})
      \/ \E w \in View : ActiveIn(w) # {} /\ Accept(i, w, {0})
      \/ Join(i, {})
-----------------------------------------------------------------------------
IsQuiet == ~ ENABLED \E i \in Correct : ReactSurely(i)

(*****************************************************************************)
(* The timer of i runs while it waits for a request to execute, or for the   *)
(* NEW-VIEW of a view that a quorum has asked for. A later VIEW-CHANGE       *)
(* replaces its sender's earlier one, so it has to count too.                *)
(*****************************************************************************)
IsTimerRunning(i, helpers) ==
  LET asking == {j \in Correct : IF Kept("CountLaterViews")
                                   THEN view[j] >= view[i]
                                   ELSE view[j] = view[i]}
  IN  active[i] \/ Cardinality(asking \cup helpers) >= ViewChangeQuorumSize

Expire(i, helpers) ==
  /\ view[i] < MaxView
  /\ IsTimerRunning(i, helpers) = TRUE
  /\ view[i] >= Good => IsQuiet
  /\ ViewChange(i, view[i] + 1)

Next == ~ Done /\ \E i \in Correct : React(i) \/ Expire(i, Byzantine)

SureStep == ~ Done /\ \E i \in Correct : ReactSurely(i) \/ Expire(i, {})

(*****************************************************************************)
(* Views are bounded, so every behaviour has finitely many steps, and one    *)
(* fairness condition is enough for all replicas.                            *)
(*****************************************************************************)
Spec == CoreInit /\ [][Next]_coreVars /\ WF_coreVars(SureStep)
-----------------------------------------------------------------------------
Progress == <>Done
=============================================================================
