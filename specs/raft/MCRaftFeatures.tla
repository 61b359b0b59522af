--------------------------- MODULE MCRaftFeatures ---------------------------
(*****************************************************************************)
(* The model in which `comitia check raft' samples RaftExtended. It takes    *)
(* Next as it is, with all features at once, so it also covers an action     *)
(* that a variant adds.                                                      *)
(*****************************************************************************)
EXTENDS MCRaftExtended

\* With more servers, there are too many memberships to try.
ASSUME Cardinality(Server) <= 3

(*****************************************************************************)
(* A hunt sets TakesOptionalSteps, to sample what a changed core may do.     *)
(*****************************************************************************)
TakesOptionalSteps == FALSE
FeaturesNext == Next \/ (TakesOptionalSteps /\ OptionalNext)
FeaturesSpec == Init /\ [][FeaturesNext]_vars

(*****************************************************************************)
(* A replacement for Initial, which leaves room for a server to join.        *)
(*****************************************************************************)
Founder == CHOOSE i \in Server : TRUE
OnlyFounder == [NoMembers EXCEPT !.voters = {Founder}]
Others == Server \ {Founder}

(*****************************************************************************)
(* Replacements for Membership: only the first one; or any voters, with all  *)
(* other servers as learners or with none.                                   *)
(*****************************************************************************)
OnlyInitial == {Initial}
AnyVoters ==
  UNION {[voters : {V}, outgoing : (SUBSET Server) \ {V},
          learners : {{}, Server \ V}] : V \in (SUBSET Server) \ {{}}}

(*****************************************************************************)
(* Unlike Bounds, this allows batches and reads by lease. A term begins only *)
(* if the last had a leader, or walks would use up all terms.                *)
(*****************************************************************************)
LooseBounds ==
  /\ Cardinality(messages) <= MaxMessages
  /\ Cardinality(HasRole("Candidate")) <= MaxCandidates
  /\ Cardinality(HasRole("Down")) <= MaxDown
  /\ Cardinality(changes) <= MaxChanges
  /\ \A i \in Server :
        /\ currentTerm[i] <= MaxTerm
        /\ currentTerm[i] > 2 => currentTerm[i] - 1 \in Offices
        /\ Len(log[i]) <= MaxLogLength
        /\ round[i] <= MaxRounds
        /\ Cardinality(reads[i]) <= MaxRounds

(*****************************************************************************)
(* Lemmas on the disk and on joining. A wrong rule breaks them at once, but  *)
(* needs a crash and further elections to do harm.                           *)
(*                                                                           *)
(* A server learns only a term that is on some disk.                         *)
(*****************************************************************************)
LearntTermsAreSaved ==
  \A i \in Server : \/ \E j \in Server : stable[j].term >= currentTerm[i]
                    \/ votedFor[i] = i

(*****************************************************************************)
(* A crash cannot erase the term of a leader.                                *)
(*****************************************************************************)
LeadersTermsAreSaved ==
  \A i \in HasRole("Leader") : stable[i].term = currentTerm[i]

(*****************************************************************************)
(* A server takes part only after a committed entry has admitted it.         *)
(*****************************************************************************)
AdmissionsAreCommitted ==
  \A i \in Server :
     LET n == admitted[i].index
     IN  /\ admitted[i].waits => log[i] = <<>> /\ votedFor[i] = Nil
         /\ n > 0 => /\ n <= Len(committed)
                     /\ \E c \in changes : /\ c.index = n
                                           /\ c.term = committed[n].entry.term
                                           /\ i \in Members(c.members)

(*****************************************************************************)
(* A step is one of Raft, unless it changes the membership, admits a server, *)
(* loses what a server has not saved, or moves a nextIndex at will.          *)
(*****************************************************************************)
IsOrdinary ==
  \A i \in Server : /\ admitted[i] = Trusted
                    /\ role[i] = "Down" => IsSaved(i)

OrdinaryStepsRefineRaft ==
  [][Initial = Everyone /\ IsOrdinary /\ MeetsConditions =>
       \/ General!vars' = General!vars
       \/ General!GeneralNext
       \/ /\ TakesOptionalSteps
          /\ \E i, j \in Server : MoveNextIndex(i, j, nextIndex'[i][j])]_vars
=============================================================================
