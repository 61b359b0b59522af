--------------------------- MODULE MCPaxosAnswers ---------------------------
(*****************************************************************************)
(* Properties of the slots of PaxosReads, and of the steps that answer       *)
(* reads.                                                                    *)
(*****************************************************************************)
EXTENDS MCPaxosReads

StateOf(s) ==
  CASE s = slot            -> vars
    [] s \in DOMAIN others -> others[s]
    [] OTHER               -> <<[a \in Acceptor |-> 0],
                                [a \in Acceptor |-> NoVote], {}, {}, {}>>

(*****************************************************************************)
(* Slots are independent: a step changes only the current one, and a turn    *)
(* neither loses nor invents anything.                                       *)
(*****************************************************************************)
SlotsAreIndependent ==
  [][\A s \in Slot :
        StateOf(s)' # StateOf(s) => s = slot /\ s = slot']_allVars

(*****************************************************************************)
(* Every applied slot has a chosen value. These models have one ballot.      *)
(*****************************************************************************)
AppliedIsChosen ==
  \A s \in 1..applied : {w.acceptor : w \in StateOf(s)[5]} \in CommitQuorums

AppliedGrows == [][applied <= applied']_allVars

(*****************************************************************************)
(* A read is answered from a slot that is no older than any that was applied *)
(* when the read arrived.                                                    *)
(*****************************************************************************)
AnswersAreCurrent ==
  [][reads' \subseteq reads =>
       \A read \in reads \ reads' : read.floor <= slot /\ Chosen # {}]_allVars
=============================================================================
