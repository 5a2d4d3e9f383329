package oracle

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cgLeaveGroupRemovesTwo removes two of three members with one LeaveGroup, under the given
// consumer.assignment.interval.ms.
func cgLeaveGroupRemovesTwo(s *Session, interval string) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	t := c.topic("t", 3)
	epochs := map[string]int32{}
	for _, id := range []string{"x", "y", "z"} {
		epochs[id] = c.epochOf(beat(1, g, id, 0, topicsOf(t), instanceOf("i"+id)))
	}
	c.Ask(incremental(1, "group:"+g, "+consumer.assignment.interval.ms="+interval))
	c.awaitConfig(g, "consumer.assignment.interval.ms", interval)
	r := leaveAs(5, g, "")
	r.Members = []kmsg.LeaveGroupRequestMember{{InstanceID: new("ix")}, {MemberID: "y", InstanceID: new("iy")}}
	c.Send(r)
	c.Send(describeConsumers(1, g))
	z := c.epochOf(beat(1, g, "z", epochs["z"]))
	c.Send(describeConsumers(1, g))
	c.Send(beat(1, g, "z", z, owns(t, 0, 1, 2)))
	c.Send(describeConsumers(1, g))
}

// cgStaticReplacedWithOtherTopics replaces the last member of the consumer protocol with a
// classic member that subscribes to another topic. The other member keeps its generation.
func cgStaticReplacedWithOtherTopics(s *Session) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	t := c.topic("t", 2)
	u := c.topic("u", 2)
	c.Send(beat(1, g, "n", 0, topicsOf(t), instanceOf("i")))
	first := joinClassic(g, "", nil, t)
	first.InstanceID = new("k")
	k := c.Ask(first).(*kmsg.JoinGroupResponse)
	c.Send(beat(1, g, "n", -2, instanceOf("i")))
	second := joinClassic(g, "", nil, u)
	second.InstanceID = new("i")
	j := c.Ask(second).(*kmsg.JoinGroupResponse)
	s.Note("first: generation %d; replacement: error %d, generation %d", k.Generation, j.ErrorCode, j.Generation)
	for _, m := range []*kmsg.JoinGroupResponse{k, j} {
		h := c.Ask(heartbeatAs(4, g, m.MemberID, m.Generation)).(*kmsg.HeartbeatResponse)
		s.Note("heartbeat: error %d", h.ErrorCode)
	}
	d := c.Ask(describeGroup(6, g)).(*kmsg.DescribeGroupsResponse).Groups[0]
	s.Note("state %s, %d members", d.State, len(d.Members))
}

// topicInHalf creates a topic again until its random id falls into the first (0) or second (1) half of
// a Java HashSet of 16 buckets. The uniform assignor takes topics in the order of such a set.
func (c *Conn) topicInHalf(suffix string, partitions int32, half uint64) topic {
	for {
		t := c.createTopic(suffix, partitions)
		hash := binary.BigEndian.Uint64(t.id[:8]) ^ binary.BigEndian.Uint64(t.id[8:])
		hash ^= hash >> 32
		hash ^= hash >> 16
		if hash%16/8 == half {
			return c.awaitTopic(t, partitions)
		}
		c.Ask(deleteByID(t.id))
	}
}

// cgRandomDepartures lets members join, send heartbeats and leave in every way, and describes the
// group after each step. Under an interval of 15 seconds the target assignment falls behind.
func cgRandomDepartures(s *Session, seed uint64, interval string) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	t := c.topicInHalf("t", 3, seed/2%2)
	u := c.topicInHalf("u", 2, 1-seed/2%2)
	c.Ask(incremental(1, "group:"+g, "+consumer.assignment.interval.ms="+interval))
	c.awaitConfig(g, "consumer.assignment.interval.ms", interval)
	random := rand.New(rand.NewPCG(seed, 0))
	ids := []string{"x", "y", "z"}
	epochs := map[string]int32{}
	for range 30 {
		id := ids[random.IntN(len(ids))]
		var static []beatOption
		if id != "z" {
			static = append(static, instanceOf("i"+id))
		}
		epoch, member := epochs[id]
		switch choice := random.IntN(8); {
		case !member || (choice == 0 && id == "z"):
			topics := [][]topic{{t}, {t}, {u}, {t, u}}[random.IntN(4)]
			epochs[id] = c.epochOf(beat(1, g, id, 0, append(static, topicsOf(topics...))...))
		case choice <= 1 && id != "z":
			c.Send(beat(1, g, id, -2, static...))
			delete(epochs, id)
		case choice == 2:
			c.Send(beat(1, g, id, -1, static...))
			delete(epochs, id)
		case choice == 3:
			others := slices.DeleteFunc(slices.Clone(ids), func(other string) bool { return other == id })
			c.Send(leaveAs(5, g, others...))
			epochs = map[string]int32{id: epoch}
		default:
			epochs[id] = c.epochOf(beat(1, g, id, epoch, append(static, owns(t))...))
		}
		d := c.Ask(describeConsumers(1, g)).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
		s.Note("%s, epoch %d, assignment epoch %d, %d members", d.State, d.Epoch, d.AssignmentEpoch, len(d.Members))
	}
}

func randomDepartures() (out []sequence) {
	for seed := range uint64(24) {
		interval := []string{"0", "15000"}[seed%2]
		out = append(out, sequence{name: fmt.Sprint("consumergroups/departures/", seed), run: func(s *Session) { cgRandomDepartures(s, seed, interval) }})
	}
	return out
}
