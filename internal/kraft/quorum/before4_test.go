package quorum

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// sendBefore4 makes nodes with before4 behave as Apache Kafka 3.7 with static voters and as 3.9 with
// dynamic ones: they have those versions of the requests, and campaign without pre-votes. It lowers
// req, and reports whether it is still to be sent.
func (m *member) sendBefore4(to *member, req kmsg.Request, done func(kmsg.Response, error)) bool {
	c := m.c
	if r, _, _ := decodeRequest(req); m.before4 && r.Kind == raft.Vote && r.PreVote {
		granted := raft.Response{Epoch: r.Epoch, LeaderID: -1, Granted: true}
		c.transmit(0, 0, func() { done(encodeResponse(req, granted, "CONTROLLER"), nil) })
		return false
	}
	if !m.before4 && (!to.before4 || to.q == nil) {
		return true
	}
	highest := map[kmsg.Key]int16{kmsg.Vote: 1, kmsg.Fetch: 17, kmsg.AddRaftVoter: 0}
	if c.static {
		highest = map[kmsg.Key]int16{
			kmsg.Vote: 0, kmsg.BeginQuorumEpoch: 0, kmsg.EndQuorumEpoch: 0, kmsg.Fetch: 16, kmsg.FetchSnapshot: 0, kmsg.UpdateRaftVoter: -1,
		}
	}
	version, lowered := highest[kmsg.Key(req.Key())]
	if lowest, _ := peer.LowestVersion(req); lowered && version < lowest {
		c.transmit(m.id, to.id, func() { done(nil, peer.ErrUnsupportedVersion) })
		return false
	}
	if lowered {
		req.SetVersion(version)
	}
	return true
}

// bothKindsOfVoters runs a test on three static and on three dynamic voters that have a leader.
func bothKindsOfVoters(t *testing.T, test func(t *testing.T, c *cluster, leader *member)) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := newCluster(t, seed, 3, func(c *cluster) { c.static = seed%2 == 0 })
			leader := c.awaitLeader(time.Second)
			leader.commit(1, c.others(leader)...)
			test(t, c, leader)
		})
	}
}

func TestTheLongerLogWinsTheVoteOfAVoterWithoutPreVotes(t *testing.T) {
	bothKindsOfVoters(t, func(t *testing.T, c *cluster, leader *member) {
		old := c.others(leader)[0]
		successor := c.others(leader)[1]
		old.before4 = true
		c.isolate(old)
		leader.commit(1, successor)
		leader.crash()
		c.drop = nil
		if elected := c.awaitLeader(10*time.Second, leader); elected != successor {
			t.Fatalf("node %d leads without a committed record", elected.id)
		}
		successor.commit(1, old)
	})
}

func TestAVoterDoesNotDeposeALeaderWithoutPreVotes(t *testing.T) {
	bothKindsOfVoters(t, func(t *testing.T, c *cluster, leader *member) {
		epoch := leader.q.Status().Epoch
		victim := c.others(leader)[0]
		leader.before4 = true
		c.others(leader)[1].before4 = true
		victim.crash()
		victim.start()
		leader.commit(1, victim)
		c.isolate(victim)
		c.run(10 * time.Second)
		c.drop = nil
		victim.q.transport = refusing{member: victim, address: endpoint(leader.port)[0].Address()}
		c.run(10 * time.Second)
		victim.q.transport = victim
		leader.commit(1, victim)
		if !leader.leads() || leader.q.Status().Epoch != epoch {
			t.Errorf("there was an election\n%s", c)
		}
	})
}

// TestRandomFaultsDuringATakeover is TestRandomFaults with voters that change their software
// whenever they are down.
func TestRandomFaultsDuringATakeover(t *testing.T) {
	if testing.Short() {
		t.Skip("slow under the race detector")
	}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := newCluster(t, seed, 3+2*int(seed/2%2), func(c *cluster) {
				c.static = seed%2 == 0
				c.jitter = time.Duration(1+seed%3*20) * time.Millisecond
			})
			first := c.awaitLeader(10 * time.Second)
			first.commit(1, c.others(first)...)
			for _, m := range c.members {
				m.before4 = c.random.IntN(3) > 0
			}
			for range 120 {
				c.injectFault()
				for _, m := range c.members {
					if m.q == nil {
						m.before4 = c.random.IntN(2) == 0
					}
				}
				c.run(time.Duration(c.random.Int64N(int64(time.Millisecond) << c.random.IntN(12))))
			}
			c.drop = nil
			for _, m := range c.members {
				if m.q == nil {
					m.start()
				}
			}
			c.run(20 * time.Second)
			leader := c.awaitLeader(0)
			// A removed voter that has campaigned on without pre-votes is in an epoch that no leader reaches.
			s := leader.q.Status()
			leader.commit(1, slices.DeleteFunc(c.others(leader), func(m *member) bool {
				return !s.Voters.Contains(m.key()) && m.q.Status().Epoch > s.Epoch
			})...)
		})
	}
}
