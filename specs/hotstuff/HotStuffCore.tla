---------------------------- MODULE HotStuffCore ----------------------------
(*****************************************************************************)
(* The core of chained HotStuff: replicas, of which fewer than a third are   *)
(* faulty, agree on a chain of blocks. They vote once per view. A block is   *)
(* certified when a quorum has voted for it, and may then have children.     *)
(* Three certified blocks of consecutive views in one chain commit the first *)
(* of them. A replica that votes for a block locks on its grandparent.       *)
(* Afterwards it votes only for blocks that extend the locked block or have  *)
(* a newer parent.                                                           *)
(*                                                                           *)
(* Source:                                                                   *)
(*                                                                           *)
(*   [H]  M. Yin, D. Malkhi, M. K. Reiter, G. Golan Gueta, I. Abraham.       *)
(*        HotStuff: BFT consensus with linearity and responsiveness. PODC    *)
(*        2019. Numbers refer to its algorithms.                             *)
(*                                                                           *)
(* The state consists of the correct replicas' votes, from which their locks *)
(* follow. These things are abstracted away:                                 *)
(*                                                                           *)
(*   - Messages. A sent message stays available, and any replica may or may  *)
(*     not have received it.                                                 *)
(*   - Faulty replicas. They may have sent anything to anyone, but cannot    *)
(*     sign for others.                                                      *)
(*   - Proposals. Any leader may be faulty, so any child of a certified      *)
(*     block may be proposed to any replica.                                 *)
(*   - Time. A replica may leave its view at any moment.                     *)
(*                                                                           *)
(* HotStuff.tla adds messages and refines this module. This module specifies *)
(* only safety, and has no fairness conditions.                              *)
(*****************************************************************************)
EXTENDS HotStuffBlocks

(*****************************************************************************)
(* The guards of this module: see HotStuffReplicas.                          *)
(*****************************************************************************)
CoreGuards ==
  BlockGuards \cup
  { "VoteOnce",         \* A replica votes once a view,
    "StayInView" }      \*   and not in a view that it has left.

VARIABLE votes  \* votes[i] is the set of the blocks that i has voted for.

CoreTypeOK == votes \in [Correct -> SUBSET Block]

CoreInit == votes = [i \in Correct |-> {}]
-----------------------------------------------------------------------------
Certified(b) == b = Genesis \/ Certifies({i \in Correct : b \in votes[i]})

(*****************************************************************************)
(* The view of the last block that i is locked on, or 0.                     *)
(*****************************************************************************)
LockedView(i) == MaxOf({ViewOf[LockOf[b]] : b \in votes[i]} \cup {0})

(*****************************************************************************)
(* Replica i votes for the block b ([H] 4, 5).                               *)
(*****************************************************************************)
MayVote(i, b) ==
  /\ b \notin votes[i]
  /\ Kept("VoteOnce") => \A c \in votes[i] : ViewOf[c] # ViewOf[b]
  /\ Kept("StayInView") => \A c \in votes[i] : ViewOf[c] <= ViewOf[b]
  /\ Kept("ParentCertified") => Certified(Parent[b])
  /\ LockAllows(LockedView(i), b)

Vote(i, b) == /\ MayVote(i, b)
              /\ votes' = [votes EXCEPT ![i] = @ \cup {b}]

CoreNext == \E i \in Correct, b \in Block \ {Genesis} : Vote(i, b)

CoreSpec == CoreInit /\ [][CoreNext]_votes
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties. Agreement: all blocks that are committed are in one chain.    *)
(*****************************************************************************)
AllCertified == {b \in Block : Certified(b)}

Agreement      == IsOneChain(AllCertified)
ChosenSafe     == IsChosenSafe(AllCertified)
OneCertificate == IsOneAView(AllCertified)

(*****************************************************************************)
(* A correct replica's votes never prove it faulty, however many others are  *)
(* faulty. Signed votes can prove two kinds of fault. Equivocation is voting *)
(* twice in a view. Amnesia is voting for a block whose parent is older than *)
(* the lock of an earlier vote.                                              *)
(*****************************************************************************)
Innocent ==
  \A i \in Correct : \A b, c \in votes[i] :
     /\ ViewOf[b] = ViewOf[c] => b = c
     /\ ViewOf[b] < ViewOf[c] => ViewOf[First[b]] <= ViewOf[Parent[c]]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses. Each states that a desired event never happens, and must be    *)
(* violated. That shows that the properties do not hold vacuously.           *)
(*****************************************************************************)
NothingCommits == Committed(AllCertified) \subseteq {Genesis}

(*****************************************************************************)
(* All certified blocks are in one chain. They need not be, because a        *)
(* certified block may never be committed.                                   *)
(*****************************************************************************)
NoForkCertified ==
  \A b, c \in AllCertified : Extends(b, c) \/ Extends(c, b)
=============================================================================
