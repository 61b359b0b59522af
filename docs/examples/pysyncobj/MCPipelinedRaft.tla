--------------------------- MODULE MCPipelinedRaft ---------------------------
(* A small model, to check that the added action keeps Raft safe.          *)
EXTENDS PipelinedRaft, MCRaft
=============================================================================
