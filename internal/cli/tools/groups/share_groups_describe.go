package groups

import (
	"fmt"

	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/groupadmin"
)

// describedShareGroup has offsets unless --members or --state is given.
type describedShareGroup struct {
	groupadmin.ShareGroup
	offsets []groupadmin.ShareOffset
}

// describeShareGroups prints groups in the order of their names, or nothing if one cannot be described.
func (t *shareTool) describeShareGroups() error {
	ids, err := t.chosenGroups()
	if err != nil {
		return err
	}
	sorting.Sort(ids)
	groups := make([]describedShareGroup, len(ids))
	for i, id := range ids {
		t.o.Progressf("%d of %d groups", i, len(ids))
		groups[i].ShareGroup, err = groupadmin.DescribeShareGroup(t.o.Context, t.admin.Conn, id)
		if err != nil {
			return executionError(err)
		}
		if t.set.HasAny("members", "state") {
			continue
		}
		groups[i].offsets, err = groupadmin.DescribeShareOffsets(t.o.Context, t.admin.Conn, id)
		if err != nil {
			return wrapped(err)
		}
	}
	if t.asJSON {
		return t.printShareGroupsJSON(groups)
	}
	for _, g := range groups {
		switch {
		case t.set.Has("members"):
			t.printShareMembers(g.ShareGroup)
		case t.set.Has("state"):
			t.printShareState(g.ShareGroup)
		default:
			t.printStartOffsets(g.ID, g.offsets)
		}
	}
	return nil
}

// known returns nil for a number that the broker reports as unknown.
func known[N int32 | int64](n N) *N {
	if n < 0 {
		return nil
	}
	return &n
}

func (t *shareTool) printStartOffsets(group string, offsets []groupadmin.ShareOffset) {
	if len(offsets) == 0 {
		t.o.Printf("\nShare group '%s' has no offset information.\n", tool.Printable(group))
		return
	}
	table := newTable(fitted("GROUP", 15), fitted("TOPIC", 15), fixed("PARTITION", 10), t.verbose(fixed("LEADER-EPOCH", 13)), fixed("START-OFFSET", 13), fixed("LAG", 0))
	for _, o := range offsets {
		if o.Err != nil {
			t.o.Warnf("Cannot describe %s: %s", o.Partition, tool.ClientError(o.Err))
		}
		table.add(group, o.Partition.Topic, o.Partition.Partition, orMissing(known(o.LeaderEpoch)), orMissing(known(o.StartOffset)), orMissing(known(o.Lag)))
	}
	table.printApart(t.o)
}

func (t *shareTool) reportInactive(g groupadmin.ShareGroup) {
	switch g.State {
	case "Dead":
		printGroupsError(t.o, fmt.Sprintf("Share group '%s' does not exist.", g.ID))
	case "Empty":
		t.o.Errorf("\nShare group '%s' has no active members.\n", tool.Printable(g.ID))
	}
}

func (t *shareTool) printShareMembers(g groupadmin.ShareGroup) {
	t.reportInactive(g)
	if len(g.Members) == 0 {
		return
	}
	table := newTable(fitted("GROUP", 15), fitted("CONSUMER-ID", 15), fitted("HOST", 15), fitted("CLIENT-ID", 15),
		fixed("#PARTITIONS", 12), t.verbose(fixed("MEMBER-EPOCH", 13)), fixed("ASSIGNMENT", 0))
	for _, m := range g.Members {
		assignment := ""
		if len(m.Assignment) > 0 {
			assignment = assignmentText(m.Assignment)
		}
		table.add(g.ID, m.ID, m.Host, m.ClientID, len(m.Assignment), m.Epoch, assignment)
	}
	table.printApart(t.o)
}

func (t *shareTool) printShareState(g groupadmin.ShareGroup) {
	t.reportInactive(g)
	table := newTable(fitted("GROUP", 15), fitted("COORDINATOR (ID)", 25), fixed("STATE", 15),
		t.verbose(fixed("GROUP-EPOCH", 12)), t.verbose(fixed("ASSIGNMENT-EPOCH", 17)), fixed("#MEMBERS", 0))
	table.add(g.ID, fmt.Sprintf("%s:%d  (%d)", g.Coordinator.Host, g.Coordinator.Port, g.Coordinator.ID), g.State, g.Epoch, g.AssignmentEpoch, len(g.Members))
	table.printApart(t.o)
}
