------------------------------ MODULE ZabProof ------------------------------
(*****************************************************************************)
(* An inductive invariant of Zab, which implies LeaderCompleteness and       *)
(* TotalOrder. `comitia prove inductive zab/total-order' checks it for the   *)
(* constants of a model.                                                     *)
(*                                                                           *)
(* A new leader hears from a member of every quorum that can commit in an    *)
(* earlier epoch. That member's report is at least as recent as the          *)
(* committed prefix, and the leader's history is at least as recent as the   *)
(* report.                                                                   *)
(*****************************************************************************)
EXTENDS MCZab
-----------------------------------------------------------------------------
PartialFunction(S, T) == UNION {[D -> T] : D \in SUBSET S}

EpochOrZero == {0} \cup Epoch
Length      == {0} \cup Place
History     == UNION {[1..n -> Transaction] : n \in Length}
Report      == [epoch : Epoch, leader : Server, server : Server,
                recency : EpochOrZero \X EpochOrZero \X Length]

(*****************************************************************************)
(* TypeOK, strengthened to give each variable a set of values.               *)
(*****************************************************************************)
Typed ==
  /\ acceptedEpoch \in [Server -> EpochOrZero]
  /\ currentEpoch \in [Server -> EpochOrZero]
  /\ history \in [Server -> History]
  /\ reports \subseteq Report
  /\ leaders \in PartialFunction(Epoch, SUBSET Server)
  /\ proposed \in PartialFunction(Epoch, History)
  /\ acked \in PartialFunction(Epoch, PartialFunction(Server, Length))
  /\ DOMAIN proposed = DOMAIN leaders
  /\ DOMAIN acked = DOMAIN leaders

Established  == DOMAIN leaders
Prefix(e, n) == SubSeq(proposed[e], 1, n)
Initial(e)   == Prefix(e, InitialLength(e))
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Discovery. A report binds its sender, whose accepted epoch never          *)
(* decreases. An epoch has no reports once it has a leader, so it never gets *)
(* a second one.                                                             *)
(*****************************************************************************)
ReportsBind ==
  \A r \in reports : /\ r.epoch <= acceptedEpoch[r.server]
                     /\ r.epoch \notin Established

(*****************************************************************************)
(* The quorum that established an epoch follows no earlier one.              *)
(*****************************************************************************)
QuorumHasAccepted ==
  \A e \in Established :
     SufficeToElect({s \in Server : acceptedEpoch[s] >= e})
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Histories. A leader starts with transactions of earlier epochs, and       *)
(* appends only those of its own.                                            *)
(*****************************************************************************)
EpochsAscend ==
  \A e \in Established : \A k \in DOMAIN proposed[e] :
     /\ proposed[e][k].epoch <= e
     /\ k > 1 => proposed[e][k - 1].epoch <= proposed[e][k].epoch

(*****************************************************************************)
(* A server enters only the epoch that it has accepted, so its current epoch *)
(* is the latest that it has entered.                                        *)
(*****************************************************************************)
EpochsAreEntered ==
  \A s \in Server :
     /\ currentEpoch[s] <= acceptedEpoch[s]
     /\ \/ currentEpoch[s] = 0
        \/ currentEpoch[s] \in Established /\ HasEntered(s, currentEpoch[s])
     /\ \A e \in Established : HasEntered(s, e) => e <= currentEpoch[s]

(*****************************************************************************)
(* A server acknowledges the whole initial history first, and then only      *)
(* proposals.                                                                *)
(*****************************************************************************)
AcksAreInRange ==
  \A e \in Established : \A s \in DOMAIN acked[e] :
     InitialLength(e) <= acked[e][s] /\ acked[e][s] <= Len(proposed[e])

(*****************************************************************************)
(* A server's history is what it has acknowledged in its current epoch,      *)
(* unless it has since adopted the initial history of an epoch that it has   *)
(* not entered.                                                              *)
(*****************************************************************************)
HistoriesHaveOrigin ==
  \A s \in Server :
     LET c == currentEpoch[s]
     IN  \/ history[s] = IF c = 0 THEN <<>> ELSE Prefix(c, acked[c][s])
         \/ \E e \in Established : /\ c < e /\ e <= acceptedEpoch[s]
                                   /\ history[s] = Initial(e)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Commitment. The first n transactions of epoch e are committed, or still   *)
(* may be: each member of some quorum has acknowledged them or has not left  *)
(* e. No step makes this true for an established epoch. If e is established  *)
(* after a later epoch, it is false from the start, by QuorumHasAccepted.    *)
(*****************************************************************************)
HasAcked(s, e, n) == HasEntered(s, e) /\ acked[e][s] >= n

Committable(e, n) ==
  SufficeToCommit({s \in Server : HasAcked(s, e, n) \/ acceptedEpoch[s] <= e})

(*****************************************************************************)
(* A server that has acknowledged a committable prefix reports to later      *)
(* epochs a history that is at least as recent as the prefix. Either it has  *)
(* entered a later epoch, or its history begins with the prefix, by          *)
(* HistoriesHaveOrigin and LeadersInherit.                                   *)
(*****************************************************************************)
ReportsCoverAcks ==
  \A r \in reports, d \in Established, n \in Place :
     d < r.epoch /\ HasAcked(r.server, d, n) /\ Committable(d, n) =>
       ~ IsBehind(r.recency, <<d, proposed[d][n].epoch, n>>)

(*****************************************************************************)
(* An initial history begins with every committable prefix of an earlier     *)
(* epoch d. The new leader's quorum has left d, so one member has            *)
(* acknowledged the prefix, and the leader is not behind its report. If the  *)
(* leader's history comes from d, it is therefore long enough. Otherwise it  *)
(* comes from a later epoch, which has inherited the prefix.                 *)
(*****************************************************************************)
LeadersInherit ==
  \A d, e \in Established, n \in Place :
     d < e /\ Committable(d, n) => /\ n <= Len(proposed[d])
                                   /\ IsPrefix(Prefix(d, n), Initial(e))
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A committed prefix is committable, so LeadersInherit implies              *)
(* LeaderCompleteness. Two committed sequences are then prefixes of the      *)
(* later epoch's proposals, which gives TotalOrder.                          *)
(*****************************************************************************)
Inv == /\ Typed
       /\ OneLeader
       /\ ReportsBind
       /\ QuorumHasAccepted
       /\ EpochsAscend
       /\ EpochsAreEntered
       /\ AcksAreInRange
       /\ HistoriesHaveOrigin
       /\ ReportsCoverAcks
       /\ LeadersInherit
=============================================================================
