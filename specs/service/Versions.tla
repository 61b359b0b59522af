------------------------------ MODULE Versions ------------------------------
(***************************************************************************)
(* Changing the code of a service while it runs, over an abstract          *)
(* replicated log.                                                         *)
(*                                                                         *)
(* A member's program has one or more versions of a class. The version in  *)
(* effect is replicated state: an entry of the log raises it, once every   *)
(* member has offered the same build of the next one. If that build cannot *)
(* convert the state, the entry fails and the old version goes on. The     *)
(* build may then be corrected or withdrawn, so members note the failure   *)
(* and tell each other: a later program could not find it out.             *)
(*                                                                         *)
(* A saved state names its version, whether it is a checkpoint, another    *)
(* member's snapshot or a backup. Only a program with that version loads   *)
(* it.                                                                     *)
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
    Build,          \* the source texts that a program's latest version may have
    Broken,         \* the builds whose conversion fails, although their trial has passed
    DroppedGuards

Guards == {"Position", "AllOffer", "NextVersion", "KnownVersion", "StoredFirst", "SameFirst",
           "Replay", "VerifiedSave", "VerifiedRecord", "CleanStop",
           "SavedVersion", "SameBuild", "Fallback", "KnownFailure"}
ASSUME DroppedGuards \subseteq Guards /\ 1 \in First /\ 0 \in Edit /\ 1 \in Build /\ Broken \subseteq Build

VARIABLES
    log,        \* each entry is Call, or the version and build that are to take effect
    program,    \* each member's program, or Down
    state,      \* each member's state; its trail has the effect of every entry so far
    first,      \* the first state in each member's folder, or None
    recorded,   \* the last state that each member has recorded in its folder
    offered,    \* the highest version that each member has offered
    built,      \* the build of that offer
    failed,     \* the positions at which a member has noted a failed conversion
    snapshots,  \* the saved states, which any member may load
    stoppedAt   \* history: each member's position at its last clean stop

vars == <<log, program, state, first, recorded, offered, built, failed, snapshots, stoppedAt>>

None == 0
Call == [version |-> None, build |-> None]
Wrong == 0      \* the effect of edited code; any other effect is the version that had it
Version == 1..MaxVersion
Down == [oldest |-> None, latest |-> None, edit |-> None, build |-> None]
Max(a, b) == IF a < b THEN b ELSE a

Blank(f) == [first |-> f, version |-> 1, trail |-> <<>>]
Position(s) == Len(s.trail)
IsUp(m) == program[m] # Down
Has(m, v) == v \in program[m].oldest..program[m].latest

(* A member that is behind its record is still replaying. *)
IsVerified(m) == Position(state[m]) >= Position(recorded[m])

(* The version and the build that are in effect after the entry i. *)
RECURSIVE InEffect(_)
InEffect(i) ==
    IF i = 0 THEN [version |-> 1, build |-> 1]
    ELSE LET before == InEffect(i - 1)
         IN  IF log[i].version = before.version + 1 /\ log[i].build \notin Broken THEN log[i] ELSE before

IsNext(i) == log[i].version = InEffect(i - 1).version + 1

Init ==
    /\ log = <<>>
    /\ program = [m \in Member |-> Down]
    /\ state = [m \in Member |-> Blank(None)]
    /\ first = [m \in Member |-> None]
    /\ recorded = [m \in Member |-> Blank(None)]
    /\ offered = [m \in Member |-> 1]
    /\ built = [m \in Member |-> 1]
    /\ failed = {}
    /\ snapshots = {}
    /\ stoppedAt = [m \in Member |-> 0]

-----------------------------------------------------------------------------
(* A member starts with the versions oldest..latest, and a constructor     *)
(* that makes f. CleanStop refuses edited code for the entries that a      *)
(* member applied between its last record and a crash. An operator changes *)
(* a proposed build only once it has failed; anything else is an edit.     *)
Start(m, oldest, latest, f, edit, b) ==
    LET kept == IF first[m] = None \/ "StoredFirst" \in DroppedGuards THEN f ELSE first[m]
    IN  /\ ~IsUp(m)
        /\ edit <= Max(stoppedAt[m], Position(recorded[m])) \/ "CleanStop" \in DroppedGuards
        /\ \A i \in DOMAIN log \ failed : log[i].version = latest /\ IsNext(i) => b = log[i].build
        /\ program' = [program EXCEPT ![m] = [oldest |-> oldest, latest |-> latest, edit |-> edit, build |-> b]]
        /\ first' = [first EXCEPT ![m] = IF @ = None THEN f ELSE @]
        /\ state' = [state EXCEPT ![m] = Blank(kept)]
        /\ offered' = [offered EXCEPT ![m] = Max(@, latest)]
        /\ built' = [built EXCEPT ![m] = IF latest >= offered[m] THEN b ELSE @]
        /\ UNCHANGED <<log, recorded, failed, snapshots, stoppedAt>>

Halt(m) ==
    /\ program' = [program EXCEPT ![m] = Down]
    /\ state' = [state EXCEPT ![m] = Blank(None)]

Crash(m) ==
    /\ Halt(m)
    /\ UNCHANGED <<log, first, recorded, offered, built, failed, snapshots, stoppedAt>>

MayRecord(m) == Position(state[m]) > Position(recorded[m])

Record(m) ==
    /\ MayRecord(m) \/ (IsUp(m) /\ "VerifiedRecord" \in DroppedGuards)
    /\ recorded' = [recorded EXCEPT ![m] = state[m]]
    /\ UNCHANGED <<log, program, state, first, offered, built, failed, snapshots, stoppedAt>>

(* A clean stop leaves nothing unrecorded. *)
Stop(m) ==
    /\ ~MayRecord(m)
    /\ Halt(m)
    /\ stoppedAt' = [stoppedAt EXCEPT ![m] = Max(@, Position(state[m]))]
    /\ UNCHANGED <<log, first, recorded, offered, built, failed, snapshots>>

Decide(entry) ==
    /\ Len(log) < MaxLog
    /\ log' = Append(log, entry)
    /\ UNCHANGED <<program, state, first, recorded, offered, built, failed, snapshots, stoppedAt>>

Submit == Decide(Call)

(* A member votes for the build that it runs, also if it has gone back from a later version. *)
Accepts(m, v, b) ==
    /\ offered[m] = v => built[m] = b
    /\ program[m].latest = v => program[m].build = b

(* The entry for a version may be repeated, and may arrive late. *)
Propose(v, b) ==
    /\ (\A m \in Member : offered[m] >= v) \/ "AllOffer" \in DroppedGuards
    /\ (\A m \in Member : Accepts(m, v, b)) \/ "SameBuild" \in DroppedGuards
    /\ Decide([version |-> v, build |-> b])

(* Members whose folders have different first states exchange no messages. *)
IsAdmitted(m) == IsUp(m) /\ (first[m] = 1 \/ "SameFirst" \in DroppedGuards)

NextPosition(m) == Position(state[m]) + 1
Entry(m) == log[NextPosition(m)]
IsSwitch(m) == Entry(m).version = state[m].version + 1 \/ (Entry(m) # Call /\ "NextVersion" \in DroppedGuards)

(* A member with the proposed build tries the conversion. Any other goes by the notes. *)
Fails(m) ==
    /\ IsSwitch(m)
    /\ IF program[m].latest = Entry(m).version /\ program[m].build = Entry(m).build
       THEN Entry(m).build \in Broken
       ELSE NextPosition(m) \in failed /\ "KnownFailure" \notin DroppedGuards

(* The state of m after the next entry. *)
After(m) ==
    LET v == IF IsSwitch(m) /\ ~Fails(m) THEN Entry(m).version ELSE state[m].version
        code == IF Has(m, v) /\ "Position" \notin DroppedGuards THEN v ELSE program[m].latest
        isOtherBuild == v > 1 /\ v = program[m].latest /\ program[m].build # InEffect(NextPosition(m)).build
        effect == IF program[m].edit = NextPosition(m) \/ isOtherBuild THEN Wrong ELSE code
    IN  [state[m] EXCEPT !.version = v, !.trail = Append(@, effect)]

Fits(m, s) ==
    /\ (Has(m, state[m].version) /\ Has(m, s.version)) \/ "KnownVersion" \in DroppedGuards
    /\ Position(s) # Position(recorded[m]) \/ s = recorded[m] \/ "Replay" \in DroppedGuards
    /\ ~(Fails(m) /\ "Fallback" \in DroppedGuards)

HasEntry(m) == IsAdmitted(m) /\ Position(state[m]) < Len(log)

Apply(m) ==
    /\ HasEntry(m)
    /\ Fits(m, After(m))
    /\ state' = [state EXCEPT ![m] = After(m)]
    /\ failed' = IF Fails(m) THEN failed \cup {NextPosition(m)} ELSE failed
    /\ UNCHANGED <<log, program, first, recorded, offered, built, snapshots, stoppedAt>>

(* The member stops, and says that its program does not fit the history. *)
Refuse(m) ==
    /\ HasEntry(m)
    /\ ~Fits(m, After(m))
    /\ Crash(m)

Save(m) ==
    /\ state[m].trail # <<>>
    /\ IsVerified(m) \/ "VerifiedSave" \in DroppedGuards
    /\ snapshots' = snapshots \cup {state[m]}
    /\ UNCHANGED <<log, program, state, first, recorded, offered, built, failed, stoppedAt>>

Load(m, s) ==
    /\ Has(m, s.version) \/ (IsUp(m) /\ "SavedVersion" \in DroppedGuards)
    /\ state' = [state EXCEPT ![m] = IF Has(m, s.version) THEN s ELSE [s EXCEPT !.version = program[m].latest]]
    /\ UNCHANGED <<log, program, first, recorded, offered, built, failed, snapshots, stoppedAt>>

Next ==
    \/ Submit
    \/ \E v \in 2..MaxVersion, b \in Build : Propose(v, b)
    \/ \E m \in Member :
        \/ \E latest \in Version, f \in First, edit \in Edit, b \in Build :
            \E oldest \in 1..latest : Start(m, oldest, latest, f, edit, b)
        \/ Apply(m) \/ Refuse(m) \/ Record(m) \/ Save(m) \/ Stop(m) \/ Crash(m)
        \/ \E s \in snapshots : Load(m, s)

Spec == Init /\ [][Next]_vars /\ (\A m \in Member : WF_vars(Apply(m))) /\ WF_vars(\E b \in Build : Propose(MaxVersion, b))

-----------------------------------------------------------------------------
VersionAt(i) == InEffect(i).version

(* The log alone decides the state, and which version applies each entry. *)
IsTrue(s) == s.trail = <<>> \/
    s = [first |-> 1, version |-> VersionAt(Position(s)), trail |-> [i \in 1..Position(s) |-> VersionAt(i)]]

OneHistory == \A m \in Member : IsVerified(m) => IsTrue(state[m])

TrueSnapshots == \A s \in snapshots : IsTrue(s)

RunsItsVersion == \A m \in Member : state[m].trail # <<>> => Has(m, state[m].version)

(* A member that keeps its versions unedited never has to refuse an entry, *)
(* wherever a rolling restart has got to, and even if a conversion fails.  *)
IsFaithful(m) == program[m] = [oldest |-> 1, latest |-> offered[m], edit |-> None, build |-> built[m]]
NoDowntime == \A m \in Member : IsFaithful(m) /\ HasEntry(m) => Fits(m, After(m))

TypeOK ==
    /\ offered \in [Member -> Version] /\ built \in [Member -> Build]
    /\ stoppedAt \in [Member -> 0..MaxLog] /\ \A i \in failed : IsNext(i) /\ log[i].build \in Broken
    /\ Len(log) <= MaxLog /\ \A i \in DOMAIN log : log[i] \in {Call} \cup [version : 2..MaxVersion, build : Build]
    /\ \A m \in Member : IF IsUp(m) THEN /\ program[m].oldest \in Version /\ program[m].latest <= offered[m]
                                         /\ first[m] \in First /\ state[m].first \in First
                                    ELSE state[m] = Blank(None)

(* A member that keeps running with faithful code goes on applying entries. *)
Progress == \A m \in Member : <>[](IsFaithful(m) /\ HasEntry(m)) => []<><<Apply(m)>>_vars

(* After a rolling restart the new version enters the log, if there is room. *)
Deployed ==
    <>[](\A m, n \in Member : offered[m] = MaxVersion /\ built[m] = built[n])
        => <>(Len(log) = MaxLog \/ \E i \in DOMAIN log : log[i].version = MaxVersion)

(* Witness: a corrected build takes effect after one that has failed. *)
NeverCorrected == \A m \in Member : failed = {} \/ state[m].version = 1

(* Witness: a member runs without the first version. *)
NeverRetired == \A m \in Member : ~(program[m].oldest > 1 /\ Position(state[m]) = MaxLog /\ log[MaxLog] = Call)
=============================================================================
