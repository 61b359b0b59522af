--------------------------- MODULE MCEPaxosAnswers --------------------------
(*****************************************************************************)
(* A property of the steps of EPaxosReads that answer reads.                 *)
(*****************************************************************************)
EXTENDS MCEPaxosReads

AllRead == TRUE

(*****************************************************************************)
(* Bounds for five replicas: only the writer and the reader learn the        *)
(* outcome, and there are at most three reports.                             *)
(*****************************************************************************)
FewReports ==
  /\ \A r \in Replica \ {Reader} : lastRound[r] = 0
  /\ \A r \in Replica \ {Submitter, Reader}, id \in Id : ~ IsCommittedAt(r, id)
  /\ Cardinality(reports) <= 3

(*****************************************************************************)
(* A read is answered from a state that has every command that was executed  *)
(* anywhere when the read arrived.                                           *)
(*****************************************************************************)
AnswersAreCurrent ==
  [][reads' \subseteq reads =>
       \A read \in reads \ reads', q \in Replica :
          read.floor[q] <= executed[read.reader][q]]_allVars
=============================================================================
