package raft

import (
	"math/rand"
	"sync"
	"testing"
	"time"
)

const nodeCount = 3

// A cluster runs its nodes in one process. A request is a function call after a random delay.
type cluster struct {
	sync.Mutex
	t        *testing.T
	hosts    [nodeCount]*host
	disks    [nodeCount]Disk
	isolated int
}

// A host has the network and the disk only while it is in its cluster's list.
type host struct {
	cluster *cluster
	node    int
	raft    *Raft
}

func (h *host) Save(disk Disk) {
	h.cluster.Lock()
	defer h.cluster.Unlock()
	if h.cluster.hosts[h.node] == h {
		h.cluster.disks[h.node] = disk
	}
}

func (h *host) reach(peer int) *host {
	c := h.cluster
	c.Lock()
	defer c.Unlock()
	if c.hosts[h.node] != h || c.isolated == h.node || c.isolated == peer {
		return nil
	}
	return c.hosts[peer]
}

func (h *host) Call(peer int, request Request) Reply {
	time.Sleep(time.Duration(rand.Intn(3)) * time.Millisecond)
	if receiver := h.reach(peer); receiver != nil {
		if reply := receiver.raft.Handle(request); h.reach(peer) == receiver {
			return reply
		}
	}
	return Reply{}
}

func newCluster(t *testing.T) *cluster {
	NewRecording(t.Name())
	c := &cluster{t: t, isolated: nobody}
	for node := 0; node < nodeCount; node++ {
		c.disks[node] = EmptyDisk()
		c.start(node)
	}
	t.Cleanup(func() {
		for node := 0; node < nodeCount; node++ {
			c.crash(node)
		}
	})
	return c
}

func (c *cluster) start(node int) {
	c.Lock()
	defer c.Unlock()
	c.hosts[node] = &host{cluster: c, node: node}
	c.hosts[node].raft = Make(node, nodeCount, c.hosts[node], c.disks[node])
}

// crash takes away a node's network, then its recording, and then its disk. So all that other nodes have seen of it
// is recorded, and all that is recorded has reached the disk.
func (c *cluster) crash(node int) {
	c.isolate(node)
	c.hosts[node].raft.Kill()
	c.Lock()
	defer c.Unlock()
	c.hosts[node], c.isolated = nil, nobody
}

func (c *cluster) isolate(node int) {
	c.Lock()
	defer c.Unlock()
	c.isolated = node
}

// agree submits commands until each connected node has applied a new one, and returns the last node that took one.
func (c *cluster) agree() (taker int) {
	_, before := c.appliedRange()
	for attempt := 0; attempt < 500; attempt++ {
		for node, h := range c.hosts {
			if node != c.isolated && h.raft.Submit(Command{"x", "agreed"}) {
				taker = node
			}
		}
		time.Sleep(3 * heartbeat)
		if lowest, _ := c.appliedRange(); lowest > before {
			return taker
		}
	}
	c.t.Fatal("the nodes apply no new command")
	return nobody
}

func (c *cluster) appliedRange() (lowest, highest int) {
	lowest = 1 << 30
	for node, h := range c.hosts {
		applied := h.raft.Applied()
		if node != c.isolated && applied < lowest {
			lowest = applied
		}
		if applied > highest {
			highest = applied
		}
	}
	return lowest, highest
}

func TestPartitions(t *testing.T) {
	c := newCluster(t)
	for _, missed := range []int{1, 2 * snapshotEvery} {
		deposed := c.agree()
		c.isolate(deposed)
		for command := 0; command < missed; command++ {
			c.agree()
			c.hosts[deposed].raft.Submit(Command{"x", "lost"})
		}
		c.isolate(nobody)
		c.agree()
	}
}

func TestCrashes(t *testing.T) {
	c := newCluster(t)
	for round := 0; round < 3*nodeCount; round++ {
		c.agree()
		c.crash(round % nodeCount)
		c.start(round % nodeCount)
	}
	c.agree()
}
