------------------------------ MODULE HotStuff ------------------------------
(*****************************************************************************)
(* HotStuff at the level of messages. Replicas agree on a chain of blocks.   *)
(* In each view a leader proposes a block, and the replicas vote for it. The *)
(* votes of a quorum form a certificate.                                     *)
(*                                                                           *)
(*   - In basic HotStuff, a view has three phases: prepare, pre-commit and   *)
(*     commit. In each, the replicas vote for the block that the previous    *)
(*     phase certified. The last certificate commits the block.              *)
(*   - In chained HotStuff, a view has one phase, and the following blocks   *)
(*     serve as the other phases. A block is committed when it, its child    *)
(*     and its grandchild are certified in three consecutive views.          *)
(*                                                                           *)
(* This module refines HotStuffCore and BasicHotStuffCore, by the mappings   *)
(* below.                                                                    *)
(*                                                                           *)
(* Source:                                                                   *)
(*                                                                           *)
(*   [H]  M. Yin, D. Malkhi, M. K. Reiter, G. Golan Gueta, I. Abraham.       *)
(*        HotStuff: BFT consensus with linearity and responsiveness. PODC    *)
(*        2019. Numbers refer to its algorithms.                             *)
(*                                                                           *)
(* Signatures cannot be forged. A correct replica's message exists iff the   *)
(* replica has sent it. A faulty replica's message exists whenever a step    *)
(* needs it, whatever its content. That covers equivocation, forged          *)
(* certificates and silence. Any replica may receive a message at any time   *)
(* after it was sent, or never.                                              *)
(*                                                                           *)
(* Each action is one step of one replica, with the message that it sends.   *)
(* The replica persists its variables before it sends the message, and       *)
(* recovers them after a crash. A read is ordered like any other command.    *)
(*                                                                           *)
(* Time is not modelled: a replica may time out at any moment. HotStuffSync  *)
(* adds timing assumptions.                                                  *)
(*****************************************************************************)
EXTENDS HotStuffReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Phases,   \* The number of phases per view: 1 in chained HotStuff, 3 in basic.
  Genesis   \* The name of the block that all chains begin with.

(*****************************************************************************)
(* The guards that a model may drop: see HotStuffReplicas.                   *)
(*****************************************************************************)
Guards ==
  { "PersistVotes",  \* A replica's last voted view survives a restart,
    "PersistLock" }  \*   as does its lock.

ASSUME ProtocolAssumption == /\ Phases \in {1, 3}
                             /\ DroppedGuards \subseteq Guards

(*****************************************************************************)
(* A block is identified by its name, a digest. Names(v, p) has a name for   *)
(* each possible content of a block of view v with parent p. A model         *)
(* replaces these sets with finite ones.                                     *)
(*****************************************************************************)
Names(v, p) == STRING

Block == STRING
View  == Nat \ {0}
-----------------------------------------------------------------------------
VARIABLES
  blocks,     \* The names, views and parents of all blocks that correct
              \*   replicas have proposed or voted for, and of Genesis.
  votes,      \* The set of all votes that correct replicas have sent.
  timeouts,   \* timeouts[i] is the set of views in which i timed out.
  view,       \* view[i] is its view,
  voted,      \*   and voted[i] the last in which it voted or timed out.
  high,       \* high[i] is the block of its highest certificate,
  phase,      \*   and phase[i] the phase of that certificate.
  locked,     \* locked[i] is the block that it is locked on.
  committed   \* committed[i] is the sequence of blocks that it has committed.

vars ==
  <<blocks, votes, timeouts, view, voted, high, phase, locked, committed>>

Init ==
  /\ blocks = {[name |-> Genesis, view |-> 0, parent |-> Genesis]}
  /\ votes = {}
  /\ timeouts = [i \in Correct |-> {}]
  /\ view = [i \in Correct |-> 1]
  /\ voted = [i \in Correct |-> 0]
  /\ high = [i \in Correct |-> Genesis]
  /\ phase = [i \in Correct |-> 1]
  /\ locked = [i \in Correct |-> Genesis]
  /\ committed = [i \in Correct |-> <<>>]

TypeOK ==
  /\ \A x \in blocks :
        x \in [name : Block, view : View \cup {0}, parent : Block]
  /\ \A x \in votes :
        x \in [voter : Correct, view : View, phase : 1..Phases, block : Block]
  /\ timeouts \in [Correct -> SUBSET View]
  /\ view \in [Correct -> View]
  /\ voted \in [Correct -> View \cup {0}]
  /\ high \in [Correct -> Block]
  /\ phase \in [Correct -> 1..Phases]
  /\ locked \in [Correct -> Block]
  /\ committed \in [Correct -> Seq(Block)]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The tree of blocks.                                                       *)
(*****************************************************************************)
Named(b)  == {x \in blocks : x.name = b}
ViewOf(b) == (CHOOSE x \in Named(b) : TRUE).view
Parent(b) == (CHOOSE x \in Named(b) : TRUE).parent

(*****************************************************************************)
(* True iff the chain of b contains c.                                       *)
(*****************************************************************************)
RECURSIVE Extends(_, _)
Extends(b, c) ==
  IF ViewOf(b) <= ViewOf(c) THEN b = c ELSE Extends(Parent(b), c)

(*****************************************************************************)
(* The blocks after c in the chain of b, which extends c.                    *)
(*****************************************************************************)
RECURSIVE Branch(_, _)
Branch(c, b) == IF b = c THEN <<>> ELSE Append(Branch(c, Parent(b)), b)

Later(b, c) == IF ViewOf(c) > ViewOf(b) THEN c ELSE b
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Certificates: a quorum has voted for b in phase q, or has timed out of    *)
(* view v.                                                                   *)
(*****************************************************************************)
IsQuorum(S) == Cardinality(S \cup Byzantine) >= Quorum

Certified(b, q) ==
  IsQuorum({x.voter : x \in {x \in votes : x.block = b /\ x.phase = q}})

GivenUp(v) == IsQuorum({i \in Correct : v \in timeouts[i]})

Vote(i, q, b) == [voter |-> i, view |-> view[i], phase |-> q, block |-> b]

(*****************************************************************************)
(* In basic HotStuff, the certificate of the last phase commits b ([H] 2).   *)
(* In chained HotStuff, the certificate of its grandchild does, if the three *)
(* blocks have consecutive views ([H] 5).                                    *)
(*****************************************************************************)
IsCommitted(b) ==
  IF Phases = 3
    THEN Certified(b, 3)
    ELSE \E x \in {x \in blocks : x.view = ViewOf(b) + 2} :
            /\ ViewOf(x.parent) = ViewOf(b) + 1
            /\ Parent(x.parent) = b
            /\ Certified(x.name, 1)

(*****************************************************************************)
(* Replica i learns that b is certified in phase q, and keeps the higher of  *)
(* this certificate and its own. It locks on a block whose first certificate *)
(* a quorum has seen: b itself from phase 2 on, or the parent of b in        *)
(* chained HotStuff ([H] 2, 5).                                              *)
(*****************************************************************************)
LockOf(b, q) == CASE Phases = 1 -> Parent(b)
                  [] q > 1      -> b
                  [] OTHER      -> Genesis

Take(i, b, q) ==
  /\ high' = [high EXCEPT ![i] = Later(@, b)]
  /\ phase' = [phase EXCEPT ![i] = CASE ViewOf(b) > ViewOf(high[i]) -> q
                                     [] b = high[i] /\ q > @         -> q
                                     [] OTHER                        -> @]
  /\ locked' = [locked EXCEPT ![i] = Later(@, LockOf(b, q))]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Replica i enters a later view v. A certificate has ended view v - 1: a    *)
(* quorum has voted in its last phase, or has timed out.                     *)
(*****************************************************************************)
EnterView(i, v) ==
  /\ v > view[i]
  /\ \/ \E x \in {x \in blocks : x.view = v - 1} : Certified(x.name, Phases)
     \/ GivenUp(v - 1)
  /\ view' = [view EXCEPT ![i] = v]
  /\ UNCHANGED <<blocks, votes, timeouts, voted, high, phase, locked,
                 committed>>

(*****************************************************************************)
(* The leader i proposes one block b in its view. The parent is the block of *)
(* its highest certificate ([H] 4).                                          *)
(*****************************************************************************)
Propose(i, b) ==
  /\ i = Leader(view[i])
  /\ ViewOf(high[i]) < view[i]
  /\ {x \in blocks : x.view = view[i]} = {}
  /\ Named(b) = {}
  /\ b \in Names(view[i], high[i])
  /\ blocks' = blocks \cup
                  {[name |-> b, view |-> view[i], parent |-> high[i]]}
  /\ UNCHANGED <<votes, timeouts, view, voted, high, phase, locked, committed>>

(*****************************************************************************)
(* Block b is proposed in view v with parent p. A faulty leader may propose  *)
(* any block whose name is not taken.                                        *)
(*****************************************************************************)
IsProposed(b, v, p) ==
  IF Named(b) = {} THEN Leader(v) \in Byzantine /\ b \in Names(v, p)
                   ELSE ViewOf(b) = v /\ Parent(b) = p

(*****************************************************************************)
(* Replica i votes for the block b with parent p, proposed in its view, and  *)
(* learns the certificate of p from the proposal. Its lock allows the vote   *)
(* if p extends the locked block or is newer ([H] 1, 5).                     *)
(*****************************************************************************)
SendVote(i, b, p) ==
  /\ voted[i] < view[i]
  /\ Named(p) # {}
  /\ IsProposed(b, view[i], p)
  /\ ViewOf(p) < view[i]
  /\ p = Genesis \/ Certified(p, 1)
  /\ (Extends(p, locked[i]) \/ ViewOf(p) > ViewOf(locked[i])) = TRUE
  /\ blocks' = blocks \cup {[name |-> b, view |-> view[i], parent |-> p]}
  /\ votes' = votes \cup {Vote(i, 1, b)}
  /\ voted' = [voted EXCEPT ![i] = view[i]]
  /\ Take(i, p, 1)
  /\ UNCHANGED <<timeouts, view, committed>>

(*****************************************************************************)
(* In a later phase q of its view, replica i votes for the block b that the  *)
(* previous phase certified ([H] 2). It need not have voted in that phase.   *)
(*****************************************************************************)
Confirm(i, b, q) ==
  /\ Named(b) # {}
  /\ ViewOf(b) = view[i]
  /\ view[i] \notin timeouts[i]
  /\ \A x \in {x \in votes : x.view = view[i]} : x.voter = i => x.phase < q
  /\ Certified(b, q - 1)
  /\ votes' = votes \cup {Vote(i, q, b)}
  /\ voted' = [voted EXCEPT ![i] = view[i]]
  /\ Take(i, b, q - 1)
  /\ UNCHANGED <<blocks, timeouts, view, committed>>

(*****************************************************************************)
(* Replica i times out, and casts no more votes in its view.                 *)
(*****************************************************************************)
SendTimeout(i) ==
  /\ view[i] \notin timeouts[i]
  /\ timeouts' = [timeouts EXCEPT ![i] = @ \cup {view[i]}]
  /\ voted' = [voted EXCEPT ![i] = view[i]]
  /\ UNCHANGED <<blocks, votes, view, high, phase, locked, committed>>

(*****************************************************************************)
(* Replica i learns a certificate for b without voting, which raises its     *)
(* highest certificate or its lock.                                          *)
(*****************************************************************************)
Learn(i, b) ==
  /\ Named(b) # {}
  /\ \E q \in 1..Phases : Certified(b, q) /\ Take(i, b, q)
  /\ <<high, phase, locked>>' # <<high, phase, locked>>
  /\ UNCHANGED <<blocks, votes, timeouts, view, voted, committed>>

(*****************************************************************************)
(* Replica i commits b and its uncommitted ancestors.                        *)
(*****************************************************************************)
LastCommitted(i) ==
  IF committed[i] = <<>> THEN Genesis ELSE committed[i][Len(committed[i])]

Commit(i, b) ==
  /\ Named(b) # {}
  /\ b # LastCommitted(i)
  /\ IsCommitted(b)
  /\ Extends(b, LastCommitted(i))
  /\ committed' = [committed EXCEPT ![i] = @ \o Branch(LastCommitted(i), b)]
  /\ UNCHANGED <<blocks, votes, timeouts, view, voted, high, phase, locked>>

(*****************************************************************************)
(* State transfer: i loads a snapshot that ends with the block b. A correct  *)
(* replica has signed it, and so has committed b.                            *)
(*****************************************************************************)
Transfer(i, b) ==
  /\ \E j \in Correct :
        \E h \in (Len(committed[i]) + 1)..Len(committed[j]) :
           /\ committed[j][h] = b
           /\ committed' = [committed EXCEPT ![i] =
                               @ \o SubSeq(committed[j], Len(@) + 1, h)]
  /\ UNCHANGED <<blocks, votes, timeouts, view, voted, high, phase, locked>>

(*****************************************************************************)
(* Replica i crashes and restarts. All of its variables are durable, so      *)
(* nothing changes unless a model drops a guard.                             *)
(*****************************************************************************)
Restart(i) ==
  /\ voted' = IF Kept("PersistVotes") THEN voted ELSE [voted EXCEPT ![i] = 0]
  /\ locked' = IF Kept("PersistLock") THEN locked
                                      ELSE [locked EXCEPT ![i] = Genesis]
  /\ UNCHANGED <<blocks, votes, timeouts, view, high, phase, committed>>

Next ==
  \E i \in Correct :
     \/ \E v \in View : EnterView(i, v)
     \/ \E b \in Names(view[i], high[i]) : Propose(i, b)
     \/ \E p \in Block : \E b \in Names(view[i], p) : SendVote(i, b, p)
     \/ \E b \in Block, q \in 2..Phases : Confirm(i, b, q)
     \/ SendTimeout(i)
     \/ \E b \in Block : Learn(i, b) \/ Commit(i, b) \/ Transfer(i, b)
     \/ Restart(i)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The refinement mappings. HotStuffCore identifies a block with the set of  *)
(* views in its chain. BasicHotStuffCore covers only the first decision, so  *)
(* a block maps to its branch, which is named after the first block above    *)
(* Genesis.                                                                  *)
(*****************************************************************************)
RECURSIVE ViewsOf(_), BranchOf(_)
ViewsOf(b) == IF b = Genesis THEN {} ELSE ViewsOf(Parent(b)) \cup {ViewOf(b)}
BranchOf(b) == IF Parent(b) = Genesis THEN b ELSE BranchOf(Parent(b))

VotesOf(i) == {x \in votes : x.voter = i}

CoreVotes == [i \in Correct |-> {ViewsOf(x.block) : x \in VotesOf(i)}]

BasicVotes ==
  [i \in Correct |->
     {<<x.view, x.phase, BranchOf(x.block)>> : x \in VotesOf(i)}]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Agreement: of any two correct replicas' committed sequences, one is a     *)
(* prefix of the other.                                                      *)
(*****************************************************************************)
Agreement ==
  \A i, j \in Correct : \A k \in DOMAIN committed[i] \cap DOMAIN committed[j] :
     committed[i][k] = committed[j][k]
=============================================================================
