----------------------------- MODULE MCPBFTWide -----------------------------
(*****************************************************************************)
(* Hunts in PBFT with seven replicas. Two faulty replicas can forge too many *)
(* sets of VIEW-CHANGE messages to list. Here those that take part in a new  *)
(* view make the same claim, about at most one prepared batch.               *)
(*****************************************************************************)
EXTENDS MCPBFT

Forgeries(v) ==
  {[type : {"VIEW-CHANGE"}, view : {v}, stable : {n}, prepared : {P},
    sender : S] : n \in Checkpoints, S \in SUBSET Byzantine,
                  P \in {{}} \cup {{b} : b \in Provable(v)}}

FewProofs(v) ==
  LET sent == {m \in messages : m.type = "VIEW-CHANGE" /\ m.view = v}
  IN  {V \in {C \cup B : C \in SUBSET sent, B \in Forgeries(v)} :
         /\ Cardinality(V) = ViewChangeQuorumSize
         /\ Cardinality({m.sender : m \in V}) = ViewChangeQuorumSize}
=============================================================================
