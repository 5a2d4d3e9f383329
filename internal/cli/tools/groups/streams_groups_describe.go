package groups

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/groupadmin"
)

// describedStreamsGroup has offsets unless --members or --state is given.
type describedStreamsGroup struct {
	groupadmin.StreamsGroup
	offsets []groupadmin.StreamsOffset
}

// describeStreamsGroups prints each group as soon as it is described, and stops at the first failure.
func (t *streamsTool) describeStreamsGroups() error {
	ids, err := t.chosenGroups()
	if err != nil {
		return err
	}
	var groups []describedStreamsGroup
	for _, id := range ids {
		var g describedStreamsGroup
		g.StreamsGroup, err = groupadmin.DescribeStreamsGroup(t.o.Context, t.admin.Conn, id)
		if err == nil && !t.set.HasAny("members", "state") {
			g.offsets, err = groupadmin.DescribeStreamsOffsets(t.o.Context, t.admin.Admin, g.StreamsGroup)
		}
		switch {
		case err != nil:
			return executionError(err)
		case t.asJSON:
			groups = append(groups, g)
		case t.set.Has("state"):
			t.reportInactive(g.StreamsGroup)
			t.printStreamsState(g.StreamsGroup)
		case len(g.Members) == 0:
			t.reportInactive(g.StreamsGroup)
		case t.set.Has("members"):
			t.printStreamsMembers(g.StreamsGroup)
		default:
			t.printLag(id, g.offsets)
		}
	}
	if t.asJSON {
		return t.printStreamsGroupsJSON(groups)
	}
	return nil
}

func (t *streamsTool) reportInactive(g groupadmin.StreamsGroup) {
	switch {
	case g.State == "Dead" && t.set.Has("state"):
		printGroupsError(t.o, fmt.Sprintf("Streams group '%s' does not exist.", g.Group))
	case g.State == "Empty" && t.set.Has("state"):
		printGroupsError(t.o, fmt.Sprintf("Streams group '%s' has no active members.", g.Group))
	case g.State == "Empty": // Apache Kafka's tool prints nothing at all.
		t.o.Errorf("Streams group '%s' has no active members.\n", tool.Printable(g.Group))
	}
}

func (t *streamsTool) printStreamsState(g groupadmin.StreamsGroup) {
	table := newTable(fitted("GROUP", 15), fitted("COORDINATOR (ID)", 25), fitted("ASSIGNOR", 15), fixed("STATE", 25),
		t.verbose(fixed("GROUP-EPOCH", 15)), t.verbose(fixed("TARGET-ASSIGNMENT-EPOCH", 25)), fixed("#MEMBERS", 0))
	coordinator := fmt.Sprintf("%s:%d (%d)", g.Coordinator.Host, g.Coordinator.Port, g.Coordinator.ID)
	table.add(g.Group, coordinator, cmp.Or(ptr.Value(g.AssignorName), missing), g.State, g.Epoch, g.AssignmentEpoch, len(g.Members))
	table.print(t.o)
}

func (t *streamsTool) printStreamsMembers(g groupadmin.StreamsGroup) {
	table := newTable(fitted("GROUP", 15), t.verbose(fixed("TARGET-ASSIGNMENT-EPOCH", 25)), t.verbose(fixed("TOPOLOGY-EPOCH", 14)), fitted("MEMBER", 15),
		t.verbose(fixed("MEMBER-PROTOCOL", 15)), t.verbose(fixed("MEMBER-EPOCH", 15)), fitted("PROCESS", 15), fitted("CLIENT-ID", 15), fixed("ASSIGNMENTS", 0))
	for _, m := range g.Members {
		protocol := "streams"
		if m.IsClassic {
			protocol = "classic"
		}
		tasks := tasksText("", m.Assignment)
		if t.set.Has("verbose") {
			tasks += tasksText("TARGET-", m.TargetAssignment)
		}
		table.add(g.Group, g.AssignmentEpoch, ptr.Value(g.Topology).Epoch, m.MemberID, protocol, m.MemberEpoch, m.ProcessID, m.ClientID, tasks)
	}
	table.print(t.o)
}

// tasksText is "ACTIVE: 0:[0,1]; 1:[2]; STANDBY: 1:[0]; ", with a prefix before each role.
func tasksText(prefix string, assignment kmsg.StreamsAssignment) string {
	var text strings.Builder
	roles := []string{"ACTIVE", "STANDBY", "WARMUP"}
	for role, tasks := range [][]kmsg.TaskIDs{assignment.ActiveTasks, assignment.StandbyTasks, assignment.WarmupTasks} {
		if len(tasks) > 0 {
			text.WriteString(prefix + roles[role] + ": ")
		}
		for _, ids := range tasks {
			fmt.Fprintf(&text, "%s:[%s]; ", ids.SubtopologyID, tool.JoinAll(ids.Partitions, ","))
		}
	}
	return text.String()
}

func (t *streamsTool) printLag(group string, offsets []groupadmin.StreamsOffset) {
	lag := fixed("OFFSET-LAG", 0)
	if t.set.Has("verbose") {
		lag.width = 15
	}
	table := newTable(fitted("GROUP", 15), fitted("TOPIC", 15), fixed("PARTITION", 10),
		t.verbose(fixed("CURRENT-OFFSET", 15)), t.verbose(fixed("LEADER-EPOCH", 15)), t.verbose(fixed("LOG-END-OFFSET", 15)), lag)
	byPartition := map[client.TopicPartition]groupadmin.StreamsOffset{}
	var partitions []client.TopicPartition
	for _, o := range offsets {
		byPartition[o.Partition] = o
		partitions = append(partitions, o.Partition)
	}
	for _, p := range inJavaOrder(partitions) {
		o := byPartition[p]
		table.add(group, p.Topic, p.Partition, orMissing(committedOffset(o)), orMissing(ptr.Value(o.Committed).LeaderEpoch), o.LogEnd, o.Lag)
	}
	table.print(t.o)
}

func committedOffset(o groupadmin.StreamsOffset) *int64 {
	if o.Committed == nil {
		return nil
	}
	return &o.Committed.Offset
}
