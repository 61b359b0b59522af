------------------------------ MODULE Versions ------------------------------
(***************************************************************************)
(* Changing the code of a service while it runs, over an abstract          *)
(* replicated log.                                                         *)
(*                                                                         *)
(* A member's program has one or more versions of a class. The version in  *)
(* effect is replicated state: an entry of the log raises it, once every   *)
(* member has offered the next one.                                        *)
(*                                                                         *)
(* An operator may also edit the code without declaring a version, or give *)
(* the constructor other arguments. A member cannot see that in its        *)
(* program. So it stores its first state, records the states that it has   *)
(* reached, and serves again only once it has reproduced its last record.  *)
(***************************************************************************)
EXTENDS Naturals, Sequences

CONSTANTS
    Member,
    MaxVersion,
    MaxLog,
    First,          \* the states that a constructor may make; the cluster began with 1
    Edit,           \* the positions at which edited code may have another effect; 0 is no edit
    DroppedGuards

Guards == {"Position", "AllOffer", "NextVersion", "KnownVersion", "StoredFirst", "SameFirst",
           "Replay", "VerifiedSave", "VerifiedRecord", "CleanStop"}
ASSUME DroppedGuards \subseteq Guards /\ 1 \in First /\ 0 \in Edit

VARIABLES
    log,        \* each entry is Call, or the version that is to take effect
    program,    \* each member's program, or Down
    state,      \* each member's state; its trail has the effect of every entry so far
    first,      \* the first state in each member's folder, or None
    recorded,   \* the last state that each member has recorded in its folder
    offered,    \* the highest version that each member has offered
    snapshots,  \* the saved states, which any member may load
    stoppedAt   \* history: each member's position at its last clean stop

vars == <<log, program, state, first, recorded, offered, snapshots, stoppedAt>>

Call == 0
None == 0
Wrong == 0      \* the effect of edited code; any other effect is the version that had it
Version == 1..MaxVersion
Down == [oldest |-> None, latest |-> None, edit |-> None]
Max(a, b) == IF a < b THEN b ELSE a

Blank(f) == [first |-> f, version |-> 1, trail |-> <<>>]
Position(s) == Len(s.trail)
IsUp(m) == program[m] # Down
Has(m, v) == v \in program[m].oldest..program[m].latest

(* A member that is behind its record is still replaying. *)
IsVerified(m) == Position(state[m]) >= Position(recorded[m])

Init ==
    /\ log = <<>>
    /\ program = [m \in Member |-> Down]
    /\ state = [m \in Member |-> Blank(None)]
    /\ first = [m \in Member |-> None]
    /\ recorded = [m \in Member |-> Blank(None)]
    /\ offered = [m \in Member |-> 1]
    /\ snapshots = {}
    /\ stoppedAt = [m \in Member |-> 0]

-----------------------------------------------------------------------------
(* A member starts with the versions oldest..latest, and a constructor     *)
(* that makes f. CleanStop refuses edited code for the entries that a      *)
(* member applied between its last record and a crash.                     *)
Start(m, oldest, latest, f, edit) ==
    LET kept == IF first[m] = None \/ "StoredFirst" \in DroppedGuards THEN f ELSE first[m]
    IN  /\ ~IsUp(m)
        /\ edit <= Max(stoppedAt[m], Position(recorded[m])) \/ "CleanStop" \in DroppedGuards
        /\ program' = [program EXCEPT ![m] = [oldest |-> oldest, latest |-> latest, edit |-> edit]]
        /\ first' = [first EXCEPT ![m] = IF @ = None THEN f ELSE @]
        /\ state' = [state EXCEPT ![m] = Blank(kept)]
        /\ offered' = [offered EXCEPT ![m] = Max(@, latest)]
        /\ UNCHANGED <<log, recorded, snapshots, stoppedAt>>

Halt(m) ==
    /\ program' = [program EXCEPT ![m] = Down]
    /\ state' = [state EXCEPT ![m] = Blank(None)]

Crash(m) ==
    /\ Halt(m)
    /\ UNCHANGED <<log, first, recorded, offered, snapshots, stoppedAt>>

MayRecord(m) == Position(state[m]) > Position(recorded[m])

Record(m) ==
    /\ MayRecord(m) \/ (IsUp(m) /\ "VerifiedRecord" \in DroppedGuards)
    /\ recorded' = [recorded EXCEPT ![m] = state[m]]
    /\ UNCHANGED <<log, program, state, first, offered, snapshots, stoppedAt>>

(* A clean stop leaves nothing unrecorded. *)
Stop(m) ==
    /\ ~MayRecord(m)
    /\ Halt(m)
    /\ stoppedAt' = [stoppedAt EXCEPT ![m] = Max(@, Position(state[m]))]
    /\ UNCHANGED <<log, first, recorded, offered, snapshots>>

Decide(entry) ==
    /\ Len(log) < MaxLog
    /\ log' = Append(log, entry)
    /\ UNCHANGED <<program, state, first, recorded, offered, snapshots, stoppedAt>>

Submit == Decide(Call)

(* The entry for a version may be repeated, and may arrive late. *)
Propose(v) ==
    /\ (\A m \in Member : offered[m] >= v) \/ "AllOffer" \in DroppedGuards
    /\ Decide(v)

(* Members whose folders have different first states exchange no messages. *)
IsAdmitted(m) == IsUp(m) /\ (first[m] = 1 \/ "SameFirst" \in DroppedGuards)

(* The state of m after the next entry. *)
After(m) ==
    LET s == state[m]
        entry == log[Position(s) + 1]
        v == IF entry = s.version + 1 \/ (entry # Call /\ "NextVersion" \in DroppedGuards) THEN entry ELSE s.version
        code == IF Has(m, v) /\ "Position" \notin DroppedGuards THEN v ELSE program[m].latest
    IN  [s EXCEPT !.version = v, !.trail = Append(@, IF program[m].edit = Position(s) + 1 THEN Wrong ELSE code)]

Fits(m, s) ==
    /\ (Has(m, state[m].version) /\ Has(m, s.version)) \/ "KnownVersion" \in DroppedGuards
    /\ Position(s) # Position(recorded[m]) \/ s = recorded[m] \/ "Replay" \in DroppedGuards

HasEntry(m) == IsAdmitted(m) /\ Position(state[m]) < Len(log)

Apply(m) ==
    /\ HasEntry(m)
    /\ Fits(m, After(m))
    /\ state' = [state EXCEPT ![m] = After(m)]
    /\ UNCHANGED <<log, program, first, recorded, offered, snapshots, stoppedAt>>

(* The member stops, and says that its program does not fit the history. *)
Refuse(m) ==
    /\ HasEntry(m)
    /\ ~Fits(m, After(m))
    /\ Crash(m)

Save(m) ==
    /\ state[m].trail # <<>>
    /\ IsVerified(m) \/ "VerifiedSave" \in DroppedGuards
    /\ snapshots' = snapshots \cup {state[m]}
    /\ UNCHANGED <<log, program, state, first, recorded, offered, stoppedAt>>

Load(m, s) ==
    /\ Has(m, s.version)
    /\ state' = [state EXCEPT ![m] = s]
    /\ UNCHANGED <<log, program, first, recorded, offered, snapshots, stoppedAt>>

Next ==
    \/ Submit
    \/ \E v \in 2..MaxVersion : Propose(v)
    \/ \E m \in Member :
        \/ \E latest \in Version, f \in First, edit \in Edit : \E oldest \in 1..latest : Start(m, oldest, latest, f, edit)
        \/ Apply(m) \/ Refuse(m) \/ Record(m) \/ Save(m) \/ Stop(m) \/ Crash(m)
        \/ \E s \in snapshots : Load(m, s)

Spec == Init /\ [][Next]_vars /\ (\A m \in Member : WF_vars(Apply(m))) /\ WF_vars(Propose(MaxVersion))

-----------------------------------------------------------------------------
RECURSIVE VersionAt(_)
VersionAt(i) == IF i = 0 THEN 1 ELSE LET v == VersionAt(i - 1) IN IF log[i] = v + 1 THEN v + 1 ELSE v

(* The log alone decides the state, and which version applies each entry. *)
IsTrue(s) == s.trail = <<>> \/
    s = [first |-> 1, version |-> VersionAt(Position(s)), trail |-> [i \in 1..Position(s) |-> VersionAt(i)]]

OneHistory == \A m \in Member : IsVerified(m) => IsTrue(state[m])

TrueSnapshots == \A s \in snapshots : IsTrue(s)

RunsItsVersion == \A m \in Member : state[m].trail # <<>> => Has(m, state[m].version)

(* A member that keeps its versions unedited never has to refuse an entry, *)
(* wherever a rolling restart has got to.                                  *)
IsFaithful(m) == program[m] = [oldest |-> 1, latest |-> offered[m], edit |-> None]
NoDowntime == \A m \in Member : IsFaithful(m) /\ HasEntry(m) => Fits(m, After(m))

TypeOK ==
    /\ offered \in [Member -> Version] /\ stoppedAt \in [Member -> 0..MaxLog]
    /\ Len(log) <= MaxLog /\ \A i \in DOMAIN log : log[i] \in {Call} \cup 2..MaxVersion
    /\ \A m \in Member : IF IsUp(m) THEN /\ program[m].oldest \in Version /\ program[m].latest <= offered[m]
                                         /\ first[m] \in First /\ state[m].first \in First
                                    ELSE state[m] = Blank(None)

(* A member that keeps running with faithful code goes on applying entries. *)
Progress == \A m \in Member : <>[](IsFaithful(m) /\ HasEntry(m)) => []<><<Apply(m)>>_vars

(* After a rolling restart the new version enters the log, if there is room. *)
Deployed == (\A m \in Member : offered[m] = MaxVersion) ~> (Len(log) = MaxLog \/ \E i \in DOMAIN log : log[i] = MaxVersion)

(* Witness: a member runs without the first version. *)
NeverRetired == \A m \in Member : ~(program[m].oldest > 1 /\ Position(state[m]) = MaxLog /\ log[MaxLog] = Call)
=============================================================================
