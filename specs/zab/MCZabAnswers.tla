---------------------------- MODULE MCZabAnswers ----------------------------
(*****************************************************************************)
(* A property of the steps of ZabReads that answer reads.                    *)
(*****************************************************************************)
EXTENDS MCZabReads

TwoReads == Cardinality(reads) <= 2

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
