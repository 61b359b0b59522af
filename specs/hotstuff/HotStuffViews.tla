---------------------------- MODULE HotStuffViews ----------------------------
(*****************************************************************************)
(* Chained HotStuff's core with one step per view, which allows checking     *)
(* more views than HotStuffCore. A replica's vote depends only on earlier    *)
(* views, so views can be taken in order. The past is summarised by the      *)
(* certified blocks and the lock of each correct replica.                    *)
(*                                                                           *)
(* Votes for uncertified blocks are omitted. They only raise a replica's     *)
(* lock, which prevents other votes. Every set of blocks that HotStuffCore   *)
(* can certify can be certified here; MCHotStuffCore checks that.            *)
(*****************************************************************************)
EXTENDS HotStuffBlocks
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The summary of past views: the certified blocks, and the view of each     *)
(* correct replica's locked block.                                           *)
(*****************************************************************************)
Beginning == [certified |-> {Genesis}, locks |-> [i \in Correct |-> 0]]

Proposals(past, v) ==
  {b \cup {v} : b \in IF Kept("ParentCertified") THEN past.certified
                                                 ELSE SUBSET (1..(v - 1))}

Voters(past, b) ==
  {S \in SUBSET {i \in Correct : LockAllows(past.locks[i], b)} : Certifies(S)}

(*****************************************************************************)
(* The summary after the votes of S have certified b.                        *)
(*****************************************************************************)
Later(v, w) == IF w > v THEN w ELSE v

Add(past, b, S) ==
  [certified |-> past.certified \cup {b},
   locks     |-> [i \in Correct |->
                    IF i \in S THEN Later(past.locks[i], ViewOf[LockOf[b]])
                               ELSE past.locks[i]]]

(*****************************************************************************)
(* The possible summaries after view v, in which at most one block is        *)
(* certified.                                                                *)
(*****************************************************************************)
After(past, v) ==
  {past} \cup UNION {{Add(past, b, S) : S \in Voters(past, b)} :
                       b \in Proposals(past, v)}

RECURSIVE Known(_)
Known(v) == IF v = 0 THEN {Beginning}
                     ELSE UNION {After(past, v) : past \in Known(v - 1)}
=============================================================================
