--------------------------- MODULE MCPBFTFeatures ---------------------------
(*****************************************************************************)
(* The model in which `comitia check pbft' samples PBFT: no schedule, and    *)
(* all properties and lemmas.                                                *)
(*****************************************************************************)
EXTENDS MCPBFT, PBFTLemmas

CONSTANT Patient  \* TRUE if a view ends only after a batch is prepared in it.

\* With more replicas, there are too many sets of VIEW-CHANGE messages to try.
ASSUME N <= 7

(*****************************************************************************)
(* A replacement for Byzantine: the primaries of F views, from v on.         *)
(*****************************************************************************)
PrimariesFrom(v) == {Primary(v + k - 1) : k \in 1..F}

(*****************************************************************************)
(* A replacement for Batch. The long batch has requests of two clients, and  *)
(* one of them twice.                                                        *)
(*****************************************************************************)
FewBatches ==
  LET first == CHOOSE r \in Request : r.timestamp = 1
      other == CHOOSE r \in Request :
                 /\ r.timestamp = 1
                 /\ r.client # first.client \/ Client = {r.client}
      last  == [first EXCEPT !.timestamp = MaxTimestamp]
  IN  {Null, <<first, other, first>>, <<last>>}

(*****************************************************************************)
(* A new view may use any subset of the VIEW-CHANGE messages, so the search  *)
(* stops where the faulty replicas can forge too many. No replica depends on *)
(* an answer, so it also stops at the first one.                             *)
(*****************************************************************************)
Bounds ==
  /\ Cardinality(Byzantine) * Cardinality(Checkpoints)
       * 2 ^ Cardinality(Provable(MaxView)) <= 8
  /\ answers = {}
  /\ Patient => \A i \in Correct :
                   view[i] > 0 => \E m \in Sent({"COMMIT"}) : m.view + 1 = view[i]
=============================================================================
