// Package raft is a small Raft with goroutines and one mutex, to show the use of recorder.go.
// Its state machine is a key-value store.
package raft

import (
	"errors"
	"math/rand"
	"time"
)

const (
	follower = iota
	candidate
	leader
)

const (
	nobody        = -1
	heartbeat     = 20 * time.Millisecond
	snapshotEvery = 5
)

var (
	ErrNotLeader = errors.New("this node is no leader")
	ErrUnknown   = errors.New("the command may still be committed")
)

// Command sets a key. The zero value is a no-op.
type Command struct{ Key, Value string }

type Entry struct {
	Term    int
	Command Command
}

// Store is the state machine. It is never changed in place, so snapshots can share it.
type Store map[string]string

func (store Store) with(command Command) Store {
	if command == (Command{}) {
		return store
	}
	changed := Store{}
	for key, value := range store {
		changed[key] = value
	}
	changed[command.Key] = command.Value
	return changed
}

// Disk is what a node keeps through a crash. Its log starts with a dummy, which stands for the entry at index base.
type Disk struct {
	term, vote int
	base       int
	baseStore  Store
	log        []Entry
}

// Request is a request for a vote, for appending entries, or for installing a snapshot.
type Request struct {
	Kind             string
	From, Term       int
	Index, IndexTerm int // a candidate's last entry, the entry before Entries, or a snapshot's last entry
	Entries          []Entry
	Commit           int
	Store            Store
}

// Reply is the zero value if the request or the reply was lost.
type Reply struct {
	Term    int
	Success bool
}

// Host is the network and the disk of one instance.
type Host interface {
	Call(peer int, request Request) Reply
	Save(disk Disk)
}

type Raft struct {
	mu RecordingMutex
	Disk
	host            Host
	me, count       int
	role, votes     int
	commit, applied int
	store           Store
	next, match     []int
	deadline        time.Time
	killed          bool
}

func Make(me, count int, host Host, disk Disk) *Raft {
	rf := &Raft{Disk: disk, host: host, me: me, count: count, commit: disk.base, applied: disk.base, store: disk.baseStore}
	rf.log = append([]Entry{}, disk.log...)
	rf.resetTimer()
	rf.mu.StartRecording(me, count, func() RecordedState {
		return RecordedState{Term: rf.term, Vote: rf.vote, Leader: rf.role == leader, Candidate: rf.role == candidate,
			Commit: rf.commit, Applied: rf.applied, AppliedLags: false,
			SnapshotIndex: rf.base, SnapshotTerm: rf.log[0].Term, LastIndex: rf.base + len(rf.log) - 1,
			Entry: func(i int) (int, interface{}) { return rf.log[i-rf.base].Term, rf.log[i-rf.base].Command }}
	})
	go func() {
		for rf.tick() {
			time.Sleep(heartbeat)
		}
	}()
	return rf
}

func (rf *Raft) Kill() {
	rf.mu.StopRecording()
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.killed = true
}

// Submit appends a command, if this node is a leader.
func (rf *Raft) Submit(command Command) bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.submit(command)
}

func (rf *Raft) submit(command Command) bool {
	if rf.role == leader {
		rf.log = append(rf.log, Entry{rf.term, command})
		rf.save()
		rf.broadcast()
	}
	return rf.role == leader
}

// Execute submits a command, waits until it is applied, and returns the store.
func (rf *Raft) Execute(command Command) (Store, error) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if !rf.submit(command) {
		return nil, ErrNotLeader
	}
	term, index := rf.term, rf.last()
	for attempt := 0; attempt < 25 && rf.term == term; attempt++ {
		if rf.applied >= index {
			return rf.store, nil
		}
		rf.mu.Unlock()
		time.Sleep(heartbeat)
		rf.mu.Lock()
	}
	return nil, ErrUnknown
}

// Local returns the store without asking any other node, if this node believes that it leads.
func (rf *Raft) Local() (Store, error) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.role != leader {
		return nil, ErrNotLeader
	}
	return rf.store, nil
}

func (rf *Raft) Applied() int {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.applied
}

func (rf *Raft) last() int { return rf.base + len(rf.log) - 1 }

func (rf *Raft) termAt(index int) int { return rf.log[index-rf.base].Term }

func (rf *Raft) has(index, term int) bool {
	return index < rf.base || index <= rf.last() && rf.termAt(index) == term
}

func (rf *Raft) save() {
	rf.host.Save(Disk{term: rf.term, vote: rf.vote, base: rf.base, baseStore: rf.baseStore, log: append([]Entry{}, rf.log...)})
}

func (rf *Raft) resetTimer() {
	rf.deadline = time.Now().Add(time.Duration(5+rand.Intn(10)) * heartbeat)
}

func (rf *Raft) seeTerm(term int) {
	if term > rf.term {
		rf.term, rf.vote, rf.role = term, nobody, follower
		rf.save()
	}
}

func (rf *Raft) tick() bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.apply()
	if rf.role == leader {
		rf.broadcast()
	} else if time.Now().After(rf.deadline) {
		rf.term++
		rf.role, rf.vote, rf.votes = candidate, rf.me, 1
		rf.save()
		rf.resetTimer()
		rf.broadcast()
	}
	return !rf.killed
}

func (rf *Raft) apply() {
	for rf.applied < rf.commit {
		rf.applied++
		rf.store = rf.store.with(rf.log[rf.applied-rf.base].Command)
	}
	if rf.applied >= rf.base+snapshotEvery {
		rf.log = rf.log[rf.applied-rf.base:]
		rf.base, rf.baseStore = rf.applied, rf.store
		rf.save()
	}
}

// Sending requests

func (rf *Raft) broadcast() {
	for peer := 0; peer < rf.count; peer++ {
		if peer != rf.me {
			go rf.send(peer, rf.requestFor(peer))
		}
	}
}

func (rf *Raft) requestFor(peer int) Request {
	request := Request{From: rf.me, Term: rf.term, Commit: rf.commit}
	switch {
	case rf.role == candidate:
		request.Kind, request.Index = "vote", rf.last()
	case rf.next[peer] <= rf.base:
		request.Kind, request.Index, request.Store = "snapshot", rf.base, rf.baseStore
	default:
		request.Kind, request.Index = "append", rf.next[peer]-1
		request.Entries = append(request.Entries, rf.log[rf.next[peer]-rf.base:]...)
	}
	request.IndexTerm = rf.termAt(request.Index)
	return request
}

func (rf *Raft) send(peer int, request Request) {
	rf.mu.BeforeSend()
	reply := rf.host.Call(peer, request)
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.seeTerm(reply.Term)
	switch {
	case request.Term != rf.term || reply.Term != rf.term:
	case request.Kind == "vote":
		if reply.Success && rf.role == candidate {
			rf.countVote()
		}
	case reply.Success:
		rf.countCopy(peer, request.Index+len(request.Entries))
	default:
		rf.next[peer] = rf.match[peer] + 1
	}
}

func (rf *Raft) countVote() {
	rf.votes++
	if 2*rf.votes > rf.count {
		rf.role = leader
		rf.next, rf.match = make([]int, rf.count), make([]int, rf.count)
		for peer := range rf.next {
			rf.next[peer] = rf.last() + 1
		}
		rf.broadcast()
	}
}

func (rf *Raft) countCopy(peer, index int) {
	if index > rf.match[peer] {
		rf.match[peer], rf.next[peer] = index, index+1
	}
	copies := 1
	for _, match := range rf.match {
		if match >= index {
			copies++
		}
	}
	if index > rf.commit && 2*copies > rf.count && rf.termAt(index) == rf.term {
		rf.commit = index
	}
}

// Answering requests

func (rf *Raft) Handle(request Request) Reply {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	defer rf.save()
	rf.seeTerm(request.Term)
	if request.Term < rf.term {
		return Reply{rf.term, false}
	}
	if request.Kind == "vote" {
		return Reply{rf.term, rf.grantVote(request)}
	}
	rf.role = follower
	rf.resetTimer()
	if request.Kind == "snapshot" && !rf.has(request.Index, request.IndexTerm) {
		rf.log = []Entry{{Term: request.IndexTerm}}
		rf.base, rf.baseStore = request.Index, request.Store
		rf.commit, rf.applied, rf.store = rf.base, rf.base, rf.baseStore
	}
	return Reply{rf.term, rf.appendEntries(request)}
}

func (rf *Raft) grantVote(request Request) bool {
	lastTerm := rf.termAt(rf.last())
	isUpToDate := request.IndexTerm > lastTerm || request.IndexTerm == lastTerm && request.Index >= rf.last()
	if rf.vote == nobody && isUpToDate {
		rf.vote = request.From
		rf.resetTimer()
	}
	return rf.vote == request.From
}

func (rf *Raft) appendEntries(request Request) bool {
	if !rf.has(request.Index, request.IndexTerm) {
		return false
	}
	index := request.Index
	for _, entry := range request.Entries {
		index++
		if !rf.has(index, entry.Term) {
			rf.log = append(rf.log[:index-rf.base], entry)
		}
	}
	for rf.commit < request.Commit && rf.commit < index {
		rf.commit++
	}
	return true
}
