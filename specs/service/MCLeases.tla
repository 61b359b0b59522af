------------------------------ MODULE MCLeases ------------------------------
EXTENDS Leases

CONSTANT TimeToLive

MCTtl == [l \in Lease |-> TimeToLive]
MCDuration == 1..TimeToLive

\* No member restarts, so none starts a timer twice. Any member may lead: each one's reports enter the log.
StableNext == Next /\ \A m \in Member, l \in Lease : Start(m, l) => TimersOf(m, l) = {} \/ Step

LiveSpec == /\ Init /\ [][StableNext]_vars
            /\ WF_running(Pass(1, MinRate))
            /\ \A l \in Lease : /\ WF_vars(Elapse(l, 1))
                                /\ \A m \in Member \ Faulty : /\ WF_vars(TimersOf(m, l) = {} /\ Start(m, l))
                                                              /\ WF_vars(Report(m, l, 1))
=============================================================================
