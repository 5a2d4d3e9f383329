package oracle

import "github.com/twmb/franz-go/pkg/kmsg"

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
	r.Members = []kmsg.LeaveGroupRequestMember{{InstanceID: kmsg.StringPtr("ix")}, {MemberID: "y", InstanceID: kmsg.StringPtr("iy")}}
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
	t, u := c.topic("t", 2), c.topic("u", 2)
	c.Send(beat(1, g, "n", 0, topicsOf(t), instanceOf("i")))
	first := joinClassic(g, "", nil, t)
	first.InstanceID = kmsg.StringPtr("k")
	k := c.Ask(first).(*kmsg.JoinGroupResponse)
	c.Send(beat(1, g, "n", -2, instanceOf("i")))
	second := joinClassic(g, "", nil, u)
	second.InstanceID = kmsg.StringPtr("i")
	j := c.Ask(second).(*kmsg.JoinGroupResponse)
	s.Note("first: generation %d; replacement: error %d, generation %d", k.Generation, j.ErrorCode, j.Generation)
	for _, m := range []*kmsg.JoinGroupResponse{k, j} {
		h := c.Ask(heartbeatAs(4, g, m.MemberID, m.Generation)).(*kmsg.HeartbeatResponse)
		s.Note("heartbeat: error %d", h.ErrorCode)
	}
	d := c.Ask(describeGroup(6, g)).(*kmsg.DescribeGroupsResponse).Groups[0]
	s.Note("state %s, %d members", d.State, len(d.Members))
}
