package raftcheck

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

var errDisk = errors.New("the test has failed this write")

// disk holds the stores of a server.
type disk struct {
	logs   raft.LogStore
	stable raft.StableStore
	snaps  raft.SnapshotStore
}

// keepMemory replaces the library's in-memory stores by those of the server's last life.
func (d *disk) keepMemory(earlier disk) {
	if _, ok := d.logs.(*raft.InmemStore); ok && earlier.logs != nil {
		d.logs = earlier.logs
	}
	if _, ok := d.stable.(*raft.InmemStore); ok && earlier.stable != nil {
		d.stable = earlier.stable
	}
	if _, ok := d.snaps.(*raft.InmemSnapshotStore); ok {
		if d.snaps = earlier.snaps; d.snaps == nil {
			d.snaps = &memorySnapshots{}
		}
	}
}

// faultyLogs delays writes, and fails some. It spares those from whose failure the library does not recover: the write
// of a configuration, and that after a deletion.
type faultyLogs struct {
	raft.LogStore
	mayFail    *atomic.Bool
	hasDeleted atomic.Bool
}

func (s *faultyLogs) IsMonotonic() bool { return isMonotonic(s.LogStore) }

func (s *faultyLogs) DeleteRange(from, to uint64) error {
	if from == 0 {
		return nil // The store is empty. InmemStore would take its last index for 2^64 - 1 afterwards.
	}
	s.hasDeleted.Store(true)
	return s.LogStore.DeleteRange(from, to)
}

func (s *faultyLogs) StoreLogs(entries []*raft.Log) error {
	if oneIn(8) {
		time.Sleep(upTo(timeout / 4))
	}
	if !s.hasDeleted.Swap(false) && entries[0].Type == raft.LogCommand && s.mayFail.Load() && oneIn(40) {
		return errDisk
	}
	return s.LogStore.StoreLogs(entries)
}

// faultyVotes fails the first write of some votes.
type faultyVotes struct {
	raft.StableStore
	mayFail *atomic.Bool
}

func (s faultyVotes) SetUint64(key []byte, value uint64) error {
	if string(key) == voteTermKey && s.mayFail.Load() && oneIn(30) {
		return errDisk
	}
	return s.StableStore.SetUint64(key, value)
}

// slowSnapshots lets commands overtake a snapshot. The library names a snapshot's files by the millisecond.
type slowSnapshots struct{ raft.SnapshotStore }

func (s slowSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	time.Sleep(time.Millisecond + upTo(timeout/10))
	return s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
}

// memorySnapshots behaves like the library's store of files. Its store in memory shows unfinished snapshots.
type memorySnapshots struct {
	mu    sync.Mutex
	saved []*memorySnapshot // the latest first
}

type memorySnapshot struct {
	bytes.Buffer
	meta  raft.SnapshotMeta
	store *memorySnapshots
	once  sync.Once
}

var snapshotCount atomic.Int64

func (s *memorySnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	return &memorySnapshot{store: s, meta: raft.SnapshotMeta{
		Version: version, ID: fmt.Sprint(snapshotCount.Add(1)), Index: index, Term: term,
		Configuration: configuration.Clone(), ConfigurationIndex: configurationIndex,
	}}, nil
}

func (s *memorySnapshots) List() (list []*raft.SnapshotMeta, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, snapshot := range s.saved {
		list = append(list, &snapshot.meta)
	}
	return list, nil
}

func (s *memorySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, snapshot := range s.saved {
		if snapshot.meta.ID == id {
			return &snapshot.meta, io.NopCloser(bytes.NewReader(snapshot.Bytes())), nil
		}
	}
	return nil, nil, fmt.Errorf("there is no snapshot %s", id)
}

func (s *memorySnapshot) ID() string    { return s.meta.ID }
func (s *memorySnapshot) Cancel() error { s.once.Do(func() {}); return nil }

func (s *memorySnapshot) Close() error {
	s.once.Do(func() {
		s.store.mu.Lock()
		defer s.store.mu.Unlock()
		s.meta.Size = int64(s.Len())
		saved := append([]*memorySnapshot{s}, s.store.saved...)
		sort.SliceStable(saved, func(i, j int) bool { return saved[i].meta.Index > saved[j].meta.Index })
		s.store.saved = saved
	})
	return nil
}
