package quorum

import (
	"strings"
	"testing"
	"time"

	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
)

// closedPort is where no member of a cluster listens.
const closedPort = 9900

// advertising makes nodes advertise the given ports from their next start on.
func advertising(ports map[kafka.BrokerID]uint16) func(*Options) {
	return func(o *Options) {
		if port, ok := ports[o.NodeID]; ok {
			o.Endpoints = endpoint(port)
		}
	}
}

func (m *member) restart() {
	m.crash()
	m.start()
}

// checkStoredPorts fails unless every running node has each voter at the port where it listens.
func (c *cluster) checkStoredPorts() {
	c.t.Helper()
	for _, m := range c.others() {
		for _, v := range m.q.Status().Voters {
			if got, want := v.Endpoints[0].Port, c.members[v.ID-1].port; got != want {
				c.t.Fatalf("node %d has voter %d at port %d, want %d\n%s", m.id, v.ID, got, want, c)
			}
		}
	}
}

func TestAnUpgradeIsRefusedUntilTheAdvertisedAddressesLeadToTheVoters(t *testing.T) {
	for name, ports := range map[string]map[kafka.BrokerID]uint16{
		"closed":        {1: closedPort + 1, 2: closedPort + 2, 3: closedPort + 3},
		"another voter": {1: 9002, 2: 9003, 3: 9001},
		"all the same":  {1: 9001, 2: 9001, 3: 9001},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1, 3, staticVoters, func(c *cluster) { c.tweak = advertising(ports) })
			leader := c.awaitLeader(time.Second)
			c.run(3 * time.Second)
			if err := leader.q.UpgradeKRaftVersion(1, false); err == nil || !strings.Contains(err.Error(), "advertised.listeners") {
				t.Fatalf("the upgrade: %v", err)
			}
			c.tweak = nil
			for _, m := range c.members {
				m.restart()
			}
			leader = c.awaitLeader(5 * time.Second)
			c.run(time.Second)
			if err := leader.q.UpgradeKRaftVersion(1, false); err != nil {
				t.Fatal(err)
			}
			leader.commit(1, c.others(leader)...)
			c.checkStoredPorts()
		})
	}
}

func TestAnUpgradeStoresTheAddressAtWhichTheVotersReachTheLeader(t *testing.T) {
	c := newCluster(t, 1, 3, staticVoters, func(c *cluster) { c.tweak = advertising(map[kafka.BrokerID]uint16{3: closedPort}) })
	leader := c.awaitLeader(time.Second)
	if leader.id != 3 {
		t.Fatalf("node %d leads", leader.id)
	}
	c.run(time.Second)
	if err := leader.q.UpgradeKRaftVersion(1, false); err != nil {
		t.Fatal(err)
	}
	leader.commit(1, c.others(leader)...)
	follower := c.members[1]
	follower.restart()
	leader.commit(1, follower)
	c.checkStoredPorts()
	leader.restart()
	c.run(10 * time.Second)
	c.awaitLeader(10*time.Second).commit(1, c.members...)
	c.checkStoredPorts()
}

func TestAnUpdatedAddressIsStoredOnlyOnceTheLeaderReachesIt(t *testing.T) {
	c := newCluster(t, 1, 3)
	leader := c.awaitLeader(time.Second)
	moved := c.others(leader)[0]
	for _, port := range []uint16{closedPort, leader.port, c.others(leader)[1].port} {
		c.tweak = advertising(map[kafka.BrokerID]uint16{moved.id: port})
		moved.restart()
		c.run(3 * time.Second)
		c.checkStoredPorts()
	}
	if log := leader.log.String(); !strings.Contains(log, "127.0.0.1:9900") || !strings.Contains(log, "advertised.listeners") {
		t.Errorf("the leader does not name the address:\n%s", log)
	}
	c.tweak = advertising(map[kafka.BrokerID]uint16{moved.id: closedPort})
	moved.restart()
	c.run(time.Second)
	moved.port = closedPort
	c.run(3 * time.Second)
	c.checkStoredPorts()
}

func TestAVoterIsNotAddedAtTheAddressOfAnotherNode(t *testing.T) {
	c := newCluster(t, 1, 1)
	leader := c.awaitLeader(time.Second)
	added := c.addObserver()
	other := c.addObserver()
	leader.commit(1, added, other)
	c.run(time.Second)
	for _, port := range []uint16{leader.port, other.port, closedPort} {
		leader.mustChange(raft.AddVoter, &member{id: added.id, directory: added.directory, port: port}, kafka.ErrRequestTimedOut)
		c.checkStoredPorts()
	}
	leader.mustChange(raft.AddVoter, added, kafka.ErrNone)
}

func TestALeaderStoresItsAddressOnlyOnceTheVotersHaveFetchedFromIt(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	wrong := advertising(map[kafka.BrokerID]uint16{1: closedPort + 1, 2: closedPort + 2, 3: closedPort + 3})
	c := newCluster(t, 1, 3, func(c *cluster) { c.tweak = wrong })
	for _, when := range []string{"first", "later"} {
		c.run(20 * time.Second)
		if len(c.leaders) == 0 {
			t.Fatalf("%s election: nobody has won\n%s", when, c)
		}
		c.checkStoredPorts()
		c.tweak = nil
		for _, m := range c.members {
			m.restart()
		}
		c.awaitLeader(5*time.Second).commit(1, c.members...)
		c.tweak = wrong
		clear(c.leaders)
		for _, m := range c.members {
			m.restart()
		}
	}
}

func TestALeaderThatHasMovedStoresItsNewAddress(t *testing.T) {
	c := newCluster(t, 1, 2)
	leader := c.awaitLeader(time.Second)
	leader.commit(1, c.others(leader)...)
	leader.crash()
	leader.port += 100
	leader.start()
	c.awaitLeader(5*time.Second, c.others(leader)...).commit(1, c.members...)
	c.run(time.Second)
	c.checkStoredPorts()
}

func TestAQuorumThatCannotElectSaysWhatToRun(t *testing.T) {
	c := newCluster(t, 1, 3)
	c.awaitLeader(time.Second).commit(1, c.members...)
	c.run(time.Minute)
	const advice = "barnabas storage recover-quorum"
	if strings.Contains(c.members[0].log.String(), advice) {
		t.Fatalf("a healthy quorum asks for a recovery\n%s", c)
	}
	for _, m := range c.members {
		m.port += 100
		m.restart()
	}
	c.run(25 * time.Second)
	for _, m := range c.members {
		if log := m.log.String(); strings.Count(log, advice) != 1 || !strings.Contains(log, "2@127.0.0.1:9002") {
			t.Errorf("node %d:\n%s", m.id, log)
		}
	}
}

func TestAPauseIsNoEvidenceThatTheQuorumCannotElect(t *testing.T) {
	c := newCluster(t, 1, 3)
	broker := c.addObserver(brokerOnly)
	c.awaitLeader(time.Second).commit(1, c.members...)
	c.run(time.Minute)
	for range 3 {
		c.now = c.now.Add(time.Minute) // no node runs, and the messages in flight are late
		for i := range c.events {
			c.events[i].at = c.events[i].at.Add(time.Minute)
		}
		c.run(time.Minute)
	}
	c.awaitLeader(time.Second).commit(1, broker)
	for _, m := range c.members {
		if log := m.log.String(); strings.Contains(log, "action=") {
			t.Errorf("node %d:\n%s", m.id, log)
		}
	}
}

func TestANodeThatDoesNotVoteAdvisesNoRecovery(t *testing.T) {
	c := newCluster(t, 1, 3)
	broker := c.addObserver(brokerOnly)
	c.awaitLeader(time.Second).commit(1, c.members...)
	c.isolate(broker)
	c.run(time.Minute)
	if log := broker.log.String(); strings.Contains(log, "recover-quorum") || strings.Contains(log, "cannot elect") || !strings.Contains(log, "cannot reach a leader") {
		t.Error(log)
	}
}
