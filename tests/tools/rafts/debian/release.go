package raftcheck

import "github.com/hashicorp/raft"

// The Go files here replace those of HashiCorp's job for version 1.1.2, which has no pre-vote.

func commitIndex(server *raft.Raft) uint64 { return statistic(server, "commit_index") }

func keepPreVote(wrapper transport, _ raft.Transport) raft.Transport { return wrapper }
