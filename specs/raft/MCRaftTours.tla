----------------------------- MODULE MCRaftTours ----------------------------
(*****************************************************************************)
(* The model in which `comitia check raft' samples long behaviours of        *)
(* RaftExtended. Any server may lead, and the membership goes through a      *)
(* plan. Walks get far, because MCRaftExchanges leaves out most              *)
(* interleavings.                                                            *)
(*****************************************************************************)
EXTENDS MCRaftExchanges

CONSTANT MaxTerm

ASSUME /\ \A k \in DOMAIN Plan : Members(Plan[k]) \subseteq Server
       /\ Joiners \subseteq Server

Anyone == [term \in 1..MaxTerm |-> Server]

(*****************************************************************************)
(* Replacements for Plan. In the first, s1 leaves, may lose its disk, and    *)
(* returns. The second has an odd and an even number of voters. In the last, *)
(* a leader and the learners are a majority of five servers.                 *)
(*****************************************************************************)
Rotate == <<Group(Server, {}), Group({s2}, {s3}), Group({s1, s2}, {}),
            Group({s2, s3}, {})>>
LoseOne == <<Group(Server, {}), Group(Server \ {s1}, {s1})>>
TwoLearners == <<Group(Server \ {s2, s3}, {s2, s3})>>

(*****************************************************************************)
(* A replacement for Targets, without a plan: each leader may add or remove  *)
(* any voter, so rival leaders make different changes.                       *)
(*****************************************************************************)
Neighbours(c) ==
  LET toggled(i) == IF i \in c.voters THEN c.voters \ {i} ELSE c.voters \cup {i}
  IN  IF c.outgoing # {}
        THEN {[c EXCEPT !.outgoing = {}]}
        ELSE [voters : {toggled(i) : i \in Server}, outgoing : {{}, c.voters},
              learners : {{}}]

(*****************************************************************************)
(* A lemma for ReadsAreCurrent: the servers that have not answered since a   *)
(* confirmed read arrived cannot have elected another leader.                *)
(*****************************************************************************)
ReadsMeetElections ==
  \A i \in Server : \A read \in reads[i] :
     read.round \in 1..round[i] /\ IsConfirmed(i, read) =>
       ~ SufficeToElect(i, {j \in Server \ {i} : answered[i][j] < read.round})
=============================================================================
