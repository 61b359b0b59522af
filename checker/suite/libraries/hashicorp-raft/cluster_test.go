package raftcheck

import (
	"fmt"
	"io"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

const (
	defaultRuns  = 40
	serverCount  = 5
	faultsPerRun = 14
	timeout      = 25 * time.Millisecond // of elections, heartbeats and leases
	slowClock    = 12                    // the factor by which a slow clock stretches the timeouts
)

// Virtual time excludes cgo. If your system needs that, set this to false, and raise `timeout` well above a disk's delay.
const hasVirtualTime = true

type server struct {
	*raft.Raft // nil while the server is down
	id         raft.ServerID
	address    raft.ServerAddress
	dir        string
	machine    raft.FSM
	disk       disk
	endpoint   *endpoint
	isSlow     bool
}

// cluster runs on one goroutine. The library's goroutines reach it through `elected` and `voted`.
type cluster struct {
	*network
	recorder       *Recorder
	servers        []*server
	conf           raft.Config
	commands       int
	hasFaults      atomic.Bool
	elected, voted chan *server
}

func serverID(n int) raft.ServerID { return raft.ServerID(fmt.Sprint("n", n+1)) }

// runProgram builds this test again with the clock of Go's playground, which moves only while all goroutines wait.
// So neither a busy machine nor a slow disk makes the library's timers fire.
func runProgram(t *testing.T) string {
	if !hasVirtualTime {
		return os.Args[0]
	}
	program := filepath.Join(t.TempDir(), "run.exe")
	build := exec.Command("go", "test", "-c", "-vet=off", "-tags=faketime", "-o", program)
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // With cgo, that clock stands still.
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%sIf your system needs cgo, set hasVirtualTime to false in cluster_test.go.", err, output)
	}
	return program
}

// run records one run. The seed selects the settings, but Go's scheduler keeps a run from repeating exactly.
func run(seed int64, scratch string, log io.Writer) {
	rand.Seed(seed)
	c := &cluster{
		recorder: NewRecorder(log), conf: *raft.DefaultConfig(),
		elected: make(chan *server, 1), voted: make(chan *server, 1),
		network: &network{endpoints: map[raft.ServerAddress]*endpoint{}, pipelines: oneIn(2)},
	}
	c.recorder.Describe = contents
	c.conf.LogOutput, c.conf.LogLevel = io.Discard, "ERROR"
	c.conf.ShutdownOnRemove = false
	c.conf.CommitTimeout = timeout / 3
	c.conf.MaxAppendEntries = pick(1, 1, 2, 64)
	c.conf.TrailingLogs = pick[uint64](0, 0, 0, 2, 10, 10000)
	setPreVote(&c.conf, oneIn(3))

	byAddress := map[raft.ServerAddress]*server{}
	for n := 0; n < serverCount; n++ {
		s := &server{id: serverID(n), address: raft.ServerAddress(fmt.Sprint("host", n+1))}
		s.dir = filepath.Join(scratch, string(s.id))
		check(os.Mkdir(s.dir, 0o777))
		c.servers, byAddress[s.address] = append(c.servers, s), s
	}
	c.onVote = func(voter raft.ServerAddress) { notify(c.voted, byAddress[voter]) }
	c.heal()
	c.found(pick(1, 1, 3, 3, 4, 5, 5))
	if oneIn(4) {
		c.restore()
	}

	c.hasFaults.Store(true)
	for n := 0; n < faultsPerRun; n++ {
		pick(faults...)(c)
	}
	// These often meet a known bug, at which the validation ends. So they come last.
	pick(lastFaults...)(c)
	c.hasFaults.Store(false)
	c.heal()
	c.wait(6 * timeout)
	for _, s := range c.servers {
		c.crash(s)
	}
}

func notify(channel chan *server, s *server) {
	select {
	case channel <- s:
	default:
	}
}

// found starts the servers. A single founder adds voters, as most real clusters do.
func (c *cluster) found(founders int) {
	var first raft.Configuration
	for _, s := range c.servers[:founders] {
		first.Servers = append(first.Servers, raft.Server{ID: s.id, Address: s.address})
	}
	for _, s := range c.servers {
		c.start(s)
	}
	for _, s := range c.servers[:founders] {
		// Only a founder that has already heard from another can refuse.
		if err := s.BootstrapCluster(first).Error(); err != raft.ErrCantBootstrap {
			check(err)
		}
	}
	if founders == 1 {
		for _, s := range c.servers[1:pick(3, 4, 5)] {
			c.retry("add a voter", func(leader *server) error { return leader.AddVoter(s.id, s.address, 0, 0).Error() })
		}
	}
	c.retry("commit a command", func(leader *server) error { return leader.Apply(c.nextCommand(), 0).Error() })
}

// retry gives a task to the leader until it succeeds.
func (c *cluster) retry(name string, task func(leader *server) error) {
	err := raft.ErrNotLeader
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(timeout / 5) {
		for _, leader := range c.leaders() {
			if err = task(leader); err == nil {
				return
			}
		}
	}
	panic(fmt.Sprintf("without any fault, the cluster could not %s: %v", name, err))
}

// restore returns the cluster to a backup. That is safe only while the leader stays, so it comes before the faults.
func (c *cluster) restore() {
	c.retry("restore a backup", func(leader *server) error {
		if err := leader.Apply(c.nextCommand(), 0).Error(); err != nil {
			return err
		}
		backup := leader.Snapshot()
		if err := checkSaved(backup.Error()); err != nil {
			return err
		}
		meta, data, err := backup.Open()
		check(err)
		defer data.Close()
		if err := leader.Apply(c.nextCommand(), 0).Error(); err != nil {
			return err
		}
		return leader.Restore(meta, data, 0)
	})
}

func (c *cluster) start(s *server) {
	if s.Raft != nil {
		return
	}
	machine, logs, stable, snaps, err := open(s.dir)
	check(err)
	opened := disk{logs, stable, snaps}
	opened.keepMemory(s.disk)
	s.machine, s.disk = machine, opened
	s.endpoint = &endpoint{network: c.network, address: s.address, requests: make(chan raft.RPC), down: make(chan struct{})}

	conf, limit := c.conf, timeout
	if s.isSlow {
		limit *= slowClock
	}
	conf.LocalID, conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = s.id, limit, limit, limit
	s.Raft, err = c.recorder.NewRaft(&conf, machine, &faultyLogs{LogStore: opened.logs, mayFail: &c.hasFaults},
		faultyVotes{opened.stable, &c.hasFaults}, slowSnapshots{opened.snaps}, s.endpoint)
	check(err)
	s.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if state, ok := o.Data.(raft.RaftState); ok && state == raft.Leader {
			notify(c.elected, s)
		}
		return false
	}))
	c.update(func() { c.endpoints[s.address] = s.endpoint })
}

func (c *cluster) crash(s *server) {
	if s.Raft == nil {
		return
	}
	c.recorder.Crash(s.id)
	c.update(func() { delete(c.endpoints, s.address) })
	close(s.endpoint.down)
	go s.Shutdown()
	s.Raft = nil
	closeAll(s.machine, s.disk.logs, s.disk.stable, s.disk.snaps)
}

func (c *cluster) restart(s *server) {
	c.crash(s)
	c.start(s)
}

// leaders returns the servers that think that they lead.
func (c *cluster) leaders() (leaders []*server) {
	for _, s := range c.servers {
		if s.Raft != nil && s.State() == raft.Leader {
			leaders = append(leaders, s)
		}
	}
	return leaders
}

func (c *cluster) nextCommand() []byte {
	c.commands++
	return command(c.commands)
}

// propose gives commands to a server, and does not wait for them.
func (c *cluster) propose(s *server, count int) {
	for ; count > 0 && s.Raft != nil; count-- {
		go s.Apply(c.nextCommand(), timeout)
	}
}
