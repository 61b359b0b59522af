package raftcheck

import (
	"strconv"

	"github.com/hashicorp/raft"
)

// This folder replaces the template's files of the same names for Debian's version 1.1.2, which has no pre-vote.

func commitIndex(server *raft.Raft) uint64 {
	index, err := strconv.ParseUint(server.Stats()["commit_index"], 10, 64)
	if err != nil {
		panic(err)
	}
	return index
}

func keepPreVote(wrapper transport, _ raft.Transport) raft.Transport { return wrapper }
