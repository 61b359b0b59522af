package raftcheck

import (
	"errors"
	"math/rand"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// stateMachine is what the test needs of yours. An error fails the run.
type stateMachine interface {
	Apply(command []byte) error
	Snapshot() ([]byte, error)
	Restore(snapshot []byte) error
}

// storage has the methods of raft.MemoryStorage.
type storage interface {
	raft.Storage
	Append(entries []rawEntry) error
	SetHardState(state rawHardState) error
	ApplySnapshot(snapshot rawSnapshot) error
	CreateSnapshot(index uint64, members *raftpb.ConfState, data []byte) (rawSnapshot, error)
	Compact(index uint64) error
}

// server is an ordinary loop around a RawNode. It handles inputs while a Ready waits for the disk.
type server struct {
	*cluster
	node    *Node // nil while the server is down
	id      uint64
	dir     string
	machine stateMachine
	storage storage

	writing  *raft.Ready
	unsynced rawHardState // a commit index that a crash loses
	members  *raftpb.ConfState
	applied  uint64
	timer    int // the ticks until the next campaign
	slowness int // a slow clock ticks once in so many ticks
	stalled  int // the disk does nothing until this time
}

func (s *server) start() {
	if s.node != nil {
		return
	}
	machine, opened, err := open(s.dir)
	check(err)
	if _, isMemory := opened.(*raft.MemoryStorage); !isMemory || s.storage == nil {
		s.storage = opened
	}
	var none rawHardState
	s.machine, s.writing, s.unsynced, s.members, s.applied = machine, nil, none, &raftpb.ConfState{}, 0
	s.restore(must(s.storage.Snapshot()))

	config := s.config
	config.ID, config.Storage, config.Applied = s.id, s.storage, s.applied
	s.node = must(s.recorder.NewRawNode(&config))
	if s.resetTimer(); s.hasFaults && oneIn(4) {
		s.timer = rand.Intn(4) // It campaigns while it still replays its log.
	}
}

func (s *server) crash() {
	if s.node == nil {
		return
	}
	if s.writing != nil && oneIn(2) {
		s.write(*s.writing)
	}
	s.node = nil
	closeAll(s.machine, s.storage)
}

func (s *server) restart() {
	s.crash()
	s.start()
}

func (s *server) leads() bool { return s.node != nil && s.node.role == raft.StateLeader }

// The library's election timer cannot be seeded, so the test has its own.
func (s *server) resetTimer() { s.timer = electionTicks + rand.Intn(s.timerSpread) }

func (s *server) tick() {
	if s.node != nil && s.now%s.slowness == 0 {
		if s.timer--; s.leads() {
			s.node.Tick()
			s.resetTimer()
		} else if s.node.TickQuiesced(); s.timer <= 0 {
			s.resetTimer()
			s.afterInput(s.node.Campaign())
		}
	}
	if s.hasFaults && oneIn(15*electionTicks) {
		s.stalled = s.now + rand.Intn(3*electionTicks)
	}
	for s.node != nil && s.now >= s.stalled && !oneIn(s.diskSpeed) && s.advance() {
	}
}

func (s *server) receive(raw rawMessage) {
	m := readMessage(raw)
	if s.node == nil {
		return
	}
	if m.term >= s.node.term && (m.kind == raftpb.MsgApp || m.kind == raftpb.MsgHeartbeat) {
		s.resetTimer()
	}
	s.afterInput(s.node.Step(raw))
}

func (s *server) afterInput(err error) {
	if !errors.Is(err, raft.ErrProposalDropped) && !errors.Is(err, raft.ErrStepPeerNotFound) {
		check(err)
	}
	for s.votesAlone() && s.advance() {
	}
	if s.writing == nil && oneIn(2) {
		s.takeReady()
	}
}

// votesAlone says that the server must save at once: before version 3.6, it leads before its term is on the disk.
func (s *server) votesAlone() bool {
	return len(s.members.Voters) == 1 && s.members.Voters[0] == s.id
}

func (s *server) takeReady() {
	if s.writing == nil && s.node.HasReady() {
		ready := s.node.Ready()
		s.writing = &ready
	}
}

// advance completes one Ready. It returns false if there is none.
func (s *server) advance() bool {
	if s.takeReady(); s.writing == nil {
		return false
	}
	ready := *s.writing
	s.write(ready)
	s.writing = nil
	s.node.Saved(ready)
	for _, m := range ready.Messages {
		s.send(s, m)
	}
	s.restore(ready.Snapshot)
	for _, e := range ready.CommittedEntries {
		s.apply(readEntry(e))
	}
	s.node.Advance(ready)
	if s.votesAlone() {
		s.advance()
	}
	return true
}

func (s *server) write(ready raft.Ready) {
	hasSnapshot := !raft.IsEmptySnap(ready.Snapshot)
	if hasSnapshot {
		check(s.storage.ApplySnapshot(ready.Snapshot))
	}
	check(s.storage.Append(ready.Entries))
	if !raft.IsEmptyHardState(ready.HardState) {
		s.unsynced = ready.HardState
	}
	if ready.MustSync || hasSnapshot {
		s.sync()
	}
}

func (s *server) sync() {
	if !raft.IsEmptyHardState(s.unsynced) {
		check(s.storage.SetHardState(s.unsynced))
	}
}

func (s *server) restore(raw rawSnapshot) {
	if saved := readSnapshot(snapshotPointer(raw)); saved.index > 0 {
		check(s.machine.Restore(saved.data))
		s.members, s.applied = saved.members, saved.index
		s.compare("Snapshot and Restore")
	}
}

func (s *server) apply(e entry) {
	if e.kind != raftpb.EntryNormal {
		s.members = s.node.ApplyConfChange(must(decodeChange(e)))
	} else if len(e.data) > 0 {
		check(s.machine.Apply(e.data))
	}
	s.applied = e.index
	s.compare("Apply")
	// A server can install only a snapshot in which it is a member, so each change needs a new one.
	if s.snapshotGap > 0 && (oneIn(s.snapshotGap) || e.kind != raftpb.EntryNormal) {
		s.takeSnapshot()
	}
}

func (s *server) compare(step string) {
	if message := s.states.compare(s.applied, s.id, step, contents(s.machine)); message != "" {
		writeEvent(s.log, "failed", s.id, fields{"message": message})
	}
}

func (s *server) takeSnapshot() {
	if s.applied < s.recorder.initial {
		return
	}
	s.sync()
	must(s.storage.CreateSnapshot(s.applied, s.members, must(s.machine.Snapshot())))
	if trailing := pick[uint64](0, 0, 2); s.applied >= must(s.storage.FirstIndex())+trailing {
		check(s.storage.Compact(s.applied - trailing))
	}
}
