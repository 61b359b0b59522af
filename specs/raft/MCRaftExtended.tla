--------------------------- MODULE MCRaftExtended ---------------------------
(*****************************************************************************)
(* Finite models of RaftExtended and RaftRefinement. models.toml has their   *)
(* constants and expected results. Most models enable one feature, and set   *)
(* the bounds of the others to 0.                                            *)
(*                                                                           *)
(* MCRaft.tla explains how the bounds work.                                  *)
(*****************************************************************************)
EXTENDS RaftRefinement, TLC

CONSTANTS
  MaxTerm,        \* The last term.
  MaxCandidates,  \* How many servers may be candidates at a time.
  MaxDown,        \* How many servers may be down at a time.
  MaxLogLength,   \* The number of entries in a log.
  MaxMessages,    \* The number of messages in the network.
  MaxRounds,      \* The number of confirmation rounds of a leader.
  MaxReadTerm,    \* The last term that has such rounds.
  MaxChanges,     \* The number of membership entries.
  Snapshots,      \* TRUE if servers take snapshots.
  HandOver,       \* TRUE if leaders transfer leadership.
  Resignation,    \* TRUE if leaders step down within their term.
  SaveAtOnce      \* TRUE if each step is saved before the next.

Nobody == {}

Everyone == [voters |-> Server, outgoing |-> {}, learners |-> {}]

(*****************************************************************************)
(* Replacements for Membership: only the initial membership; also all        *)
(* servers but one; or also a single server. The last two include the joint  *)
(* memberships that lead there.                                              *)
(*****************************************************************************)
OnlyEveryone == {Everyone}

WithoutOne ==
  {Everyone} \cup
  {[voters |-> Server \ {i}, outgoing |-> {}, learners |-> {}] : i \in Server}
  \cup
  {[voters |-> Server \ {i}, outgoing |-> Server, learners |-> {}] :
     i \in Server}

ToOne ==
  {[voters |-> {i}, outgoing |-> {}, learners |-> {}] : i \in Server} \cup
  {[voters |-> {i}, outgoing |-> Server, learners |-> {}] : i \in Server}
  \cup {Everyone}

Symmetry == Permutations(Server)

HasRole(r) == {i \in Server : role[i] = r}

Bounds ==
  /\ Cardinality(messages) <= MaxMessages
  /\ Cardinality(HasRole("Candidate")) <= MaxCandidates
  /\ Cardinality(HasRole("Down")) <= MaxDown
  /\ Cardinality(changes) <= MaxChanges
  /\ \A i \in Server : /\ currentTerm[i] <= MaxTerm
                       /\ Len(log[i]) <= MaxLogLength
                       /\ round[i] <= MaxRounds
                       /\ round[i] > 0 => currentTerm[i] <= MaxReadTerm
                       /\ Cardinality(reads[i]) <= MaxRounds
                       /\ \A read \in reads[i] : read.round > 0
                       /\ snapshot[i] = 0 \/ Snapshots
  /\ \A m \in messages :
        /\ m.mtype = "AppendRequest" => m.mentries # <<>> \/ m.mcommitIndex > 0
        /\ m.mtype = "AppendRequest" => Len(m.mentries) <= 1
        /\ m.mtype = "TimeoutNow" => HandOver

(*****************************************************************************)
(* With SaveAtOnce, a server that has unsaved changes saves them, or         *)
(* crashes, in the next step.                                                *)
(*****************************************************************************)
Steps ==
  /\ SaveAtOnce /\ (\E i \in Server : role[i] # "Down" /\ ~ IsSaved(i))
       => (stable' # stable \/ Cardinality(unsent') < Cardinality(unsent))
  /\ (\E i \in Server : role[i] = "Leader" /\ role'[i] = "Follower"
                          /\ currentTerm'[i] = currentTerm[i]) => Resignation
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Initial states for deep bugs. Witness models show that both are           *)
(* reachable.                                                                *)
(*                                                                           *)
(* Led: the leader of term 1 has committed its first entry, which is on      *)
(* every disk. Rivals: in addition, another leader has been elected in term  *)
(* 2, unknown to the first.                                                  *)
(*****************************************************************************)
First  == <<[term |-> 1, value |-> NoOp]>>
Second == Append(First, [term |-> 2, value |-> NoOp])

Led(leader, voter, rival) ==
  LET votes(i)   == IF i \in {leader, voter} THEN leader ELSE Nil
      isLater(i) == rival # Nil /\ i # leader
      later(i)   == IF isLater(i) THEN 2 ELSE 1
  IN  /\ currentTerm = [i \in Server |-> later(i)]
      /\ votedFor = [i \in Server |-> IF isLater(i) THEN rival ELSE votes(i)]
      /\ log = [i \in Server |-> IF i = rival THEN Second ELSE First]
      /\ role = [i \in Server |-> IF i \in {leader, rival} THEN "Leader"
                                                          ELSE "Follower"]
      /\ commitIndex = [i \in Server |-> IF i = leader THEN 1 ELSE 0]
      /\ votesGranted = [i \in Server |-> {}]
      /\ nextIndex = [i \in Server |-> [j \in Server |->
                        IF i = rival \/ (i = leader /\ j # leader)
                          THEN 2 ELSE 1]]
      /\ matchIndex = [i \in Server |-> [j \in Server |->
                         IF i = leader /\ j # leader THEN 1 ELSE 0]]
      /\ messages = {}
      /\ elected = {[term |-> 1, leader |-> leader]} \cup
                    IF rival = Nil THEN {}
                                   ELSE {[term |-> 2, leader |-> rival]}
      /\ committed = <<[entry |-> First[1], term |-> 1]>>
      /\ unsent = {}
      /\ lastIndex = [i \in Server |-> Len(log[i])]
      /\ snapshot = [i \in Server |-> 0]
      /\ preVotes = [i \in Server |-> {}]
      /\ round = [i \in Server |-> 0]
      /\ answered = [i \in Server |-> NoAnswers]
      /\ reads = [i \in Server |-> {}]
      /\ MemberInit
      /\ stable = [i \in Server |-> InMemory(i)]

LedInit == \E leader \in Server : \E voter \in Server \ {leader} :
             Led(leader, voter, Nil)

RivalsInit == \E leader \in Server : \E rival \in Server \ {leader} :
                Led(leader, leader, rival)

NoLed == ~ LedInit

NoRivals == ~ RivalsInit
=============================================================================
