-------------------------- MODULE MCHotStuffLemmas --------------------------
(*****************************************************************************)
(* Lemmas that relate a replica's variables to the votes cast, in chained    *)
(* and in basic HotStuff. A wrong rule breaks a lemma within smaller bounds  *)
(* than it breaks Agreement. The name of a block is the set of the views in  *)
(* its chain.                                                                *)
(*****************************************************************************)
EXTENDS MCHotStuff

AlwaysFaulty(v) == r4

(*****************************************************************************)
(* A leader may also try a name that is taken, that of the parent.           *)
(*****************************************************************************)
ChainOrTaken(v, p) == Chain(v, p) \cup {p}

(*****************************************************************************)
(* In a trace, a vote may name any block and any parent. Next has only the   *)
(* pairs that fit, once Names is finite.                                     *)
(*****************************************************************************)
AnyVote == \E i \in Correct, x, p \in blocks : SendVote(i, x.name, p.name)

AnyVoteSpec == Init /\ [][Next \/ AnyVote]_vars

Last(b)     == Core!ViewOf[b]
ParentOf(b) == Core!Parent[b]

HasCertificate(b, q) ==
  \/ b = Genesis
  \/ Core!Certifies({x.voter : x \in {x \in votes : x.block = b /\ x.phase = q}})
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A name identifies a block, and only a faulty leader has two blocks in a   *)
(* view.                                                                     *)
(*****************************************************************************)
BlocksFormTree ==
  \A x \in blocks :
     /\ x.view = Last(x.name) /\ x.parent = ParentOf(x.name)
     /\ \A y \in blocks \ {x} : y.view = x.view => Leader(x.view) \in Byzantine

VotesAreJustified ==
  \A x \in votes :
     /\ x.view = Last(x.block)
     /\ x.view <= voted[x.voter]
     /\ IF x.phase = 1 THEN HasCertificate(ParentOf(x.block), 1)
                       ELSE HasCertificate(x.block, x.phase - 1)

(*****************************************************************************)
(* A replica's highest certificate exists, and is no older than its lock, so *)
(* a leader that hears of it can unlock the replica.                         *)
(*****************************************************************************)
HighIsCertified ==
  \A i \in Correct : /\ HasCertificate(high[i], phase[i])
                     /\ HasCertificate(locked[i], IF Phases = 1 THEN 1 ELSE 2)
                     /\ Last(locked[i]) <= Last(high[i])

(*****************************************************************************)
(* A replica whose vote can help to commit a block is locked on that block,  *)
(* or on a later one.                                                        *)
(*****************************************************************************)
VotersAreLocked ==
  \A x \in votes :
     x.phase = Phases =>
       Last(locked[x.voter]) >=
         Last(IF Phases = 1 THEN Core!First[x.block] ELSE x.block)

(*****************************************************************************)
(* A replica has committed a chain from Genesis, without gaps, that          *)
(* certificates commit.                                                      *)
(*****************************************************************************)
CommittedIsChosen ==
  \A i \in Correct : \A k \in DOMAIN committed[i] :
     LET b == committed[i][k]
     IN  /\ b # Genesis
         /\ ParentOf(b) = IF k = 1 THEN Genesis ELSE committed[i][k - 1]
         /\ \E x \in blocks :
               /\ HasCertificate(x.name, Phases)
               /\ IF Phases = 1
                    THEN Core!Commits(x.name) /\ Core!Extends(Core!First[x.name], b)
                    ELSE Core!Extends(x.name, b)

(*****************************************************************************)
(* Faulty replicas cannot rush a correct one through the views: a correct    *)
(* replica has finished each view that it has left.                          *)
(*****************************************************************************)
NoViewSkipped ==
  \A i \in Correct : \A v \in 1..(view[i] - 1) :
     \/ \E j \in Correct : v \in timeouts[j]
     \/ \E x \in votes : x.view = v /\ x.phase = Phases

(*****************************************************************************)
(* A replica never returns to an earlier view, certificate or lock.          *)
(*****************************************************************************)
NeverBack ==
  [][\A i \in Correct :
        /\ view[i] <= view'[i]
        /\ Last(locked[i]) <= Last(locked'[i])
        /\ \/ Last(high[i]) < Last(high'[i])
           \/ high[i] = high'[i] /\ phase[i] <= phase'[i]]_vars
=============================================================================
