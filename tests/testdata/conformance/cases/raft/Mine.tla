---- MODULE Mine ----
EXTENDS Raft
====
