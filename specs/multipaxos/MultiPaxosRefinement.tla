------------------------ MODULE MultiPaxosRefinement ------------------------
(*****************************************************************************)
(* Multi-Paxos refines Paxos, slot by slot: under the mapping below, what    *)
(* happens in each slot is a behaviour of Paxos.tla. That module is in the   *)
(* folder ../paxos.                                                          *)
(*                                                                           *)
(* An acceptor of Multi-Paxos forgets votes when it trims its log, and       *)
(* stores proposals that it has fetched without voting for them. So the      *)
(* mapping takes an acceptor's last vote from `votes', not from its log.     *)
(*                                                                           *)
(* Multi-Paxos discards the promises of a ballot when it elects the leader,  *)
(* but Paxos needs them until the leader proposes in the slot. A history     *)
(* variable keeps them.                                                      *)
(*****************************************************************************)
EXTENDS MultiPaxos

CONSTANT None   \* The value of a vote that was not cast, in Paxos.
VARIABLE joined \* joined[a] is the set of ballots that a has ever promised.

historyVars == <<vars, joined>>

HistorySpec ==
  /\ Init /\ joined = [a \in Acceptor |-> {}]
  /\ [][/\ Next
        /\ joined' = [a \in Acceptor |-> (joined[a] \cup {promised'[a]}) \ {0}]
       ]_historyVars
-----------------------------------------------------------------------------
ProposalsIn(s) ==
  {[ballot |-> p.ballot, value |-> p.value] : p \in VotesIn(proposals, s)}

(*****************************************************************************)
(* The proposals for which acceptor a has voted in slot s.                   *)
(*****************************************************************************)
VotedFor(a, s) ==
  {p \in ProposalsIn(s) :
     [acceptor |-> a, ballot |-> p.ballot, slot |-> s] \in votes}

Latest(P) == IF P = {} THEN [ballot |-> 0, value |-> None]
                       ELSE CHOOSE p \in P : \A q \in P : q.ballot <= p.ballot

VotesOfSlot(s) ==
  UNION {{[acceptor |-> a, ballot |-> p.ballot, value |-> p.value] :
            p \in VotedFor(a, s)} : a \in Acceptor}

(*****************************************************************************)
(* An acceptor that votes in a new ballot promises that ballot for all other *)
(* slots.                                                                    *)
(*****************************************************************************)
PromisesOfSlot(s) ==
  UNION {{[acceptor |-> a, ballot |-> b,
           last |-> Latest({p \in VotedFor(a, s) : p.ballot < b})] :
            b \in joined[a] \ {p.ballot : p \in ProposalsIn(s)}} :
           a \in Acceptor}

InSlot(s) == INSTANCE Paxos WITH
  Value         <- Value \cup {NoOp},
  DroppedGuards <- {},
  accepted      <- [a \in Acceptor |-> Latest(VotedFor(a, s))],
  promises      <- PromisesOfSlot(s),
  proposals     <- ProposalsIn(s),
  votes         <- VotesOfSlot(s)

(*****************************************************************************)
(* Together these say \A s \in Slot : InSlot(s)!Spec, in a form that is      *)
(* checked step by step.                                                     *)
(*****************************************************************************)
StartsAsPaxos == Init => \A s \in Slot : InSlot(s)!Init

RefinesPaxos ==
  [][\A s \in Slot : InSlot(s)!vars' = InSlot(s)!vars \/ InSlot(s)!Next
    ]_historyVars
=============================================================================
