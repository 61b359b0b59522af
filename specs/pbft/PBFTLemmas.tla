----------------------------- MODULE PBFTLemmas -----------------------------
(*****************************************************************************)
(* The steps from the agreement of PBFTCore to the properties of PBFT. A     *)
(* wrong rule violates one of them many steps before two replicas disagree.  *)
(*                                                                           *)
(* The lemmas define certificates and execution independently of the         *)
(* actions. A mistake in a shared definition would go unnoticed.             *)
(*****************************************************************************)
EXTENDS PBFT
-----------------------------------------------------------------------------
Sent(types) == {m \in messages : m.type \in types}

(*****************************************************************************)
(* A quorum has sent messages of these types for b at n in view v.           *)
(*****************************************************************************)
Certified(types, v, n, b) ==
  LET matching == {m \in Sent(types) : m.view = v /\ m.seqno = n /\ m.batch = b}
  IN  Cardinality({m.sender : m \in matching} \cup Byzantine)
        >= IF types = {"COMMIT"} THEN CommitQuorumSize ELSE PrepareQuorumSize

(*****************************************************************************)
(* The batches that are committed at n. By the agreement of the core, there  *)
(* is at most one.                                                           *)
(*****************************************************************************)
Chosen(n) ==
  {m.batch : m \in {m \in Sent({"COMMIT"}) :
                      m.seqno = n /\ Certified({"COMMIT"}, m.view, n, m.batch)}}

ChosenUpTo(n) == \A k \in 1..n : Cardinality(Chosen(k)) = 1

(*****************************************************************************)
(* The requests that are committed up to n, in order, and the state of a     *)
(* single server that receives them. It executes those whose timestamp       *)
(* exceeds all earlier ones of their client.                                 *)
(*****************************************************************************)
RECURSIVE Ordered(_)
Ordered(n) ==
  IF n = 0 THEN <<>> ELSE Ordered(n - 1) \o (CHOOSE b \in Chosen(n) : TRUE)

ServerState(n) ==
  LET log   == Ordered(n)
      fresh == {k \in 1..Len(log) : \A j \in 1..(k - 1) :
                  log[j].client = log[k].client
                    => log[j].timestamp < log[k].timestamp}
  IN  [p \in 1..Cardinality(fresh) |->
         log[CHOOSE k \in fresh : Cardinality(fresh \cap 1..k) = p]]

IsStateAt(n, state) == ChosenUpTo(n) /\ state = ServerState(n)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Each replica has the state of that server, which implies Agreement and    *)
(* ExactlyOnce. State transfers and restarts preserve this, because each     *)
(* checkpoint has that state too.                                            *)
(*****************************************************************************)
StatesAreChosen == \A i \in Correct : IsStateAt(executed[i], history[i])

CheckpointsAreChosen ==
  \A m \in Sent({"CHECKPOINT"}) : IsStateAt(m.seqno, m.state)

(*****************************************************************************)
(* Each reply has the result of that server. By AnswersTrue, so has each     *)
(* answer that a client accepts.                                             *)
(*****************************************************************************)
RepliesAreChosen ==
  \A m \in Sent({"REPLY"}) : \E n \in Seqno :
     /\ ChosenUpTo(n)
     /\ m.result \in DOMAIN ServerState(n)
     /\ m = Reply(m.sender, ServerState(n)[m.result], m.result)

(*****************************************************************************)
(* A VIEW-CHANGE accounts for each COMMIT that its sender ever sends in an   *)
(* earlier view: by its checkpoint, or by a report that is at least as       *)
(* recent. So every quorum of VIEW-CHANGEs accounts for each committed       *)
(* batch.                                                                    *)
(*****************************************************************************)
ViewChangesAreComplete ==
  \A m \in Sent({"VIEW-CHANGE"}), c \in Sent({"COMMIT"}) :
     c.sender = m.sender /\ c.view < m.view =>
       \/ c.seqno <= m.stable
       \/ \E b \in m.prepared : b[2] = c.seqno /\ b[1] >= c.view

(*****************************************************************************)
(* Its checkpoint is committed and its reports are prepared, so neither can  *)
(* displace a committed batch.                                               *)
(*****************************************************************************)
ViewChangesAreTrue ==
  \A m \in Sent({"VIEW-CHANGE"}) :
     /\ ChosenUpTo(m.stable)
     /\ \A b \in m.prepared :
           Certified({"PRE-PREPARE", "PREPARE"}, b[1], b[2], b[3])

(*****************************************************************************)
(* A replica has discarded its log up to its low water mark. Once it has the *)
(* state at that mark, it never loses these writes.                          *)
(*****************************************************************************)
StableStateIsDurable ==
  [][\A i \in Correct : executed[i] >= low[i] => executed'[i] >= low[i]]_vars
=============================================================================
