package raftcheck

import (
	"encoding/json"
	"fmt"

	"go.etcd.io/raft/v3"
)

// This is the file to edit: put your own system into the three functions below, and delete the example after them.

// open returns the parts of a server, at its first start and at each restart. server_test.go has their interfaces.
//
// The state machine must be empty. The storage must load what it has written to dir, and is closed at a crash if it
// has a method Close. The test treats the library's MemoryStorage as a disk, and keeps its contents.
func open(dir string) (stateMachine, storage, error) {
	return &keyValue{map[string]string{}}, raft.NewMemoryStorage(), nil
}

// command returns the nth command of a run. Commands should differ, and some should remove what others have added.
func command(n int) []byte {
	if n%4 == 0 {
		return []byte(fmt.Sprintf(`{"Key": "k%d", "Request": %d}`, n%7, n))
	}
	return []byte(fmt.Sprintf(`{"Key": "k%d", "Value": "v%d"}`, n%7, n))
}

// contents describes the replicated state. It must be the same on all servers after the same entries.
func contents(machine stateMachine) string { return fmt.Sprint(machine.(*keyValue).values) }

// keyValue is the example. A command without a value deletes its key.
type keyValue struct{ values map[string]string }

func (s *keyValue) Apply(command []byte) error {
	var c struct{ Key, Value string }
	if err := json.Unmarshal(command, &c); err != nil {
		return err
	}
	if s.values[c.Key] = c.Value; c.Value == "" {
		delete(s.values, c.Key)
	}
	return nil
}

func (s *keyValue) Snapshot() ([]byte, error) { return json.Marshal(s.values) }

func (s *keyValue) Restore(snapshot []byte) error {
	s.values = map[string]string{}
	return json.Unmarshal(snapshot, &s.values)
}
