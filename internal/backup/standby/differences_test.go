package standby

import (
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestAPromotionDoesNotCompareTheOwnGroupsOfARestore(t *testing.T) {
	id := state.ID{1}
	point := state.Point{State: state.New()}
	point.Topics[id] = state.Topic{Name: "orders", Partitions: 1}
	source := &sourceState{topics: map[string]inspect.Topic{"orders": {ID: kafka.UUID(id), Partitions: 1}}, positions: map[position]int64{}}
	for _, group := range []string{"billing", "barnabas-restore", "barnabas-restore-gaps"} {
		point.Positions[state.PositionKey{Group: group, Topic: id}] = state.Position{Offset: 3}
		source.positions[position{group: group, Topic: "orders"}] = 4
	}
	want := []string{"billing"}
	if got := source.movedGroups(part{}, point); !slices.Equal(got, want) {
		t.Errorf("the moved groups are %q", got)
	}
	if got := source.advancedGroups(part{}, point); !slices.Equal(got, want) {
		t.Errorf("the advanced groups are %q", got)
	}
}

// comparison is a source and a point that are equal. Both have the topics orders and audit, and a group in orders.
type comparison struct {
	*sourceState
	of      part
	point   state.Point
	denials map[state.ACL]bool
}

var (
	ordersID = state.ID{1}
	auditID  = state.ID{2}
	orders0  = client.TopicPartition{Topic: "orders"}
	billing  = position{group: "billing", TopicPartition: orders0}
)

func newComparison() *comparison {
	c := &comparison{point: state.Point{State: state.New()}, denials: map[state.ACL]bool{}, sourceState: &sourceState{
		topics: map[string]inspect.Topic{}, ends: map[client.TopicPartition]int64{}, configs: map[string]inspect.Config{},
		positions: map[position]int64{billing: 3}, acls: map[state.ACL]bool{},
	}}
	for id, name := range map[state.ID]string{ordersID: "orders", auditID: "audit"} {
		c.point.Topics[id] = state.Topic{Name: name, Partitions: 1, Kind: state.Copied}
		c.point.Partitions[state.PartitionID{Topic: id}] = state.Partition{End: 5}
		c.topics[name] = inspect.Topic{ID: kafka.UUID(id), Partitions: 1}
		c.ends[client.TopicPartition{Topic: name}] = 5
	}
	c.point.Positions[state.PositionKey{Group: "billing", Topic: ordersID}] = state.Position{Offset: 3}
	return c
}

// promoteOnlyAudit narrows the part, and the source's topics as readSource does.
func (c *comparison) promoteOnlyAudit() {
	c.of.Topics = []string{"audit"}
	delete(c.topics, "orders")
}

func (c *comparison) addGroup(name, groupState string) {
	c.groups = append(c.groups, client.GroupListing{GroupID: name, State: groupState})
}

func (c *comparison) addTransaction(topic state.ID, t state.Transaction) {
	c.point.Partitions[state.PartitionID{Topic: topic}] = state.Partition{End: 5, Transactions: []state.Transaction{t}}
}

func TestAPlannedPromotionWaitsForEachDifference(t *testing.T) {
	acl := state.ACL(denialOf("orders"))
	const records, offsets, members = "newest records of these topics: orders", "offsets of these groups: billing", "stop and leave: "
	for name, row := range map[string]struct {
		change func(*comparison)
		want   string
	}{
		"none":            {change: func(*comparison) {}},
		"a new record":    {want: records, change: func(c *comparison) { c.ends[orders0]++ }},
		"a new partition": {want: records, change: func(c *comparison) { c.topics["orders"] = inspect.Topic{ID: kafka.UUID(ordersID), Partitions: 2} }},
		"an end that was not read": {want: records, change: func(c *comparison) {
			c.point.Partitions[state.PartitionID{Topic: ordersID}] = state.Partition{}
			delete(c.ends, orders0)
		}},
		"records that are not copied": {change: func(c *comparison) {
			c.point.Topics[ordersID] = state.Topic{Name: "orders", Partitions: 1, Kind: state.Unprotected}
			c.ends[orders0]++
		}},
		"a new topic with a group": {want: "backup does not have (--exclude leaves one behind): new", change: func(c *comparison) {
			c.topics["new"] = inspect.Topic{ID: kafka.UUID{3}, Partitions: 1}
			c.positions[position{group: "g", Topic: "new"}] = 1
		}},
		"a deleted topic":          {want: "does not show to this user: audit", change: func(c *comparison) { delete(c.topics, "audit") }},
		"a topic outside the part": {change: (*comparison).promoteOnlyAudit},
		"the offsets topic": {change: func(c *comparison) {
			c.point.Topics[state.ID{3}] = state.Topic{Name: kafka.ConsumerOffsetsTopic, Kind: state.Followed}
		}},

		"a commit":         {want: offsets, change: func(c *comparison) { c.positions[billing]++ }},
		"the first commit": {want: offsets, change: func(c *comparison) { clear(c.point.Positions) }},
		"a hidden group at offset 0": {want: offsets, change: func(c *comparison) {
			c.point.Positions[state.PositionKey{Group: "billing", Topic: ordersID}] = state.Position{}
			clear(c.positions)
		}},
		"a share group without a start": {change: func(c *comparison) {
			c.point.Positions[state.PositionKey{Group: "workers", Topic: ordersID, Share: true}] = state.Position{Offset: state.NoStart}
		}},
		"a commit in a partition that does not exist": {change: func(c *comparison) {
			c.positions[position{group: "billing", Topic: "orders", Partition: 1}] = 1
		}},
		"a position in an internal topic": {change: func(c *comparison) {
			c.point.Topics[state.ID{3}] = state.Topic{Name: kafka.StandbyStateTopic}
			c.point.Positions[state.PositionKey{Group: "g", Topic: state.ID{3}}] = state.Position{Offset: 1}
		}},

		"a member":                   {want: members + "billing", change: func(c *comparison) { c.addGroup("billing", "Stable") }},
		"an empty group":             {change: func(c *comparison) { c.addGroup("billing", "Empty") }},
		"a dead group":               {change: func(c *comparison) { c.addGroup("billing", "Dead") }},
		"the source's own follower":  {change: func(c *comparison) { c.addGroup(Group, "Stable") }},
		"a member without positions": {want: members + "connect", change: func(c *comparison) { c.addGroup("connect", "Stable") }},
		"members outside named topics": {change: func(c *comparison) {
			c.promoteOnlyAudit()
			c.addGroup("billing", "Stable")
			c.addGroup("connect", "Stable")
		}},
		"a member that also reads other topics": {want: members + "billing", change: func(c *comparison) {
			c.of.Exclude = []string{"other"}
			for number := range int32(100) {
				c.positions[position{group: "billing", Topic: "other", Partition: number}] = 1
			}
			c.addGroup("billing", "Stable")
		}},
		"a member that reads only an excluded topic": {change: func(c *comparison) {
			c.of.Exclude = []string{"orders"}
			delete(c.topics, "orders")
			c.addGroup("billing", "Stable")
		}},

		"an open transaction": {want: "to end: producer 7 in orders", change: func(c *comparison) { c.addTransaction(ordersID, state.Transaction{Producer: 7}) }},
		"one in two topics": {want: "to end: app in audit", change: func(c *comparison) {
			c.transactionalIDs = map[kafka.ProducerID]string{7: "app"}
			c.addTransaction(ordersID, state.Transaction{Producer: 7, Commits: []state.Commit{{Topic: "audit"}, {Topic: "orders"}}})
		}},
		"one outside the part": {change: func(c *comparison) {
			c.promoteOnlyAudit()
			c.addTransaction(ordersID, state.Transaction{Producer: 7})
		}},
		"one that only commits offsets": {want: "to end: producer 7 in orders", change: func(c *comparison) {
			c.point.Topics[state.ID{3}] = state.Topic{Name: kafka.ConsumerOffsetsTopic, Kind: state.Followed}
			c.addTransaction(state.ID{3}, state.Transaction{Producer: 7, Commits: []state.Commit{{Topic: "orders"}}})
		}},
		"an undecided one": {want: "whole transactions in these topics: orders", change: func(c *comparison) { c.point.Cluster.Undecided = &state.Undecided{Topics: []string{"orders"}} }},
		"no cut":           {want: "has read all partitions", change: func(c *comparison) { c.point.Lacks = []string{state.LacksCut} }},

		"a configuration": {want: "configurations of these topics: orders", change: func(c *comparison) { c.configs["orders"] = inspect.Config{Own: map[string]string{"retention.ms": "1"}} }},
		"a new ACL":       {want: "changed ACLs", change: func(c *comparison) { c.acls[acl] = true }},
		"a deleted ACL":   {want: "changed ACLs", change: func(c *comparison) { c.point.Access.ACLs = []state.ACL{acl} }},
		"an equal ACL": {change: func(c *comparison) {
			c.acls[acl] = true
			c.point.Access.ACLs = []state.ACL{acl}
		}},
		"a new denial": {change: func(c *comparison) {
			c.acls[acl] = true
			c.denials[acl] = true
		}},
		"a removed denial": {change: func(c *comparison) {
			c.point.Access.ACLs = []state.ACL{acl}
			c.denials[acl] = true
		}},
		"ACLs that the source does not show": {change: func(c *comparison) {
			c.point.Access.ACLs = []state.ACL{acl}
			c.acls = nil
		}},
		"ACLs that the backup cannot read": {change: func(c *comparison) {
			c.acls[acl] = true
			c.point.Access.ACLsUnknown = true
		}},
	} {
		c := newComparison()
		row.change(c)
		got := c.differences(c.of, c.point, c.denials)
		if len(got) != min(1, len(row.want)) || !strings.Contains(strings.Join(got, ""), row.want) {
			t.Errorf("%s: it waits for %q, want %q", name, got, row.want)
		}
	}
}

func TestTheSourceIsIdleOnlyWithoutRecordsAndCommits(t *testing.T) {
	before := newComparison()
	written := newComparison()
	written.ends[orders0]++
	committed := newComparison()
	committed.positions[billing]++
	if before.isUnchangedSince(part{}, nil) || !before.isUnchangedSince(part{}, newComparison().sourceState) {
		t.Error("the first reading counts as idle, or an equal one does not")
	}
	if written.isUnchangedSince(part{}, before.sourceState) || committed.isUnchangedSince(part{}, before.sourceState) {
		t.Error("a record or a commit counts as idle")
	}
}

func TestAGroupHasAdvancedIfThePointLacksItsPosition(t *testing.T) {
	for name, row := range map[string]struct {
		change func(*comparison)
		want   []string
	}{
		"equal":   {change: func(*comparison) {}},
		"expired": {change: func(c *comparison) { clear(c.positions) }},
		"a first commit at offset 0": {want: []string{"billing"}, change: func(c *comparison) {
			clear(c.point.Positions)
			c.positions[billing] = 0
		}},
		"in a new topic of the name": {change: func(c *comparison) { c.topics["orders"] = inspect.Topic{ID: kafka.UUID{3}, Partitions: 1} }},
	} {
		c := newComparison()
		row.change(c)
		if got := c.advancedGroups(c.of, c.point); !slices.Equal(got, row.want) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
