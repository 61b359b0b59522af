--------------------------- MODULE HotStuffBlocks ---------------------------
(*****************************************************************************)
(* Definitions shared by HotStuffCore and HotStuffViews: the blocks of       *)
(* chained HotStuff, the rules for locks and commits, and the properties of  *)
(* certified blocks.                                                         *)
(*                                                                           *)
(* Blocks with the same view and parent are not distinguished. A block is    *)
(* therefore identified with the set of views in its chain, including its    *)
(* own.                                                                      *)
(*****************************************************************************)
EXTENDS HotStuffReplicas
-----------------------------------------------------------------------------
CONSTANTS
  View,         \* The set of views: numbers from 1 on.
  ChainLength   \* The number of consecutive blocks for a commit: 3, or 2
                \*   in the variants with one phase less.

(*****************************************************************************)
(* The guards of this module: see HotStuffReplicas.                          *)
(*****************************************************************************)
BlockGuards ==
  { "Quorum",           \* A certificate needs a quorum.
    "ParentCertified",  \* Replicas vote only for children of certified blocks.
    "Lock",             \* A replica votes for no block with a parent older
                        \*   than its lock,
    "ExactLock",        \*   not even if it is older by only one view.
    "LockFirst",        \* It locks on the block that may be committed next,
                        \*   not on that block's parent.
    "Consecutive" }     \* A commit needs consecutive views.

ASSUME BlocksAssumption == View \subseteq Nat \ {0} /\ ChainLength \in {2, 3}

Block   == SUBSET View
Genesis == {}
  (***************************************************************************)
  (* The set of all blocks, and the one that all chains begin with.          *)
  (***************************************************************************)

MaxOf(S) == CHOOSE k \in S : \A l \in S : l <= k

ViewOf[b \in Block] == IF b = Genesis THEN 0 ELSE MaxOf(b)
Parent[b \in Block] == b \ {ViewOf[b]}

(*****************************************************************************)
(* The chain of b contains c.                                                *)
(*****************************************************************************)
Extends(b, c) == c = {v \in b : v <= ViewOf[c]}

(*****************************************************************************)
(* The first of the last ChainLength blocks in the chain of b. The           *)
(* certificate of b commits that block if their views are consecutive. A     *)
(* replica that votes for b locks on it ([H] 5, 7).                          *)
(*****************************************************************************)
First[b \in Block] == IF ChainLength = 3 THEN Parent[Parent[b]] ELSE Parent[b]

Commits(b) ==
  Kept("Consecutive") => ViewOf[b] = ViewOf[First[b]] + ChainLength - 1

LockOf[b \in Block] == IF Kept("LockFirst") THEN First[b] ELSE Parent[First[b]]

(*****************************************************************************)
(* A replica that is locked on a block of view v may vote for b. The paper   *)
(* requires the parent of b to extend the locked block or be newer. That is  *)
(* equivalent, because at most one block is certified per view.              *)
(*****************************************************************************)
LockAllows(v, b) ==
  CASE Dropped("Lock")      -> TRUE
    [] Dropped("ExactLock") -> ViewOf[Parent[b]] + 1 >= v
    [] OTHER                -> ViewOf[Parent[b]] >= v

(*****************************************************************************)
(* The correct replicas in S and the faulty replicas together form a quorum. *)
(*****************************************************************************)
Certifies(S) ==
  Cardinality(S \cup Byzantine) >= IF Kept("Quorum") THEN Quorum ELSE Quorum - 1
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties of a set of certified blocks.                                  *)
(*                                                                           *)
(* The blocks that their certificates commit.                                *)
(*****************************************************************************)
Committed(certified) == {First[b] : b \in {b \in certified : Commits(b)}}

(*****************************************************************************)
(* All committed blocks are in one chain.                                    *)
(*****************************************************************************)
IsOneChain(certified) ==
  LET committed == Committed(certified)
  IN  \A b, c \in committed : Extends(b, c) \/ Extends(c, b)

(*****************************************************************************)
(* Every block certified in a later view than a committed block extends it.  *)
(*****************************************************************************)
IsChosenSafe(certified) ==
  \A b \in Committed(certified), c \in certified :
     ViewOf[c] > ViewOf[b] => Extends(c, b)

(*****************************************************************************)
(* No two blocks are certified in the same view.                             *)
(*****************************************************************************)
IsOneAView(certified) ==
  \A b, c \in certified : ViewOf[b] = ViewOf[c] => b = c
=============================================================================
