--------------------------- MODULE MCPBFTStandard ---------------------------
(*****************************************************************************)
(* The model that `comitia check pbft' takes. Agreement also holds if        *)
(* nothing is ever committed, or if the backups ignore their primary. Two    *)
(* further invariants notice such mistakes.                                  *)
(*****************************************************************************)
EXTENDS MCPBFTCore

(*****************************************************************************)
(* Backups vote only for what a correct primary has proposed. Its NEW-VIEW   *)
(* may also assign sequence numbers that it has itself discarded.            *)
(*****************************************************************************)
VotesFollowPrimary ==
  \A i \in Correct : \A b \in votes[i] :
     LET primary == Primary(b[1])
     IN  primary \in Correct => b \in votes[primary] \/ b[2] <= low[primary]

(*****************************************************************************)
(* A quorum in the view of a correct primary can go on in that view, until   *)
(* every sequence number is committed. The faulty replicas count as its      *)
(* members, since the core lets them send whatever is needed.                *)
(*****************************************************************************)
Work(i) == <<active[i], votes[i], commits[i]>>

CanWork(S) == ENABLED /\ CoreNext
                      /\ view' = view
                      /\ \E i \in S : Work(i)' # Work(i)

QuorumIsNotStuck ==
  \A v \in View :
     LET members == {i \in Correct : view[i] = v}
         needed  == MaxOf({PrepareQuorumSize, CommitQuorumSize,
                           ViewChangeQuorumSize})
     IN  Primary(v) \in members /\ Cardinality(members \cup Byzantine) >= needed
           => Settled(MaxSeqno) \/ CanWork(members)
=============================================================================
