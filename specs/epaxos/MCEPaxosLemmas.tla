--------------------------- MODULE MCEPaxosLemmas ---------------------------
(*****************************************************************************)
(* Lemmas of EPaxos*, and a schedule that makes five and more replicas       *)
(* feasible. A wrong rule breaks a lemma within smaller bounds than it       *)
(* breaks Agreement or Visibility.                                           *)
(*****************************************************************************)
EXTENDS MCEPaxos

ValueOf(p) == [id |-> p.id, command |-> p.command, deps |-> p.deps]

IsMajority(Q) == 2 * Cardinality(Q) > Cardinality(Replica)

HasVoted(r, p) == [id |-> p.id, ballot |-> p.ballot, replica |-> r] \in votes

(*****************************************************************************)
(* A majority has voted for the proposal p, or still may.                    *)
(*****************************************************************************)
IsChoosable(p) ==
  IsMajority({r \in Replica :
                \/ HasVoted(r, p)
                \/ ~ IsCommittedAt(r, p.id) /\ Entry(r, p.id).ballot <= p.ballot})

(*****************************************************************************)
(* The values that are committed, or lack only votes.                        *)
(*****************************************************************************)
Candidates == fast \cup {ValueOf(p) : p \in {p \in proposals : IsChoosable(p)}}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* No proposal contradicts the fast path, or a ballot up to its own that can *)
(* still commit.                                                             *)
(*****************************************************************************)
ProposalsSafe ==
  \A p \in proposals :
     /\ \A o \in fast : o.id = p.id => o = ValueOf(p)
     /\ \A q \in proposals :
           q.id = p.id /\ q.ballot <= p.ballot /\ IsChoosable(q) =>
             ValueOf(q) = ValueOf(p)

(*****************************************************************************)
(* Visibility holds before the votes are cast.                               *)
(*****************************************************************************)
CandidatesVisible ==
  \A c, d \in Candidates :
     \/ c.id = d.id \/ NoOp \in {c.command, d.command}
     \/ {c.command, d.command} \subseteq DOMAIN Keys /\
          Keys[c.command] \cap Keys[d.command] = {}
     \/ d.id.number <= c.deps[d.id.owner] \/ c.id.number <= d.deps[c.id.owner]

(*****************************************************************************)
(* An answer only adds to the owner's dependencies, so the union of the      *)
(* answers includes the owner's own.                                         *)
(*****************************************************************************)
AnswersOnlyAdd ==
  \A a \in answers : Union(a.deps, Offer(a.id).deps) = a.deps

(*****************************************************************************)
(* Reads rely on this: a majority has heard of each committed command.       *)
(*****************************************************************************)
CommittedIsHeard ==
  \A c \in Committed :
     IsMajority({r \in Replica : c.id.number <= seen[r][c.id.owner]})

(*****************************************************************************)
(* A dependency has been submitted, so it can be recovered.                  *)
(*****************************************************************************)
DependenciesExist ==
  \A c \in Candidates, q \in Replica : \A k \in 1..c.deps[q] :
     \E o \in offers : o.id = [owner |-> q, number |-> k]

(*****************************************************************************)
(* Replica r has learnt all commands up to `cut', and they depend on no      *)
(* others.                                                                   *)
(*****************************************************************************)
IsCut(r, cut) ==
  \A q \in Replica : \A k \in 1..cut[q] :
     \E e \in log[r] : /\ e.id = [owner |-> q, number |-> k]
                       /\ e.phase = "committed"
                       /\ \A s \in Replica : e.deps[s] <= cut[s]

ExecutedIsClosed == \A r \in Replica : IsCut(r, executed[r])

(*****************************************************************************)
(* Commands that are executed together run in a fixed order, whatever their  *)
(* dependencies. So a step must not join commands that another replica could *)
(* execute apart. A snapshot may, so the model of this property has none.    *)
(*****************************************************************************)
NoInstall(r, cut) == FALSE

BatchesAreMinimal ==
  [][\A r \in Replica :
        executed'[r] # executed[r] =>
          \A cut \in Deps \ {executed[r], executed'[r]} :
             ~ /\ \A q \in Replica : cut[q] \in executed[r][q]..executed'[r][q]
               /\ IsCut(r, cut)]_vars

(*****************************************************************************)
(* A replica keeps an outcome. Until it knows one, it keeps its ballot and   *)
(* its last vote, or replaces them by later ones.                            *)
(*****************************************************************************)
EntriesAdvance ==
  [][\A r \in Replica : \A e \in log[r] \ log'[r] : \E f \in log'[r] :
        /\ f.id = e.id
        /\ \/ f.phase = "committed"
           \/ /\ e.ballot <= f.ballot /\ e.voted <= f.voted
              /\ e.phase \in {"heard", "preaccepted", f.phase}]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A model can switch off an action with Never.                              *)
(*****************************************************************************)
Never(id) == FALSE

(*****************************************************************************)
(* The steps of Next up to a fast commit or a proposal.                      *)
(*****************************************************************************)
FirstRounds ==
  \E id \in Id : \/ \E c \in Command : Submit(id, c)
                 \/ IsOffered(id) /\ \E r \in Replica : PreAccept(r, id)
                 \/ CommitFast(id)
                 \/ ProposeSlow(id)

(*****************************************************************************)
(* With three replicas, validations are not needed for safety. StagedNext is *)
(* a subset of Next that checks them with more. All commands are submitted   *)
(* at once, and their first rounds end before a recovery starts. The lemmas  *)
(* need no votes, so a command gets them only while the validation of        *)
(* another one waits. One recovery at a time collects promises: N - F at     *)
(* first, and one more if it waits. Nothing interrupts a validation.         *)
(*****************************************************************************)
FirstRound(id) ==
  \/ \E r \in Replica \ Submitter : PreAccept(r, id)
  \/ CommitFast(id)
  \/ ProposeSlow(id)

IsRecovering == \E r \in Replica : \E e \in log[r] : e.ballot > 0

IsRecovered(id) == \E p \in proposals : p.id = id /\ p.ballot > 0

(*****************************************************************************)
(* The replicas that take part in recoveries. A model may name fewer, none   *)
(* of which submits.                                                         *)
(*****************************************************************************)
Joiner         == Replica
JoinerSymmetry == Permutations(Joiner)

MayJoin(id) ==
  /\ \A p \in promises : p.id = id
  /\ IF {c \in checks : c.id = id} = {}
       THEN Cardinality(promises) < N - F
       ELSE promises = {} /\ {c \in checks : c.id = id /\ Waits(c)} # {}

Recovery(id) ==
  \/ \E b \in Ballot, r \in Joiner : MayJoin(id) /\ Join(r, id, b)
  \/ \E b \in Ballot : Recover(id, b)
  \/ \E c \in {c \in checks : c.id = id} : Conclude(c)

IsAwaited(id) == {c \in checks : c.id # id /\ Waits(c) /\ ~ IsRecovered(c.id)} # {}

Decision(id) ==
  \/ CommitFast(id)
  \/ \E r \in Replica \ Submitter, p \in proposals : p.id = id /\ Accept(r, p)

StagedNext ==
  IF Cardinality(offers) < Cardinality(Id)
    THEN \E id \in Id, c \in Command : Submit(id, c)
  ELSE IF \E c \in checks : c.missing # {}
    THEN \E c \in checks, r \in Replica : Check(r, c)
  ELSE \E id \in Id :
         \/ ~ IsRecovering /\ FirstRound(id)
         \/ id.owner \in Recovered /\ ~ IsRecovered(id) /\ Recovery(id)
         \/ promises = {} /\ IsAwaited(id) /\ Decision(id)

(*****************************************************************************)
(* Also lets replicas commit and learn one command before the other is       *)
(* recovered.                                                                *)
(*****************************************************************************)
LearningNext ==
  \/ StagedNext
  \/ /\ promises = {} /\ checks = {}
     /\ {id \in Id : ~ IsRecovered(id)} # {}
     /\ \E r \in Joiner : \/ \E p \in proposals : Accept(r, p)
                          \/ \E id \in Id : Learn(r, id)
=============================================================================
