--------------------------- MODULE MCHotStuffTree ---------------------------
(*****************************************************************************)
(* HotStuffCore refines HotStuffTree, which is proved for any size. A        *)
(* block's number has a binary digit for each view in its chain.             *)
(*****************************************************************************)
EXTENDS MCHotStuffCore

Number     == {Rank[b] : b \in Block}
BlockOf    == [n \in Number |-> CHOOSE b \in Block : Rank[b] = n]
Numbers(S) == {Rank[b] : b \in S}

TreeViews   == [n \in Number |-> ViewOf[BlockOf[n]]]
TreeParents == [n \in Number |-> Rank[Parent[BlockOf[n]]]]
TreeChains  == [n \in Number |-> Numbers({c \in Block : Extends(BlockOf[n], c)})]

Tree == INSTANCE HotStuffTree WITH
          Block <- Number, ViewOf <- TreeViews, Parent <- TreeParents,
          Chain <- TreeChains, votes <- [i \in Correct |-> Numbers(votes[i])]

ASSUME Tree!ReplicaAssumption /\ Tree!TreeAssumption

RefinesTree == Tree!Spec

(*****************************************************************************)
(* Both modules commit the same blocks, so Agreement means the same in both. *)
(*****************************************************************************)
SameCommits ==
  Numbers(Committed(AllCertified)) = {Tree!First(n) : n \in Tree!Deciding}
=============================================================================
