------------------------- MODULE RaftElectionProof -------------------------
(*****************************************************************************)
(* An inductive invariant of Raft that implies ElectionSafety, for any       *)
(* number of servers and terms.                                              *)
(*                                                                           *)
(* A server supports at most one candidate in a term (OneVote), and every    *)
(* leader had the support of a quorum (LeadersEarned). Two quorums share a   *)
(* server, so a term has at most one leader. The proof holds whatever        *)
(* entries the logs contain.                                                 *)
(*****************************************************************************)
EXTENDS MCRaft

(*****************************************************************************)
(* The types, and the range that every action needs to have a value.         *)
(*****************************************************************************)
ElectionTypes ==
  /\ currentTerm \in [Server -> Term]
  /\ votedFor \in [Server -> Server \cup {Nil}]
  /\ role \in [Server -> Role]
  /\ votesGranted \in [Server -> SUBSET Server]
  /\ elected \subseteq [term : Term, leader : Server]
  /\ log \in [Server -> Seq(Entry)]
  /\ commitIndex \in [Server -> Index]
  /\ nextIndex \in [Server -> [Server -> Index \ {0}]]
  /\ matchIndex \in [Server -> [Server -> Index]]
  /\ messages \subseteq VoteRequest \cup VoteResponse \cup
                        AppendRequest \cup AppendResponse
  /\ committed \in Seq([entry : Entry, term : Term])
  /\ \A i \in Server : commitIndex[i] <= Len(committed)

(*****************************************************************************)
(* There is still a record of the vote of v for c in term t: at the voter,   *)
(* in the network or at the candidate.                                       *)
(*****************************************************************************)
Supports(v, c, t) ==
  \/ currentTerm[v] = t /\ votedFor[v] = c
  \/ \E m \in messages : /\ m.mtype = "VoteResponse"
                         /\ m.mvoteGranted
                         /\ <<m.msource, m.mdest, m.mterm>> = <<v, c, t>>
  \/ role[c] = "Candidate" /\ currentTerm[c] = t /\ v \in votesGranted[c]

(*****************************************************************************)
(* The server v can no longer vote for anyone but c in term t.               *)
(*****************************************************************************)
IsBound(v, c, t) ==
  \/ currentTerm[v] > t
  \/ currentTerm[v] = t /\ votedFor[v] = c

VotesBind == \A v, c \in Server, t \in Term :
                Supports(v, c, t) => IsBound(v, c, t)

OneVote == \A v, c, d \in Server, t \in Term :
              Supports(v, c, t) /\ Supports(v, d, t) => c = d

(*****************************************************************************)
(* The records of votes may disappear. What remains of an election is a      *)
(* quorum that supports no other candidate in that term, and never will.     *)
(*****************************************************************************)
LeadersEarned ==
  \A e \in elected :
     SufficeToElect(
       {v \in Server :
          /\ IsBound(v, e.leader, e.term)
          /\ \A c \in Server : Supports(v, c, e.term) => c = e.leader})

Inv == /\ ElectionTypes
       /\ VotesBind
       /\ OneVote
       /\ LeadersEarned
       /\ ElectionSafety
=============================================================================
