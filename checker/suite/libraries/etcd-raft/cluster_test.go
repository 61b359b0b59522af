package raftcheck

import (
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

const (
	defaultRuns   = 50
	serverCount   = 5
	faultsPerRun  = 14
	electionTicks = 10
)

// cluster simulates the network and the time, on one goroutine.
type cluster struct {
	log      io.Writer
	recorder *Recorder
	servers  []*server
	states   states
	commands int

	config      raft.Config
	timerSpread int // of the election timeouts, in ticks
	diskSpeed   int // a write waits for the next tick once in so many times
	snapshotGap int // the mean number of entries between two snapshots, or 0 for none

	now       int
	underWay  map[int][]rawMessage // by the time of arrival
	cut       map[[2]uint64]bool   // from, to
	latency   int                  // the maximum, in ticks
	hasFaults bool
	voted     *server // has just sent a vote
	ledTerm   uint64  // the latest term that has had a leader
}

func serverID(n int) uint64 { return uint64(n + 1) }

// runProgram returns the program that makes a run.
func runProgram(*testing.T) string { return os.Args[0] }

// run records one run. A seed always gives the same.
func run(seed int64, scratch string, out io.Writer) {
	rand.Seed(seed)
	c := &cluster{
		log: out, recorder: NewRecorder(out), states: states{}, underWay: map[int][]rawMessage{},
		timerSpread: pick(4, 10, 20), diskSpeed: pick(2, 4, 20), snapshotGap: pick(0, 0, 3, 10),
		config: raft.Config{
			ElectionTick: electionTicks, HeartbeatTick: 2, PreVote: oneIn(3), CheckQuorum: oneIn(3),
			MaxSizePerMsg: pick[uint64](0, 0, 100, 1<<20), MaxCommittedSizePerReady: pick[uint64](1, 1<<20, 1<<20),
			MaxInflightMsgs: pick(1, 4, 64), Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		},
	}
	for n := 0; n < serverCount; n++ {
		s := &server{cluster: c, id: serverID(n), dir: filepath.Join(scratch, fmt.Sprint("n", n+1)), slowness: 1}
		check(os.Mkdir(s.dir, 0o777))
		c.servers = append(c.servers, s)
		s.start()
	}
	c.heal()
	c.found(pick(1, 3, 3, 4, 5, 5))

	c.hasFaults = true
	for n := 0; n < faultsPerRun; n++ {
		pick(faults...)(c)
	}
	c.hasFaults = false
	c.heal()
	c.wait(4 * electionTicks)
	for _, s := range c.servers {
		s.crash()
	}
}

// found starts the cluster. A single founder adds voters, as most real clusters do.
func (c *cluster) found(founders int) {
	var peers []raft.Peer
	for _, s := range c.servers[:founders] {
		peers = append(peers, raft.Peer{ID: s.id})
	}
	for _, s := range c.servers[:founders] {
		check(s.node.Bootstrap(peers))
		for s.advance() {
		}
	}
	for n := 1; founders == 1 && n < 4; n++ {
		c.change(c.leader(), fmt.Sprint("v", serverID(n)), false)
		c.wait(electionTicks)
	}
	for len(c.states) <= founders+1 {
		if c.wait(electionTicks); c.now > 500*electionTicks {
			panic("without any fault, the cluster could not commit a command")
		}
	}
}

// tick lets one tick pass.
func (c *cluster) tick() {
	c.now++
	arriving := c.underWay[c.now]
	delete(c.underWay, c.now)
	for _, m := range arriving {
		c.servers[readMessage(m).to-1].receive(m)
	}
	for _, s := range c.servers {
		s.tick()
	}
}

// send loses, delays and repeats some messages.
func (c *cluster) send(sender *server, raw rawMessage) {
	m := readMessage(raw)
	isLost := c.cut[[2]uint64{sender.id, m.to}] || c.hasFaults && oneIn(30)
	switch {
	case m.kind == raftpb.MsgSnap:
		sender.node.ReportSnapshot(m.to, pick(raft.SnapshotFinish, raft.SnapshotFinish, raft.SnapshotFailure))
	case m.kind == raftpb.MsgVoteResp && !m.isReject:
		c.voted = sender
	case isLost && oneIn(10):
		sender.node.ReportUnreachable(m.to)
	}
	if !isLost {
		c.deliver(raw, 1+rand.Intn(c.latency))
	}
	isRare := m.kind == raftpb.MsgSnap || m.kind == raftpb.MsgVote || m.kind == raftpb.MsgVoteResp
	if c.hasFaults && (oneIn(25) || isRare && oneIn(5)) {
		c.deliver(raw, 1+rand.Intn(pick(1, 3, 10)*electionTicks))
	}
}

func (c *cluster) deliver(m rawMessage, delay int) {
	c.underWay[c.now+delay] = append(c.underWay[c.now+delay], must(copyMessage(m)))
}

// leaders returns the servers that think that they lead.
func (c *cluster) leaders() (leaders []*server) {
	for _, s := range c.servers {
		if s.leads() {
			leaders = append(leaders, s)
		}
	}
	return leaders
}

func (c *cluster) propose(s *server, count int) {
	for ; count > 0 && s.leads(); count-- {
		c.commands++
		s.afterInput(s.node.Propose(command(c.commands)))
	}
}

// change proposes steps such as "v4 r1". Without any, it leaves joint consensus.
func (c *cluster) change(s *server, steps string, isJoint bool) {
	transition := raftpb.ConfChangeTransitionAuto
	if isJoint {
		transition = raftpb.ConfChangeTransitionJointExplicit
	}
	if s.leads() {
		s.afterInput(s.node.ProposeConfChange(must(newChange(steps, transition))))
	}
}
