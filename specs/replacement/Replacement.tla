---------------------------- MODULE Replacement ----------------------------
(***************************************************************************)
(* `comitia replace` under a protocol with fixed members. A command seals  *)
(* a quorum, exports the state through the log, makes the seals final, and *)
(* installs a successor: a new cluster that begins with that state.        *)
(*                                                                         *)
(* The protocol is abstract: a member that can talk to a quorum can decide,*)
(* and a barrier follows all that is decided. One write stands for all.    *)
(* The members outside the sealed quorum, the replaced one included, keep  *)
(* running and never hear of the replacement. Commands run concurrently,   *)
(* and may stop for ever at any step. Each request arrives at most once,   *)
(* after any delay. A cancellation may arrive at any time.                 *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS Member,
          Command,      \* each run of the command is known by the name of its successor
          QuorumSize,
          Tolerated,    \* a client believes Tolerated + 1 replies; 0 unless the protocol is Byzantine
          Faulty,       \* these confirm every request, and ignore their seals
          DroppedGuards

Guards == {"Quorum", "Withhold", "Exclude", "OneSeal",
           "UnbrokenSeal", "FinalSeal", "AbandonFirst", "FaultBound"}

ASSUME /\ Faulty \subseteq Member /\ Cardinality(Faulty) <= Tolerated
       /\ 2 * QuorumSize > Cardinality(Member) + Tolerated
       /\ DroppedGuards \subseteq Guards

Dropped(guard) == guard \in DroppedGuards

VARIABLES executed,   \* the members that have executed the write
          replied,    \* the members that have sent its result to the client
          seal,       \* for each member, the command that has sealed it, as a set of at most one
          final,      \* the members whose seal is final
          phase,      \* for each command, how far it has come
          group,      \* for each command, the members that it seals
          confirmed,  \* for each command, the members that have confirmed its current request
          saved,      \* the commands whose export has the write
          abandoned   \* the commands that have failed, or whose draft of the cluster file is cancelled

write == <<executed, replied>>
seals == <<seal, final>>
commands == <<phase, group, confirmed, saved, abandoned>>
vars == <<write, seals, commands>>

TypeOK == /\ executed \cup replied \cup final \subseteq Member
          /\ seal \in [Member -> SUBSET Command]
          /\ phase \in [Command -> {"idle", "sealing", "exported", "installed"}]
          /\ group \in [Command -> SUBSET Member]
          /\ confirmed \in [Command -> SUBSET Member]
          /\ saved \cup abandoned \subseteq Command

Init == /\ executed = {} /\ replied = {} /\ final = {} /\ saved = {} /\ abandoned = {}
        /\ seal = [m \in Member |-> {}]
        /\ phase = [c \in Command |-> "idle"]
        /\ group = [c \in Command |-> {}]
        /\ confirmed = [c \in Command |-> {}]

-----------------------------------------------------------------------------
\* A sealed member talks only within its group, and to nobody once the seal is final.
Admits(m, n) == Dropped("Exclude") \/ (m \notin final /\ \A c \in seal[m] : n \in group[c])
Contacts(m) == {m} \cup {n \in Member : Admits(m, n) /\ Admits(n, m)}
CanDecide(m) == Cardinality(Contacts(m)) >= QuorumSize

\* A member decides the write, or learns it. A seal does not stop a write that is under way.
Execute(m) == /\ m \notin executed
              /\ CanDecide(m) \/ Contacts(m) \cap executed # {}
              /\ executed' = executed \cup {m}
              /\ UNCHANGED <<replied, seals, commands>>

Reply(m) == /\ m \in executed \ (replied \cup Faulty)
            /\ seal[m] = {} \/ Dropped("Withhold")
            /\ replied' = replied \cup {m}
            /\ UNCHANGED <<executed, seals, commands>>

\* "FaultBound" is an assumption, which no command can check: a faulty member can pass
\* decisions on to the members outside the group, so those count as faulty too.
Begin(c, Q) == /\ phase[c] = "idle"
               /\ Cardinality(Q) >= QuorumSize \/ Dropped("Quorum")
               /\ Faulty \cap Q = {} \/ Cardinality(Faulty \cup (Member \ Q)) <= Tolerated \/ Dropped("FaultBound")
               /\ phase' = [phase EXCEPT ![c] = "sealing"]
               /\ group' = [group EXCEPT ![c] = Q]
               /\ UNCHANGED <<write, seals, confirmed, saved, abandoned>>

Awaited(c) == group[c] \ (confirmed[c] \cup Faulty)
Confirm(c, m) == /\ m \in Awaited(c)
                 /\ confirmed' = [confirmed EXCEPT ![c] = @ \cup {m}]
                 /\ UNCHANGED <<write, phase, group, saved, abandoned>>

Seal(c, m) == /\ phase[c] = "sealing"
              /\ seal[m] = {} \/ Dropped("OneSeal")
              /\ Confirm(c, m)
              /\ seal' = [seal EXCEPT ![m] = {c}]
              /\ final' = final \ {m}

Export(c) == /\ phase[c] = "sealing"
             /\ Awaited(c) = {}
             /\ \E m \in Member : CanDecide(m)
             /\ phase' = [phase EXCEPT ![c] = "exported"]
             /\ confirmed' = [confirmed EXCEPT ![c] = {}]
             /\ saved' = IF executed # {} THEN saved \cup {c} ELSE saved
             /\ UNCHANGED <<write, seals, group, abandoned>>

\* The confirmation proves that the member has been sealed ever since before the export.
Finalise(c, m) == /\ phase[c] = "exported"
                  /\ seal[m] = {c} \/ Dropped("UnbrokenSeal")
                  /\ Confirm(c, m)
                  /\ seal' = [seal EXCEPT ![m] = {c}]
                  /\ final' = final \cup {m}

\* Install and Abandon rename the same draft, so only one of them can succeed.
Install(c) == /\ phase[c] = "exported"
              /\ Awaited(c) = {}
              /\ c \notin abandoned \/ Dropped("AbandonFirst")
              /\ phase' = [phase EXCEPT ![c] = "installed"]
              /\ UNCHANGED <<write, seals, group, confirmed, saved, abandoned>>

Abandon(c) == /\ phase[c] = "exported" /\ c \notin abandoned
              /\ abandoned' = abandoned \cup {c}
              /\ UNCHANGED <<write, seals, phase, group, confirmed, saved>>

\* A cancellation arrives, or the request of a failed command. A restart changes nothing.
Unseal(m) == /\ seal[m] # {}
             /\ m \notin final \/ seal[m] \subseteq abandoned \/ Dropped("FinalSeal")
             /\ seal' = [seal EXCEPT ![m] = {}]
             /\ final' = final \ {m}
             /\ UNCHANGED <<write, commands>>

Next == \/ \E m \in Member : Execute(m) \/ Reply(m) \/ Unseal(m)
        \/ \E c \in Command : \/ \E Q \in (SUBSET Member) \ {{}, Member} : Begin(c, Q)
                              \/ \E m \in Member : Seal(c, m) \/ Finalise(c, m)
                              \/ Export(c) \/ Install(c) \/ Abandon(c)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
Installed == {c \in Command : phase[c] = "installed"}
IsAcknowledged == Cardinality(replied \cup Faulty) > Tolerated

NoLostWrite == IsAcknowledged => Installed \subseteq saved
OneSuccessor == Cardinality(Installed) <= 1

\* Reads need a quorum too, so the old cluster serves no stale one.
OldClusterHasStopped == Installed # {} => \A m \in Member : ~CanDecide(m)

\* A witness, which must be violated: a successor inherits an acknowledged write.
NeverReplaced == ~(IsAcknowledged /\ Installed # {})
=============================================================================
