// This file records a Raft for `comitia validate FOLDER --spec raft/RaftGeneral`. Copy it into your package.
// Each node must guard its state with one mutex.
//
//  1. Give that mutex the type RecordingMutex.
//  2. Call StartRecording when a node has loaded its disk, before it starts any goroutine.
//  3. Call BeforeSend before each request.
//  4. Call StopRecording when a node is killed.
//  5. Call NewRecording before a test creates a cluster.
//
// The environment variable RAFT_LOGS names the folder. Without it, nothing is recorded.
// If each node has its own process, skip steps 4 and 5, and call JoinRecording before StartRecording.
// Then validate with `--order lines`.

package raft

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"
)

// RecordedState is the state of one node. The first command has index 1.
type RecordedState struct {
	Term, Vote        int  // Vote is negative if there is none.
	Leader, Candidate bool // A node that only asks for pre-votes is no candidate.
	Commit, LastIndex int

	// Entry is called for each index from SnapshotIndex+1 to LastIndex. A no-op's command is nil.
	// Commands are compared as fmt.Sprint prints them, so return a string for one that holds pointers.
	Entry func(index int) (term int, command interface{})

	// The other fields are optional.
	SnapshotIndex, SnapshotTerm int
	Applied                     int
	AppliedLags                 bool // The service may take a snapshot of commands that Applied has yet to count.
	VoteNamesLeader             bool // A follower sets Vote to the leader from which it hears.
}

// RecordingMutex replaces a sync.Mutex or a sync.RWMutex, and records the node's state at each Unlock.
type RecordingMutex struct {
	sync.RWMutex
	recording *recordingFile
	node      int
	view      func() RecordedState
	previous  recordedFields
	applied   int
	log       []recordedEntry // the entries after the snapshot, as last recorded
}

type recordingFile struct {
	sync.Mutex
	file  *os.File
	lines int
	// A killed instance may run on, so only this one speaks for a node. It is nil while the node is down.
	instances map[int]*RecordingMutex
}

type recordedFields struct {
	Event    string `json:"event"`
	Node     int    `json:"node"`
	Term     int    `json:"term"`
	Vote     int    `json:"vote"`
	Role     string `json:"role"`
	Commit   int    `json:"commit"`
	Applied  int    `json:"applied"`
	Snapshot struct {
		Index int `json:"index"`
		Term  int `json:"term"`
	} `json:"snapshot"`
}

type recordedLine struct {
	recordedFields
	Voters      []int           `json:"voters,omitempty"`
	Restarted   bool            `json:"restarted,omitempty"`
	NamesLeader bool            `json:"vote_names_leader,omitempty"`
	First       int             `json:"first"`
	Entries     []recordedEntry `json:"entries"`
	Sequence    int             `json:"comitia_seq"` // If it rises, it states that the lines are in order.
}

type recordedEntry struct {
	Term    int    `json:"term"`
	Value   string `json:"value"`
	command interface{}
}

var latestRecording struct {
	sync.Mutex
	recording *recordingFile
}

// NewRecording begins the file NAME-1.ndjson, or the next free number, for the nodes that start from now on.
// So tests that record must not run in parallel.
func NewRecording(name string) {
	folder := os.Getenv("RAFT_LOGS")
	if folder == "" {
		return
	}
	checkRecording(os.MkdirAll(folder, 0777))
	name = regexp.MustCompile(`[^\pL\pN_-]`).ReplaceAllString(name, "_")
	latestRecording.Lock()
	defer latestRecording.Unlock()
	for number := 1; ; number++ {
		path := filepath.Join(folder, fmt.Sprintf("%s-%d.ndjson", name, number))
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0666)
		if !os.IsExist(err) {
			checkRecording(err)
			latestRecording.recording = &recordingFile{file: file, instances: map[int]*RecordingMutex{}}
			return
		}
	}
}

var hasJoinedRecording bool

// JoinRecording replaces NewRecording in a node that has its own process. All nodes append to the same file.
func JoinRecording(path string, node int, restarted bool) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0666)
	checkRecording(err)
	latestRecording.Lock()
	defer latestRecording.Unlock()
	latestRecording.recording = &recordingFile{file: file, instances: map[int]*RecordingMutex{}}
	hasJoinedRecording = true
	if restarted {
		latestRecording.recording.instances[node] = nil
	}
}

// StartRecording records the first state of a node, or its restart. The nodes are numbered from 0 to count-1.
// The function view runs with the lock held, so it must not take it.
func (m *RecordingMutex) StartRecording(node, count int, view func() RecordedState) {
	if os.Getenv("RAFT_LOGS") == "" && !hasJoinedRecording {
		return
	}
	latestRecording.Lock()
	m.recording, m.node, m.view = latestRecording.recording, node, view
	latestRecording.Unlock()
	if m.recording == nil {
		panic("recorder: call NewRecording(t.Name()) before the test creates its cluster")
	}
	if node < 0 || node >= count {
		panic(fmt.Sprintf("recorder: node %d is not among 0 to %d; renumber the nodes and votes", node, count-1))
	}
	line, _ := m.nextLine()
	m.recording.Lock()
	_, line.Restarted = m.recording.instances[node]
	m.recording.instances[node] = m
	m.recording.Unlock()
	for voter := 0; voter < count && !line.Restarted; voter++ {
		line.Voters = append(line.Voters, voter)
	}
	m.write(line)
}

// StopRecording ignores all that this instance does from now on. It may be called with or without the lock.
func (m *RecordingMutex) StopRecording() {
	if m.recording == nil {
		return
	}
	m.recording.Lock()
	defer m.recording.Unlock()
	if m.recording.instances[m.node] == m {
		m.recording.instances[m.node] = nil
	}
}

// Unlock records the state, which is consistent only now: within a handler, the term may be new and the role old.
func (m *RecordingMutex) Unlock() {
	m.Record()
	m.RWMutex.Unlock()
}

// BeforeSend waits until the handler that has started this goroutine is recorded. Call it without the lock.
func (m *RecordingMutex) BeforeSend() {
	if m.recording != nil {
		m.Lock()
		m.Unlock()
	}
}

// Record records the state, if it has changed. Call it in place of BeforeSend if you send with the lock held.
func (m *RecordingMutex) Record() {
	if m.recording == nil {
		return
	}
	if line, changed := m.nextLine(); changed {
		m.write(line)
	}
}

func (m *RecordingMutex) write(line recordedLine) {
	m.recording.Lock()
	defer m.recording.Unlock()
	if m.recording.instances[m.node] == m {
		m.recording.lines++
		line.Sequence = m.recording.lines
		checkRecording(json.NewEncoder(m.recording.file).Encode(line))
	}
}

// nextLine reads the node's state. The line has only the end of the log, from the first changed entry on.
func (m *RecordingMutex) nextLine() (line recordedLine, changed bool) {
	state := m.view()
	line.recordedFields = m.fields(state)
	line.NamesLeader = state.VoteNamesLeader
	if line.Snapshot != m.previous.Snapshot {
		m.log = nil
	}
	base := line.Snapshot.Index
	same := 0
	for same < len(m.log) && base+same < state.LastIndex && m.log[same].equals(state.Entry(base+same+1)) {
		same++
	}
	line.First = base + same + 1
	line.Entries = []recordedEntry{}
	for index := line.First; index <= state.LastIndex; index++ {
		term, command := state.Entry(index)
		line.Entries = append(line.Entries, recordedEntry{term, recordedText(command), command})
	}
	changed = line.recordedFields != m.previous || same < len(m.log) || len(line.Entries) > 0
	m.previous, m.applied = line.recordedFields, state.Applied
	m.log = append(m.log[:same], line.Entries...)
	return line, changed
}

func (m *RecordingMutex) fields(state RecordedState) recordedFields {
	fields := recordedFields{Event: "state", Node: m.node, Term: state.Term, Vote: -1, Role: "follower"}
	fields.Commit, fields.Applied = state.Commit, state.Applied
	if state.Vote >= 0 {
		fields.Vote = state.Vote
	}
	if state.Leader {
		fields.Role = "leader"
	} else if state.Candidate {
		fields.Role = "candidate"
	}
	if state.SnapshotIndex > 0 {
		fields.Snapshot.Index, fields.Snapshot.Term = state.SnapshotIndex, state.SnapshotTerm
	}
	hasFallen := state.Applied < m.applied
	if state.AppliedLags && state.Applied < state.SnapshotIndex && !hasFallen {
		fields.Applied = state.SnapshotIndex
	}
	return fields
}

func (entry recordedEntry) equals(term int, command interface{}) bool {
	switch command.(type) {
	case int, string: // These cannot change in place, so they need not be printed at each Unlock.
		return term == entry.Term && command == entry.command
	}
	return term == entry.Term && recordedText(command) == entry.Value
}

// A time.Time loses its monotonic reading and the name of its zone on the way to a follower, so only group 1 is kept.
var recordedTime = regexp.MustCompile(`(:\d\d(?:\.\d+)? [+-]\d{4}) [\w+-]+(?: m=[+-]\d+\.\d{9})?`)

// recordedText prints a command, or its hash if it is long or binary.
func recordedText(command interface{}) string {
	const maxLength = 40
	value := reflect.Indirect(reflect.ValueOf(command)) // A pointer may arrive at the followers as a value.
	if !value.IsValid() {
		return ""
	}
	text := fmt.Sprint(value.Interface())
	if value.Kind() != reflect.String && strings.Contains(text, ":") {
		text = recordedTime.ReplaceAllString(text, "$1")
	}
	if len(text) > maxLength || !utf8.ValidString(text) {
		return fmt.Sprintf("sha256:%.8x", sha256.Sum256([]byte(text)))
	}
	return text
}

// checkRecording ends the test after an error, since a log that lacks its end could pass.
func checkRecording(err error) {
	if err != nil {
		panic(fmt.Sprint("recorder: ", err))
	}
}
