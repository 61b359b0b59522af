package raftcheck

import (
	"fmt"
	"math/rand"
	"strings"
)

var faults = []func(*cluster){
	(*cluster).cutOffLeader, (*cluster).cutOffLeader, (*cluster).cutOffLeader, (*cluster).cutOffFollowers,
	(*cluster).cutOffFollowers, (*cluster).cutLinks, (*cluster).slowNetwork, (*cluster).restartSome,
	(*cluster).restartSome, (*cluster).changeMembers, (*cluster).changeMembers, (*cluster).slowServer,
	(*cluster).transfer, (*cluster).bringLeaderBack,
}

// wait lets time pass, with some commands. Many bugs need a fault just after a vote or an election, so it adds those.
func (c *cluster) wait(ticks int) {
	for end := c.now + ticks; c.now < end; {
		c.voted = nil
		c.tick()
		if c.hasFaults && c.voted != nil && oneIn(8) {
			c.voted.restart()
		}
		for _, leader := range c.leaders() {
			if leader.leads() && leader.node.term > c.ledTerm {
				if c.ledTerm = leader.node.term; c.hasFaults {
					c.troubleNewLeader(leader)
				}
			} else if oneIn(2 * electionTicks) {
				c.propose(leader, pick(1, 1, 2))
			}
		}
	}
}

func (c *cluster) pass(ticks int) {
	for ; ticks > 0; ticks-- {
		c.tick()
	}
}

func (c *cluster) troubleNewLeader(leader *server) {
	switch rand.Intn(8) {
	case 0, 1:
		c.pass(rand.Intn(5))
		c.separate(c.withOthers(leader, pick(0, 1, 1)))
		c.propose(leader, pick(0, 1, 2))
	case 2:
		c.pass(rand.Intn(5))
		leader.restart()
	case 3, 4:
		c.askForChange(leader)
	}
}

// leader waits a while for a leader. Without one, it returns any server.
func (c *cluster) leader() *server {
	for tries := 0; tries < 20; tries++ {
		if leaders := c.leaders(); len(leaders) > 0 {
			return pick(leaders...)
		}
		if tries == 6 {
			c.heal()
		}
		c.wait(electionTicks / 2)
	}
	return pick(c.servers...)
}

// others returns some servers other than s.
func (c *cluster) others(s *server, count int) (others []*server) {
	for _, n := range rand.Perm(serverCount) {
		if c.servers[n] != s && len(others) < count {
			others = append(others, c.servers[n])
		}
	}
	return others
}

func (c *cluster) withOthers(s *server, count int) []*server { return append(c.others(s, count), s) }

// separate divides the network into a group and the rest, in place of any earlier cuts.
func (c *cluster) separate(group []*server) {
	isInside := map[*server]bool{}
	for _, s := range group {
		isInside[s] = true
	}
	c.cutWhere(func(from, to *server) bool { return isInside[from] != isInside[to] })
}

func (c *cluster) cutWhere(isCut func(from, to *server) bool) {
	c.cut = map[[2]uint64]bool{}
	for _, from := range c.servers {
		for _, to := range c.servers {
			c.cut[[2]uint64{from.id, to.id}] = isCut(from, to)
		}
	}
}

func (c *cluster) heal() { c.cut, c.latency = nil, pick(1, 2) }

// cutOffLeader leaves a leader with entries that its successor lacks. The next fault may find it still cut off.
func (c *cluster) cutOffLeader() {
	leader := c.leader()
	c.separate(c.withOthers(leader, pick(0, 0, 1, 1, 2)))
	if oneIn(3) {
		c.askForChange(leader)
	}
	c.propose(leader, pick(1, 2, 6))
	c.wait(electionTicks + rand.Intn(4*electionTicks))
	if oneIn(2) {
		c.heal()
		c.wait(rand.Intn(2 * electionTicks))
	}
}

// bringLeaderBack lets a leader return with a shorter log than one of its followers has acknowledged to it.
func (c *cluster) bringLeaderBack() {
	c.heal()
	leader := c.leader()
	follower := c.others(leader, 1)[0]
	c.separate([]*server{leader, follower})
	c.propose(leader, 6)
	c.pass(3 * electionTicks)
	c.separate([]*server{follower})
	c.pass(electionTicks)
	for _, successor := range c.leaders() {
		successor.node.TransferLeader(leader.id)
	}
	c.wait(2 * electionTicks)
}

// cutOffFollowers lets followers fall behind, and reconnects them, sometimes as the leader goes.
func (c *cluster) cutOffFollowers() {
	leader := c.leader()
	c.separate(c.others(leader, pick(1, 2)))
	c.propose(leader, 3)
	c.wait(electionTicks/2 + rand.Intn(2*electionTicks))
	if c.heal(); oneIn(2) {
		c.separate([]*server{leader})
	}
	c.wait(3 * electionTicks)
}

func (c *cluster) cutLinks() {
	c.cutWhere(func(_, _ *server) bool { return oneIn(3) })
	c.wait(4 * electionTicks)
	c.heal()
}

// slowNetwork makes rivals campaign in the same term.
func (c *cluster) slowNetwork() {
	leader := c.leader()
	c.heal()
	c.latency = electionTicks * 2 / 3
	leader.restart()
	c.wait(5 * electionTicks)
	c.heal()
}

func (c *cluster) restartSome() {
	leader := c.leader()
	c.propose(leader, 2)
	c.pass(rand.Intn(5))
	victims := c.withOthers(pick(leader, pick(c.servers...)), pick(0, 0, 1, 2, serverCount))
	for _, s := range victims {
		s.crash()
	}
	c.wait(rand.Intn(2 * electionTicks))
	for _, s := range victims {
		s.start()
	}
	c.wait(2 * electionTicks)
}

// slowServer slows down a clock, and stalls a disk, while the leader changes.
func (c *cluster) slowServer() {
	leader := c.leader()
	slow := pick(c.servers...)
	leader.slowness, slow.stalled = 12, c.now+rand.Intn(5*electionTicks)
	c.separate([]*server{leader, slow})
	c.propose(leader, 2)
	c.wait(3 * electionTicks)
	c.heal()
	c.wait(2 * electionTicks)
	leader.slowness = 1
}

func (c *cluster) changeMembers() {
	c.heal()
	leader := c.leader()
	for n := pick(1, 2, 3); n > 0; n-- {
		c.askForChange(leader)
		c.wait(rand.Intn(electionTicks))
	}
}

// askForChange adds, demotes or removes servers, or leaves joint consensus. It favours large clusters.
func (c *cluster) askForChange(leader *server) {
	if len(leader.members.VotersOutgoing) > 0 && !oneIn(4) {
		c.change(leader, "", false)
		return
	}
	isVoter, count := map[uint64]bool{}, len(leader.members.Voters)
	for _, id := range leader.members.Voters {
		isVoter[id] = true
	}
	var steps []string
	wanted := pick(1, 1, 2, 3)
	for _, n := range rand.Perm(serverCount) {
		switch s := c.servers[n]; {
		case len(steps) == wanted:
		case !isVoter[s.id]:
			steps = append(steps, fmt.Sprint(pick("v", "v", "v", "l"), s.id))
		case count >= pick(3, 4, 4, serverCount):
			steps = append(steps, fmt.Sprint(pick("l", "r"), s.id))
			count--
		}
	}
	if len(steps) > 0 {
		c.change(leader, strings.Join(steps, " "), len(steps) > 1)
	}
}

func (c *cluster) transfer() {
	c.heal()
	if leader := c.leader(); leader.leads() {
		c.propose(leader, 2)
		leader.node.TransferLeader(c.others(leader, 1)[0].id)
	}
	c.wait(electionTicks)
}
