package oracle

import "github.com/twmb/franz-go/pkg/kmsg"

// upgradeSequences have a consumer of the new protocol come to a classic group of
// cooperative ones, of which the first goes on with partitions that it has to give back.
var upgradeSequences = []sequence{
	{"consumergroups/upgrade-cooperative/completing", func(s *Session) { newCooperatives(s, 3).convert() }},
	{"consumergroups/upgrade-cooperative/preparing-v1", func(s *Session) { newCooperatives(s, 1).thirdComes().convert() }},
	{"consumergroups/upgrade-cooperative/preparing-v3", func(s *Session) { newCooperatives(s, 3).thirdComes().convert() }},
	{"consumergroups/upgrade-cooperative/completing-again", func(s *Session) { newCooperatives(s, 3).thirdComes().joinAgain().convert() }},
	{"consumergroups/upgrade-cooperative/revoking", func(s *Session) { newCooperatives(s, 3).assign().convert() }},
}

// cooperatives are a classic group whose first member has all partitions of a topic. A
// second one has just joined it; the assignments are still to come.
type cooperatives struct {
	*Conn
	g             string
	t             topic
	version       int16 // of the subscriptions
	first, second *kmsg.JoinGroupResponse
	third         string
	ends          []func() kmsg.Response // of requests that wait
}

func newCooperatives(s *Session, version int16) *cooperatives {
	g := s.Topic("g")
	c := &cooperatives{Conn: s.coordinator("a", g), g: g, version: version}
	c.t = c.topic("t", 4)
	c.first = c.Ask(c.join(c.newID(), -1)).(*kmsg.JoinGroupResponse)
	c.Ask(c.sync(c.first, classicAssignment(nil, c.t, 0, 1, 2, 3)))
	end := s.Conn("b").Begin(c.join(c.newID(), -1))
	c.awaitRebalance(g, c.first)
	c.firstJoins(0, 1, 2, 3)
	c.second = end().(*kmsg.JoinGroupResponse)
	return c
}

// newID is the id that a new member is given.
func (c *cooperatives) newID() string {
	return c.Ask(c.join("", -1)).(*kmsg.JoinGroupResponse).MemberID
}

// join is a JoinGroup of a member that goes on with what it owns since a generation.
func (c *cooperatives) join(member string, generation int32, owned ...int32) *kmsg.JoinGroupRequest {
	r := joinAs(9, c.g, member, "cooperative-sticky")
	m := kmsg.NewConsumerMemberMetadata()
	m.Version, m.Topics, m.Generation = c.version, []string{c.t.name}, generation
	if len(owned) > 0 {
		m.OwnedPartitions = []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: c.t.name, Partitions: owned}}
	}
	r.Protocols[0].Metadata = m.AppendTo(nil)
	return r
}

func (c *cooperatives) sync(j *kmsg.JoinGroupResponse, assignments ...string) *kmsg.SyncGroupRequest {
	r := syncAs(5, c.g, j, assignments...)
	r.Protocol = kmsg.StringPtr("cooperative-sticky")
	return r
}

func (c *cooperatives) firstJoins(owned ...int32) {
	c.first = c.Ask(c.join(c.first.MemberID, c.first.Generation, owned...)).(*kmsg.JoinGroupResponse)
}

// thirdComes begins another rebalance before the assignments of the last one are there.
func (c *cooperatives) thirdComes() *cooperatives {
	c.third = c.newID()
	c.ends = append(c.ends, c.s.Conn("c").Begin(c.join(c.third, -1)))
	c.awaitRebalance(c.g, c.first)
	return c
}

// joinAgain ends that rebalance.
func (c *cooperatives) joinAgain() *cooperatives {
	c.ends = append(c.ends, c.s.Conn("d").Begin(c.join(c.second.MemberID, -1)))
	c.firstJoins(0, 1, 2, 3)
	return c
}

// assign leaves two partitions to the first member, which has four.
func (c *cooperatives) assign() *cooperatives {
	c.Ask(c.sync(c.first, classicAssignment(nil, c.t, 0, 1), classicAssignment(nil, c.t)))
	return c
}

// convert has the consumer of the new protocol come, and the first member give back what
// it has to. Who gets which partition, and how many, depends on ids that are random.
func (c *cooperatives) convert() {
	given := func(when string, r *kmsg.ConsumerGroupHeartbeatRequest) (epoch int32) {
		resp := c.Ask(r).(*kmsg.ConsumerGroupHeartbeatResponse)
		c.s.Note("%s", when)
		c.s.out.printf("ErrorCode = %d", resp.ErrorCode)
		c.s.out.printf("it is given partitions = %t", resp.Assignment != nil && len(resp.Assignment.Topics) > 0)
		return resp.MemberEpoch
	}
	n := given("it comes while the first member has all partitions", beat(1, c.g, "n", 0, topicsOf(c.t)))
	c.Send(heartbeatAs(4, c.g, c.first.MemberID, c.first.Generation))
	c.firstJoins(0, 1, 2, 3)
	resp := c.Ask(c.sync(c.first)).(*kmsg.SyncGroupResponse)
	var a kmsg.ConsumerMemberAssignment
	check(a.ReadFrom(resp.MemberAssignment))
	n = given("it asks before they are given back", beat(1, c.g, "n", n))
	c.firstJoins(a.Topics[0].Partitions...)
	given("it asks after", beat(1, c.g, "n", n))
	for _, end := range c.ends {
		end()
	}
}
