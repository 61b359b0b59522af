------------------------- MODULE MCMultiPaxosAnswers ------------------------
(*****************************************************************************)
(* Properties of the steps of MultiPaxosReads that commit writes and answer  *)
(* reads.                                                                    *)
(*****************************************************************************)
EXTENDS MCMultiPaxosReads

TwoReads == Cardinality(reads) <= 2

(*****************************************************************************)
(* An acknowledged write stays acknowledged. Otherwise the floor of a read   *)
(* could miss it.                                                            *)
(*****************************************************************************)
CommitsAreKept == [][LastCommitted <= LastCommitted']_allVars

(*****************************************************************************)
(* A read is answered from a prefix of the log that ends between its index   *)
(* and its leader's last commit. That prefix has every write that was        *)
(* acknowledged when the read arrived, and only committed writes.            *)
(*****************************************************************************)
AnswersAreCurrent ==
  [][\A read \in reads \ reads' :
        LET committed == office[read.ballot].committed
        IN  /\ read.floor <= read.index /\ read.floor <= committed
            /\ \A s \in 1..committed : Chosen(s) # {}]_allVars
=============================================================================
