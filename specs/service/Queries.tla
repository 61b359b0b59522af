------------------------------ MODULE Queries ------------------------------
(***************************************************************************)
(* The delivery of one slow query or backup, which no session remembers.   *)
(* A member is silent while it works, just as one that hangs. So it sends  *)
(* a notice first. The client asks another member only if it has no notice,*)
(* and keeps listening to those that it has asked.                         *)
(*                                                                         *)
(* Assumption: the notice of a member that does not hang arrives within    *)
(* the client's patience. Otherwise a query may run on several members.    *)
(***************************************************************************)
EXTENDS Naturals

CONSTANTS Member, Hung, DroppedGuards

Guards == {"Notice", "OthersFirst"}

ASSUME Hung \subseteq Member /\ Hung # Member /\ DroppedGuards \subseteq Guards

VARIABLES asked, started, isAnswered

vars == <<asked, started, isAnswered>>

Init == asked = {} /\ started = {} /\ isAnswered = FALSE

\* The client's patience has run out.
Ask == /\ asked \subseteq Hung \cup (IF "Notice" \in DroppedGuards THEN started ELSE {})
       /\ \E m \in (IF "OthersFirst" \in DroppedGuards THEN Member ELSE Member \ asked) :
              asked' = (IF "OthersFirst" \in DroppedGuards THEN {} ELSE asked) \cup {m}
       /\ UNCHANGED <<started, isAnswered>>

Start == \E m \in asked \ Hung : started' = started \cup {m} /\ UNCHANGED <<asked, isAnswered>>

Answer == asked \cap started # {} /\ isAnswered' = TRUE /\ UNCHANGED <<asked, started>>

Next == Ask \/ Start \/ Answer

Spec == Init /\ [][Next]_vars /\ WF_vars(Next)

RunsOnce == (\A a, b \in started : a = b) /\ (isAnswered => started # {})

IsAnswered == <>isAnswered
=============================================================================
