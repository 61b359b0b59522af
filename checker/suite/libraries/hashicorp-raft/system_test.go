package raftcheck

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// This is the file to edit: put your own system into the three functions below, and delete the example after them.

// open returns the parts of a server, at its first start and at each restart.
//
// The state machine must be empty. The stores must load what they have written to dir, and are closed at a crash if
// they have a method Close. The test treats the library's in-memory stores as disks, and keeps their contents.
func open(dir string) (raft.FSM, raft.LogStore, raft.StableStore, raft.SnapshotStore, error) {
	store := raft.NewInmemStore()
	return &keyValue{map[string]string{}}, store, store, raft.NewInmemSnapshotStore(), nil
}

// command returns the nth command of a run. Commands should differ, and some should remove what others have added.
func command(n int) []byte {
	if n%4 == 0 {
		return []byte(fmt.Sprintf(`{"Key": "k%d", "Request": %d}`, n%7, n))
	}
	return []byte(fmt.Sprintf(`{"Key": "k%d", "Value": "v%d"}`, n%7, n))
}

// contents describes the replicated state. It must be the same on all servers after the same entries.
func contents(fsm raft.FSM) string { return fmt.Sprint(fsm.(*keyValue).values) }

// keyValue is the example. A command without a value deletes its key.
type keyValue struct{ values map[string]string }

func (s *keyValue) Apply(entry *raft.Log) interface{} {
	var c struct{ Key, Value string }
	check(json.Unmarshal(entry.Data, &c))
	if s.values[c.Key] = c.Value; c.Value == "" {
		delete(s.values, c.Key)
	}
	return nil
}

func (s *keyValue) Snapshot() (raft.FSMSnapshot, error) {
	data, err := json.Marshal(s.values)
	return keyValueSnapshot(data), err
}

func (s *keyValue) Restore(data io.ReadCloser) error {
	s.values = map[string]string{}
	return json.NewDecoder(data).Decode(&s.values)
}

type keyValueSnapshot []byte

func (s keyValueSnapshot) Release() {}

func (s keyValueSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return err
	}
	return sink.Close()
}
