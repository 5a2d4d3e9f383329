package oracle

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareGroupSequences cover the membership of share groups (KIP-932), and
// seq_sharegroups_offsets_test.go their offsets. The assignors of the two servers pick different
// partitions, so sequences with a choice compare the counts.
var shareGroupSequences = []sequence{
	{"sharegroups/refused", shareGroupRefused},
	{"sharegroups/life", shareGroupLife},
	{"sharegroups/epochs", shareGroupEpochs},
	{"sharegroups/topics", shareGroupTopics},
	{"sharegroups/interval", shareGroupInterval},
	{"sharegroups/expiry", shareGroupExpiry},
	{"sharegroups/balance", shareGroupBalance},
	{"sharegroups/other-types", shareGroupOtherTypes},
	{"sharegroups/other-requests", shareGroupOtherRequests},
	{"sharegroups/offsets-refused", shareGroupOffsetsRefused},
	{"sharegroups/alter", shareGroupAlter},
	{"sharegroups/delete", shareGroupDelete},
	{"sharegroups/lag", shareGroupLag},
}

// shareHeartbeat is a ShareGroupHeartbeat. Without topics it keeps the subscription.
func shareHeartbeat(group, member string, epoch int32, topics ...topic) *kmsg.ShareGroupHeartbeatRequest {
	r := At(1, kmsg.NewPtrShareGroupHeartbeatRequest())
	r.GroupID = group
	r.MemberID = member
	r.MemberEpoch = epoch
	for _, t := range topics {
		r.SubscribedTopicNames = append(r.SubscribedTopicNames, t.name)
	}
	return r
}

func describeShareGroups(groups ...string) *kmsg.ShareGroupDescribeRequest {
	r := At(1, kmsg.NewPtrShareGroupDescribeRequest())
	r.GroupIDs = groups
	r.IncludeAuthorizedOperations = true
	return r
}

// shareEpoch sends a heartbeat and returns the member's epoch.
func (c *Conn) shareEpoch(r *kmsg.ShareGroupHeartbeatRequest) int32 {
	return c.Send(r).(*kmsg.ShareGroupHeartbeatResponse).MemberEpoch
}

// shareGroup returns a connection to the coordinator of the session's group, and the group's id.
func (s *Session) shareGroup() (*Conn, string) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	c.setShareConfig(g, "share.assignment.interval.ms", "0")
	return c, g
}

func (c *Conn) setShareConfig(g, key, value string) {
	c.Ask(incremental(1, "group:"+g, "+"+key+"="+value))
	c.awaitConfig(g, key, value)
}

// awaitInitialized waits until the group has n initialized partitions.
func (c *Conn) awaitInitialized(g string, n int) {
	c.untilDone(fmt.Sprintf("%d initialized partitions of %s", n, g), func() bool {
		found := 0
		for _, t := range c.Ask(describeShareOffsets(0, g)).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics {
			found += len(t.Partitions)
		}
		return found == n
	})
}

func shareGroupRefused(s *Session) {
	c, g := s.shareGroup()
	t := topic{name: s.Topic("absent")}
	c.Say("no member").Send(shareHeartbeat(g, "", 0, t))
	c.Say("a blank member").Send(shareHeartbeat(g, " ", 0, t))
	c.Say("no group").Send(shareHeartbeat("", "m", 0, t))
	c.Say("no subscription").Send(shareHeartbeat(g, "m", 0))
	r := shareHeartbeat(g, "m", 0)
	r.SubscribedTopicNames = []string{}
	c.Say("an empty subscription").Send(r)
	r.RackID = new(string)
	c.Say("an empty rack").Send(r)
	c.Say("the epoch of a static member's leave").Send(shareHeartbeat(g, "m", -2))
	c.Say("an epoch in no group").Send(shareHeartbeat(g, "m", 1))
	c.Say("leaves no group").Send(shareHeartbeat(g, "m", -1))
	c.Send(describeShareGroups(g))
	c.Send(describeShareGroups(""))
	c.Send(describeShareGroups())
	c.Say("a long member id").Send(shareHeartbeat(g, strings.Repeat("m", 37), 0, t))
	c.Say("the longest member id").Send(shareHeartbeat(g, strings.Repeat("ü", 36), 0, t))
	c.Say("a group id that no record can hold").Send(shareHeartbeat(strings.Repeat("g", 1<<15), "m", 0, t))
}

func shareGroupLife(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 1)
	u := c.topic("u", 3)
	m := c.shareEpoch(shareHeartbeat(g, "m", 0, t))
	c.awaitInitialized(g, 1)
	c.Send(describeShareGroups(g))
	m = c.Say("gets the partition").shareEpoch(shareHeartbeat(g, "m", m))
	c.Say("nothing is new").Send(shareHeartbeat(g, "m", m))
	c.Say("the same subscription").Send(shareHeartbeat(g, "m", m, t, t))
	r := shareHeartbeat(g, "m", m)
	r.RackID = new("r1")
	c.Say("a rack").Send(r)
	n := c.shareEpoch(shareHeartbeat(g, "n", 0, t))
	c.Send(describeShareGroups(g))
	m = c.shareEpoch(shareHeartbeat(g, "m", m))
	n = c.Say("another topic").shareEpoch(shareHeartbeat(g, "n", n, u))
	c.awaitInitialized(g, 4)
	n = c.shareEpoch(shareHeartbeat(g, "n", n))
	r = shareHeartbeat(g, "n", n)
	r.SubscribedTopicNames = []string{}
	n = c.Say("no topic").shareEpoch(r)
	c.Send(shareHeartbeat(g, "n", n))
	c.Send(shareHeartbeat(g, "m", m))
	c.Send(describeShareGroups(g))
	c.Send(shareHeartbeat(g, "n", -1))
	c.Send(describeShareGroups(g))
	c.Send(shareHeartbeat(g, "m", -1))
	c.Send(describeShareGroups(g))
	c.Say("the partitions are still initialized").Send(shareHeartbeat(g, "m", 0, t, u))
}

func shareGroupEpochs(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 1)
	first := c.shareEpoch(shareHeartbeat(g, "m", 0, t))
	c.awaitInitialized(g, 1)
	second := c.shareEpoch(shareHeartbeat(g, "m", first))
	c.Say("the previous epoch").Send(shareHeartbeat(g, "m", first))
	c.Say("a later epoch").Send(shareHeartbeat(g, "m", second+1))
	c.Say("an earlier epoch").Send(shareHeartbeat(g, "m", first-1))
	c.Say("joins again").Send(shareHeartbeat(g, "m", 0, t))
	c.Say("an unknown member").Send(shareHeartbeat(g, "x", second))
	c.Say("an unknown member leaves").Send(shareHeartbeat(g, "x", -1))
	c.Send(describeShareGroups(g))
}

func shareGroupTopics(s *Session) {
	c, g := s.shareGroup()
	epoch := c.shareEpoch(shareHeartbeat(g, "m", 0, topic{name: s.Topic("t")}))
	for range 2 {
		t := c.topic("t", 2)
		epoch = c.Say("the topic is new").shareEpoch(shareHeartbeat(g, "m", epoch))
		c.awaitInitialized(g, 2)
		epoch = c.shareEpoch(shareHeartbeat(g, "m", epoch))
		grow := At(3, kmsg.NewPtrCreatePartitionsRequest())
		grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: t.name, Count: 3}}
		c.Ask(grow)
		c.awaitCoordinator()
		epoch = c.Say("the topic has grown").shareEpoch(shareHeartbeat(g, "m", epoch))
		c.awaitInitialized(g, 3)
		c.Say("a partition that was added starts at offset 0").Send(describeShareOffsets(1, g))
		epoch = c.shareEpoch(shareHeartbeat(g, "m", epoch))
		c.Ask(deleteTopics(5, t.name))
		c.awaitGone(t.name)
		c.awaitCoordinator()
		c.Send(describeShareGroups(g))
		epoch = c.Say("the topic is gone").shareEpoch(shareHeartbeat(g, "m", epoch))
		c.Send(describeShareOffsets(1, g))
	}
}

// awaitCoordinator waits until the coordinators of the session know all earlier changes of topics.
func (c *Conn) awaitCoordinator() { c.topic(fmt.Sprint("later", len(c.s.out.names["id"])), 1) }

func shareGroupInterval(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 1)
	u := c.topic("u", 1)
	m := c.shareEpoch(shareHeartbeat(g, "m", 0, t, u))
	c.awaitInitialized(g, 2)
	m = c.shareEpoch(shareHeartbeat(g, "m", m))
	c.setShareConfig(g, "share.assignment.interval.ms", "15000")
	n := c.Say("joins within the interval").shareEpoch(shareHeartbeat(g, "n", 0, t))
	c.Send(shareHeartbeat(g, "n", n))
	m = c.Say("gives up a topic at once").shareEpoch(shareHeartbeat(g, "m", m, t))
	c.Send(describeShareGroups(g))
	c.Say("takes it back").Send(shareHeartbeat(g, "m", m, t, u))
	c.Send(shareHeartbeat(g, "m", -1))
	c.Send(shareHeartbeat(g, "n", -1))
	c.Send(describeShareGroups(g))
	c.Say("joins an empty group within the interval").Send(shareHeartbeat(g, "m", 0, t))
}

func shareGroupExpiry(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 1)
	c.setShareConfig(g, "share.heartbeat.interval.ms", "500")
	c.setShareConfig(g, "share.session.timeout.ms", "1000")
	epoch := c.shareEpoch(shareHeartbeat(g, "m", 0, t))
	c.beforeExpiry("an empty group", func() bool {
		return c.Ask(describeShareGroups(g)).(*kmsg.ShareGroupDescribeResponse).Groups[0].GroupState == "Empty"
	})
	c.Send(describeShareGroups(g))
	c.Say("too late").Send(shareHeartbeat(g, "m", epoch))
}

func shareGroupBalance(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 3)
	u := c.topic("u", 2)
	subscriptions := map[string][]topic{}
	join := func(member string, topics ...topic) {
		subscriptions[member] = topics
		c.Ask(shareHeartbeat(g, member, 0, topics...))
		c.awaitInitialized(g, 5)
		var counts []int
		sharing := map[string][]int{t.name: make([]int, 3), u.name: make([]int, 2)}
		for member, topics := range subscriptions {
			c.Ask(shareHeartbeat(g, member, 0, topics...))
		}
		for _, m := range c.Ask(describeShareGroups(g)).(*kmsg.ShareGroupDescribeResponse).Groups[0].Members {
			count := 0
			for _, assigned := range m.Assignment.TopicPartitions {
				for _, p := range assigned.Partitions {
					sharing[assigned.Topic][p]++
					count++
				}
			}
			counts = append(counts, count)
		}
		slices.Sort(counts)
		s.out.printf("> %s joins", member)
		s.out.printf("a member is idle = %t", counts[0] == 0)
		s.out.printf("most members of a partition = %d, %d", slices.Max(sharing[t.name]), slices.Max(sharing[u.name]))
	}
	for i := range 6 {
		join(fmt.Sprint("m", i), t, u)
	}
	join("only-t", t)
}

func shareGroupOtherTypes(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 2)
	for _, create := range []kmsg.Request{commitTo(8, g, t, 0, 1, nil), beat(1, g, "m", 0)} {
		c.Ask(create)
		c.Send(shareHeartbeat(g, "m", 0, t))
		c.Send(shareHeartbeat(g, "m", 1))
		c.Send(shareHeartbeat(g, "m", -1))
		c.Send(describeShareGroups(g))
		c.Send(describeShareOffsets(1, g))
		c.Send(describeShareOffsets(1, g, t))
		c.Send(alterShareOffsets(g, t, 0))
		c.Send(deleteShareOffsets(g, t))
	}
}

func shareGroupOtherRequests(s *Session) {
	c, g := s.shareGroup()
	t := c.topic("t", 1)
	c.Ask(shareHeartbeat(g, "m", 0, t))
	c.awaitInitialized(g, 1)
	for range 2 {
		c.Send(joinAs(9, g, "", "range"))
		c.Send(joinAs(9, g, "m", "range"))
		c.Send(syncAs(5, g, &kmsg.JoinGroupResponse{MemberID: "m", Generation: 2}))
		c.Send(heartbeatAs(4, g, "m", 2))
		c.Send(leaveAs(5, g, "m"))
		c.Send(describeGroup(5, g))
		c.Send(describeGroup(6, g))
		c.Send(beat(1, g, "m", 0))
		c.Send(beat(1, g, "m", -1))
		c.Send(describeConsumers(1, g))
		c.Send(commitTo(8, g, t, 0, 1, nil))
		c.Send(commitTo(9, g, t, 0, 1, nil))
		c.Send(fetchFrom(7, g, &t, 0))
		c.Send(fetchFrom(9, g, &t, 0))
		c.Send(fetchFrom(9, g, nil))
		remove := At(0, kmsg.NewPtrOffsetDeleteRequest())
		remove.Group = g
		remove.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: t.name, Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)}}
		c.Send(remove)
		list := At(5, kmsg.NewPtrListGroupsRequest())
		list.TypesFilter = []string{"Share"}
		list.StatesFilter = []string{"stable", "EMPTY"}
		for _, listed := range c.Ask(list).(*kmsg.ListGroupsResponse).Groups {
			if listed.Group == g {
				s.out.answer(&listed)
			}
		}
		c.Ask(shareHeartbeat(g, "m", -1))
	}
}
