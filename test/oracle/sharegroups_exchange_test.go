package oracle

import (
	"testing"

	"barnabas/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestShareGroupsMoveBetweenServers exchanges the directories of both servers under a live share
// group, and compares the records. No epoch may change, which needs equal metadata hashes. It
// ends with the responses at share.version 0.
func TestShareGroupsMoveBetweenServers(t *testing.T) {
	apache := installApache(t)
	b := startBoth(t, "broker.rack=r", "group.share.max.size=2", "group.share.assignment.interval.ms=0",
		"group.share.max.session.timeout.ms=600000", "group.share.session.timeout.ms=600000")
	ours := &kit.Barnabas{Binary: *prebuilt}
	if *prebuilt == "" {
		ours = buildBarnabas(t)
	}
	const name = "share-exchange"
	data := topic{name: name + ".t"}
	// Apache Kafka writes the members' targets in hash order, which for these ids is alphabetical.
	b.same(name, func(s *Session) {
		s.Conn("a").topic("t", 1)
		c := s.coordinator("a", "g")
		c.Send(shareHeartbeat("g", "m", 0, data))
		c.awaitInitialized("g", 1)
		c.Send(shareHeartbeat("g", "o", 0, data))
		c.Send(shareHeartbeat("g", "o", -1))
		c.Send(shareHeartbeat("g", "n", 0, data))
		c.Send(shareHeartbeat("g", "m", 2))
		c.Say("the group is full").Send(shareHeartbeat("g", "x", 0, data))
	})
	b.exchange((*kit.Node).Stop, apache, ours)
	b.same(name, func(s *Session) {
		c := s.coordinator("a", "g")
		for _, member := range []string{"m", "n"} {
			if epoch := c.shareEpoch(shareHeartbeat("g", member, 5)); epoch != 5 {
				t.Errorf("%s went from epoch 5 to %d", member, epoch)
			}
		}
		c.Send(describeShareGroups("g"))
		c.Send(shareHeartbeat("g", "m", -1))
		c.Send(shareHeartbeat("g", "n", -1))
		c.Send(alterShareOffsets("g", data, 0))
		c.Send(describeShareOffsets(1, "g"))
		c.Send(deleteShareGroup(2, "g"))
	})
	b.same(name+"/disabled", func(s *Session) {
		c := s.Conn("a")
		disable := updateFeatures(1, 2, "share.version", 0)
		disable.ValidateOnly = false
		c.Send(disable)
		c.untilDone("share.version 0", func() bool {
			return c.Ask(describeShareGroups("g")).(*kmsg.ShareGroupDescribeResponse).Groups[0].ErrorCode == 35
		})
		c.Send(shareHeartbeat("g", "m", 0, data))
		c.Send(describeShareGroups("g"))
		c.Send(describeShareOffsets(1, "g"))
		c.Send(describeShareOffsets(1, "g", data))
		c.Send(alterShareOffsets("g", data, 0))
		c.Send(deleteShareOffsets("g", data))
	})
}
