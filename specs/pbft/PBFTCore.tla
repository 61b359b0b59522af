------------------------------ MODULE PBFTCore ------------------------------
(*****************************************************************************)
(* The core of PBFT, Practical Byzantine Fault Tolerance: replicas, of which *)
(* fewer than a third are faulty, agree on the request for each sequence     *)
(* number. In each view the primary proposes requests, and the other         *)
(* replicas, its backups, vote for them. A request is prepared when a quorum *)
(* has voted for it, and committed when a quorum has prepared it. If a view  *)
(* makes no progress, the replicas move to the next one, whose primary must  *)
(* propose again every request that may have been committed.                 *)
(*                                                                           *)
(* Sources:                                                                  *)
(*                                                                           *)
(*   [O]  M. Castro, B. Liskov. Practical Byzantine Fault Tolerance. OSDI    *)
(*        1999.                                                              *)
(*   [T]  M. Castro, B. Liskov. Practical Byzantine Fault Tolerance and      *)
(*        Proactive Recovery. ACM TOCS 20(4), 2002.                          *)
(*                                                                           *)
(* Messages are not modelled. `votes' and `commits' record what correct      *)
(* replicas have broadcast, and only grow. A replica may or may not have     *)
(* received any part of them. A faulty replica has no state: it may have     *)
(* sent anything to anyone, but cannot sign for others. A certificate, a set *)
(* of matching messages from enough different replicas, therefore exists iff *)
(* enough replicas are faulty or have sent that message. No further message  *)
(* can disable a guard, so received messages need not be recorded.           *)
(*                                                                           *)
(* A correct replica's VIEW-CHANGE for view v exists iff the replica has     *)
(* reached v. It reports the requests that the replica prepared in earlier   *)
(* views, where it sends nothing more.                                       *)
(*                                                                           *)
(* PBFT.tla adds messages and refines this module. This module specifies     *)
(* only safety, and has no fairness conditions.                              *)
(*****************************************************************************)
EXTENDS PBFTReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Value,         \* The set of requests that clients may send.
  Null,          \* The request that does nothing.
  MaxView,       \* The views are 0..MaxView,
  MaxSeqno,      \*   the sequence numbers 1..MaxSeqno.
  Checkpoint     \* The sequence numbers at which replicas take checkpoints.

(*****************************************************************************)
(* The guards of this module: see PBFTReplicas.                              *)
(*****************************************************************************)
CoreGuards ==
  { \* Certificates
    "QuorumOfAll",      \* The quorum size depends on N, not only on F.
    "CommitQuorum",     \* A commit needs a quorum.
    "PrimaryNoBackup",  \* The primary's PREPARE does not count.
    "SameDigest",       \* Only votes for the same request count together.
    \* Votes within a view
    "VoteOnce",         \* A backup votes once for each sequence number,
    "EnterFirst",       \*   and not before it has accepted the NEW-VIEW.
    "StopInOldView",    \* It sends no COMMIT in a view that it has left.
    \* View changes
    "NewViewQuorum",    \* A NEW-VIEW needs a quorum of VIEW-CHANGEs.
    "ReportsCount",     \* Requests reported as prepared are proposed again.
    "ReportsProven",    \* A report needs a prepared certificate.
    "HighestView",      \* The report from the latest view wins.
    "NullFill",         \* A gap is filled with the null request.
    "BackupsCheck",     \* Backups verify the NEW-VIEW.
    \* Garbage collection
    "LowMark" }         \* Backups vote only above the low water mark.

View   == 0..MaxView
Seqno  == 1..MaxSeqno
Digest == Value \cup {Null}

ASSUME CoreAssumption == /\ IsFiniteSet(Value)
                         /\ Null \notin Value
                         /\ MaxView \in Nat
                         /\ MaxSeqno \in Nat
                         /\ Checkpoint \subseteq Seqno
-----------------------------------------------------------------------------
VARIABLES
  view,       \* view[i] is the view of the correct replica i.
  active,     \* active[i] is FALSE from its VIEW-CHANGE to its NEW-VIEW.
  votes,      \* votes[i] is the set of all <<v, n, d>> such that i voted for d
              \*   at n in view v: by its PRE-PREPARE if it is the primary of
              \*   v, else by its PREPARE.
  commits,    \* commits[i] is the set of all <<v, n, d>> for which i has sent
              \*   COMMIT, which it does when it has prepared d.
  late,       \* late[i] are COMMITs that i sent after it had left the view:
              \*   there are none, unless a model drops StopInOldView.
  newViews,   \* The set of all [view, base, order] that the correct primaries
              \*   have announced: see NewViews.
  low         \* low[i] is the low water mark of i, its last stable checkpoint.

replicaVars == <<view, active>>
coreVars == <<view, active, votes, commits, late, newViews, low>>

Ballot == View \X Seqno \X Digest

NewView == [view : View, base : {0} \cup Checkpoint,
            order : UNION {[m..n -> Digest] : m \in 1..(MaxSeqno + 1),
                                              n \in 0..MaxSeqno}]

CoreTypeOK ==
  /\ view \in [Correct -> View]
  /\ active \in [Correct -> BOOLEAN]
  /\ votes \in [Correct -> SUBSET Ballot]
  /\ commits \in [Correct -> SUBSET Ballot]
  /\ late \in [Correct -> SUBSET Ballot]
  /\ newViews \subseteq NewView
  /\ low \in [Correct -> {0} \cup Checkpoint]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Certificates.                                                             *)
(*                                                                           *)
(* The replicas that have voted for d, or are faulty and may claim so.       *)
(*****************************************************************************)
Voters(v, n, d) ==
  Byzantine \cup
    {i \in Correct : IF Dropped("SameDigest")
                       THEN \E e \in Digest : <<v, n, e>> \in votes[i]
                       ELSE <<v, n, d>> \in votes[i]}

(*****************************************************************************)
(* A prepared certificate exists for d at n in view v: the primary's         *)
(* PRE-PREPARE, and PREPAREs from enough backups to form a quorum with it    *)
(* ([O] section 4.2).                                                        *)
(*****************************************************************************)
Prepared(v, n, d) ==
  LET voters  == Voters(v, n, d)
      backups == IF Dropped("PrimaryNoBackup") THEN voters
                                               ELSE voters \ {Primary(v)}
  IN  /\ Primary(v) \in voters
      /\ Cardinality(backups) >= PrepareQuorumSize - 1

Committers(v, n, d) ==
  {i \in Correct : <<v, n, d>> \in commits[i] \cup late[i]}

(*****************************************************************************)
(* A quorum has sent COMMIT for d at n in view v.                            *)
(*****************************************************************************)
Committed(v, n, d) ==
  Cardinality(Committers(v, n, d) \cup Byzantine)
    >= IF Dropped("CommitQuorum") THEN CommitQuorumSize - 1
                                  ELSE CommitQuorumSize

(*****************************************************************************)
(* All sequence numbers up to m are committed, so a checkpoint at m may be   *)
(* stable. PBFTCheckpoint specifies how it becomes stable.                   *)
(*****************************************************************************)
Settled(m) ==
  \A n \in 1..m : \E v \in View, d \in Digest : Committed(v, n, d)

SettledBases == {0} \cup {m \in Checkpoint : Settled(m)}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Normal operation ([O] section 4.2).                                       *)
(*                                                                           *)
(* The sequence numbers for which i has voted in its view.                   *)
(*****************************************************************************)
VotedAt(i) == {n \in Seqno : \E d \in Digest : <<view[i], n, d>> \in votes[i]}

(*****************************************************************************)
(* The primary assigns the next sequence number to the request d.            *)
(*****************************************************************************)
Propose(i, n, d) ==
  /\ i = Primary(view[i])
  /\ active[i]
  /\ n = MaxOf(VotedAt(i) \cup {low[i]}) + 1
  /\ votes' = [votes EXCEPT ![i] = @ \cup {<<view[i], n, d>>}]
  /\ UNCHANGED <<view, active, commits, late, newViews, low>>

(*****************************************************************************)
(* A backup votes for the primary's proposal. It has forgotten its votes at  *)
(* or below its low water mark.                                              *)
(*****************************************************************************)
Vote(i, n, d) ==
  /\ i # Primary(view[i])
  /\ Kept("EnterFirst") => active[i]
  /\ Primary(view[i]) \in Voters(view[i], n, d)
  /\ Kept("VoteOnce") => n \notin VotedAt(i) \ 1..low[i]
  /\ Kept("LowMark") => n > low[i]
  /\ votes' = [votes EXCEPT ![i] = @ \cup {<<view[i], n, d>>}]
  /\ UNCHANGED <<view, active, commits, late, newViews, low>>

(*****************************************************************************)
(* Replica i has prepared d in its view v, and sends COMMIT.                 *)
(*****************************************************************************)
Commit(i, v, n, d) ==
  /\ Kept("StopInOldView") => v = view[i] /\ active[i]
  /\ <<v, n, d>> \in votes[i] \ (commits[i] \cup late[i])
  /\ Prepared(v, n, d)
  /\ IF v = view[i]
       THEN /\ commits' = [commits EXCEPT ![i] = @ \cup {<<v, n, d>>}]
            /\ UNCHANGED late
       ELSE /\ late' = [late EXCEPT ![i] = @ \cup {<<v, n, d>>}]
            /\ UNCHANGED commits
  /\ UNCHANGED <<view, active, votes, newViews, low>>

(*****************************************************************************)
(* The checkpoint of i at m has become stable, so i discards its log up to   *)
(* m.                                                                        *)
(*****************************************************************************)
Collect(i, m) ==
  /\ m > low[i]
  /\ Settled(m)
  /\ low' = [low EXCEPT ![i] = m]
  /\ UNCHANGED <<view, active, votes, commits, late, newViews>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* View changes ([O] section 4.4).                                           *)
(*                                                                           *)
(* A replica may leave its view at any time, for any later view.             *)
(*****************************************************************************)
ViewChange(i, v) ==
  /\ v > view[i]
  /\ view' = [view EXCEPT ![i] = v]
  /\ active' = [active EXCEPT ![i] = FALSE]
  /\ UNCHANGED <<votes, commits, late, newViews, low>>

(*****************************************************************************)
(* The VIEW-CHANGE of a correct replica i for view v reports the ballots     *)
(* that i has prepared. A faulty replica may report any ballots that have a  *)
(* prepared certificate.                                                     *)
(*****************************************************************************)
Reports(i, v) == {b \in commits[i] : b[1] < v}

Claims(v) ==
  {b \in (0..(v - 1)) \X Seqno \X Digest :
     Prepared(b[1], b[2], b[3]) \/ Dropped("ReportsProven")}

(*****************************************************************************)
(* The sets of ballots that a quorum of VIEW-CHANGEs for view v may report.  *)
(*****************************************************************************)
Reported(v) ==
  LET arrived == {i \in Correct : view[i] >= v}
      needed  == IF Dropped("NewViewQuorum") THEN ViewChangeQuorumSize - 1
                                             ELSE ViewChangeQuorumSize
      claimed == IF Byzantine = {} THEN {{}} ELSE SUBSET Claims(v)
  IN  {(UNION {Reports(i, v) : i \in senders}) \cup claims :
         senders \in {S \in SUBSET arrived :
                        Cardinality(S \cup Byzantine) >= needed},
         claims \in claimed}

(*****************************************************************************)
(* The digests that may be proposed at n, given the reports R: those         *)
(* prepared in the latest view. Unless a guard is dropped, there is only     *)
(* one.                                                                      *)
(*****************************************************************************)
Choices(R, n) ==
  LET here == {b \in R : b[2] = n}
  IN  IF here = {} THEN {Null}
        ELSE {b[3] : b \in {b \in here : \/ \A c \in here : c[1] <= b[1]
                                         \/ Dropped("HighestView")}}

(*****************************************************************************)
(* The assignments of digests to sequence numbers (O in the paper) with      *)
(* which a view may begin, given the reports R and their latest checkpoint   *)
(* `base'. Gaps below the last prepared sequence number are filled with      *)
(* Null.                                                                     *)
(*****************************************************************************)
Orders(R, base) ==
  LET numbers == {b[2] : b \in R} \ 1..base
      covered == IF Dropped("NullFill") THEN numbers
                                        ELSE (base + 1)..MaxOf(numbers)
  IN  IF numbers = {} \/ Dropped("ReportsCount")
        THEN {<<>>}
        ELSE {order \in [covered -> Digest] :
                \A n \in covered : order[n] \in Choices(R, n)}

(*****************************************************************************)
(* The valid NEW-VIEWs for view v. `bases' contains 0 and the stable         *)
(* checkpoints.                                                              *)
(*****************************************************************************)
NewViews(v, bases) ==
  LET reported == Reported(v)
  IN  UNION {{[view |-> v, base |-> base, order |-> order] :
                order \in UNION {Orders(R, base) : R \in reported}} :
             base \in bases}

(*****************************************************************************)
(* Replica i enters view m.view, and votes for every digest that m assigns.  *)
(*****************************************************************************)
Enter(i, m) ==
  LET mark == MaxOf({low[i], m.base})
  IN  /\ view' = [view EXCEPT ![i] = m.view]
      /\ active' = [active EXCEPT ![i] = TRUE]
      /\ low' = [low EXCEPT ![i] = mark]
      /\ votes' = [votes EXCEPT ![i] = @ \cup
                     {<<m.view, n, m.order[n]>> : n \in DOMAIN m.order \ 1..mark}]
      /\ UNCHANGED <<commits, late>>

(*****************************************************************************)
(* The primary of a view sends its only NEW-VIEW.                            *)
(*****************************************************************************)
Announce(i, bases) ==
  /\ i = Primary(view[i])
  /\ ~ active[i]
  /\ \E m \in NewViews(view[i], bases) : /\ Enter(i, m)
                                 /\ newViews' = newViews \cup {m}

(*****************************************************************************)
(* The NEW-VIEWs that a backup may accept: the one that a correct primary    *)
(* has sent, or any valid one if the primary is faulty.                      *)
(*****************************************************************************)
Acceptable(v, bases) ==
  IF Primary(v) \in Correct
    THEN {m \in newViews : m.view = v}
    ELSE IF Dropped("BackupsCheck") THEN {m \in NewView : m.view = v}
                                    ELSE NewViews(v, bases)

(*****************************************************************************)
(* A backup accepts the NEW-VIEW of its view, or of a later one.             *)
(*****************************************************************************)
Accept(i, v, bases) ==
  /\ i # Primary(v)
  /\ v > view[i] \/ (v = view[i] /\ ~ active[i])
  /\ \E m \in Acceptable(v, bases) : Enter(i, m)
  /\ UNCHANGED newViews
-----------------------------------------------------------------------------
CoreInit ==
  /\ view = [i \in Correct |-> 0]
  /\ active = [i \in Correct |-> TRUE]
  /\ votes = [i \in Correct |-> {}]
  /\ commits = [i \in Correct |-> {}]
  /\ late = [i \in Correct |-> {}]
  /\ newViews = {}
  /\ low = [i \in Correct |-> 0]

CoreNext ==
  \/ \E i \in Correct, n \in Seqno, d \in Value : Propose(i, n, d)
  \/ \E i \in Correct, n \in Seqno, d \in Value : Vote(i, n, d)
  \/ \E i \in Correct, v \in View, n \in Seqno, d \in Digest :
        Commit(i, v, n, d)
  \/ \E i \in Correct, m \in Checkpoint : Collect(i, m)
  \/ \E i \in Correct, v \in View : ViewChange(i, v)
  \/ \E i \in Correct : Announce(i, SettledBases)
  \/ \E i \in Correct, v \in View : Accept(i, v, SettledBases)

CoreSpec == CoreInit /\ [][CoreNext]_coreVars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties.                                                               *)
(*                                                                           *)
(* Agreement: no two different requests are ever committed at one sequence   *)
(* number.                                                                   *)
(*****************************************************************************)
Agreement ==
  \A n \in Seqno :
     Cardinality({d \in Digest : \E v \in View : Committed(v, n, d)}) <= 1

(*****************************************************************************)
(* A correct replica votes for one request at each sequence number of a      *)
(* view, so that only one can be prepared there.                             *)
(*****************************************************************************)
VoteUnique ==
  \A i \in Correct : \A b, c \in votes[i] :
     b[1] = c[1] /\ b[2] = c[2] => b[3] = c[3]

PreparedUnique ==
  \A v \in View, n \in Seqno :
     Cardinality({d \in Digest : Prepared(v, n, d)}) <= 1

(*****************************************************************************)
(* After a request is committed, correct replicas vote for no other at its   *)
(* sequence number in later views. With PreparedUnique, this implies         *)
(* Agreement.                                                                *)
(*****************************************************************************)
ChosenSafe ==
  \A i \in Correct : \A b \in votes[i] :
     \A v \in 0..(b[1] - 1), d \in Digest :
        Committed(v, b[2], d) => d = b[3]

(*****************************************************************************)
(* Quorums meet: every view-change quorum contains a correct replica that    *)
(* has prepared each committed request.                                      *)
(*****************************************************************************)
CommittedIsPrepared ==
  \A v \in View, n \in Seqno, d \in Digest :
     Committed(v, n, d) =>
       Cardinality({i \in Correct : <<v, n, d>> \in commits[i]})
         > N - ViewChangeQuorumSize

(*****************************************************************************)
(* The primary leaves no gap: it has assigned a digest to every sequence     *)
(* number up to the last one that it has used.                               *)
(*****************************************************************************)
NoGap ==
  \A i \in Correct : \A b \in votes[i] :
     i = Primary(b[1]) =>
       \A n \in (low[i] + 1)..b[2] :
          \E d \in Digest : <<b[1], n, d>> \in votes[i]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses. Each states that a desired event never happens, and must be    *)
(* violated. That shows that the properties do not hold vacuously.           *)
(*****************************************************************************)
NothingCommits ==
  \A v \in View, n \in Seqno, d \in Digest : ~ Committed(v, n, d)

(*****************************************************************************)
(* No quorum enters a later view.                                            *)
(*****************************************************************************)
NoViewChangeCompletes ==
  \A v \in View \ {0} :
     Cardinality({i \in Correct : view[i] = v /\ active[i]} \cup Byzantine)
       < Quorum

NoGapFilled ==
  \A v \in View, n \in Seqno : ~ Committed(v, n, Null)

(*****************************************************************************)
(* A request that is prepared but not committed in one view is never         *)
(* committed in a later one.                                                 *)
(*****************************************************************************)
NothingPreparedSurvives ==
  \A i \in Correct : \A b \in commits[i] :
     ~ Committed(b[1], b[2], b[3]) =>
       \A v \in (b[1] + 1)..MaxView : ~ Committed(v, b[2], b[3])
=============================================================================
