----------------------------- MODULE MCEPaxos -----------------------------
(*****************************************************************************)
(* Finite models of EPaxos*. models.toml has their constants and expected    *)
(* results.                                                                  *)
(*****************************************************************************)
EXTENDS EPaxos, TLC

CONSTANTS
  Submitter,  \* The replicas that are given commands.
  MaxNumber,  \* The number of commands for each.
  Recovered,  \* The replicas whose commands may be recovered.
  MaxBallot   \* The last ballot of a recovery.

MCId     == [owner : Submitter, number : 1..MaxNumber]
MCDeps   == [Replica -> 0..MaxNumber]
MCBallot == 1..MaxBallot

(*****************************************************************************)
(* Values for Keys. With NoKeys all commands interfere. With OwnKeys a       *)
(* command interferes only with other submissions of itself. With            *)
(* NoSharedKeys all commands commute.                                        *)
(*****************************************************************************)
OwnKeys      == [c \in Command |-> {c}]
NoSharedKeys == [c \in Command |-> {}]

(*****************************************************************************)
(* The commands of replicas outside Recovered stay in ballot 0.              *)
(*****************************************************************************)
OnlyRecovered ==
  \A r \in Replica : \A e \in log[r] : e.ballot > 0 => e.id.owner \in Recovered

Symmetry ==
  {p \in Permutations(Replica) : /\ {p[r] : r \in Submitter} = Submitter
                                 /\ {p[r] : r \in Recovered} = Recovered}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Liveness. If no recovery follows the last ballot, and the replicas keep   *)
(* taking that ballot's steps, every command is committed or replaced by a   *)
(* no-op.                                                                    *)
(*****************************************************************************)
FairSpec ==
  /\ Spec
  /\ \A id \in Id :
        /\ WF_vars(\E c \in Command : Submit(id, c))
        /\ WF_vars(Recover(id, MaxBallot))
        /\ WF_vars(\E c \in checks : c.id = id /\ Conclude(c))
        /\ \A r \in Replica :
              /\ WF_vars(Join(r, id, MaxBallot))
              /\ WF_vars(\E c \in checks : c.id = id /\ Check(r, c))
              /\ WF_vars(\E p \in proposals : /\ p.id = id
                                             /\ p.ballot = MaxBallot
                                             /\ Accept(r, p))

Progress == \A id \in Id : <>(CommittedAs(id) # {})
=============================================================================
