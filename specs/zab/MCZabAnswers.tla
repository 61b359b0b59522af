---------------------------- MODULE MCZabAnswers ----------------------------
(*****************************************************************************)
(* Properties of the steps of ZabReads that commit writes and answer reads.  *)
(*****************************************************************************)
EXTENDS MCZabReads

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
        LET committed == office[read.epoch].committed
        IN  /\ read.floor <= read.index /\ read.floor <= committed
            /\ \A k \in 1..committed : CommittedAt(k) # {}]_allVars
=============================================================================
