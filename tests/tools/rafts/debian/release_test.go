package raftcheck

import "github.com/hashicorp/raft"

func setPreVote(*raft.Config, bool) {}
