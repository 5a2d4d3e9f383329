package groups

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

// describeGroups returns the consumer groups among ids, and an error for each other id.
func (t *groupsTool) describeGroups(ids []string) (found map[string]client.GroupDescription, failed map[string]error, err error) {
	found, err = t.admin.DescribeConsumerGroups(t.o.Context, ids...)
	failed, err = tool.ResourceErrors(err, "group ")
	for id, d := range found {
		if !slices.Contains(consumerProtocols, d.Protocol) {
			failed[id] = tool.IllegalArgument("GroupId %s is not a consumer group (%s).", id, d.Protocol)
			delete(found, id)
		}
	}
	return found, failed, err
}

// describe prints groups in the order of their names, or nothing if one cannot be described.
func (t *groupsTool) describe() error {
	ids, err := t.groups()
	if err != nil {
		return err
	}
	found, failed, err := t.describeGroups(ids)
	for _, id := range tool.AsInHashMap(ids, java.StringHash, tool.PowerOfTwo(len(ids))) {
		err = cmp.Or(err, failed[id])
	}
	if err != nil {
		return &tool.ExecutionError{Err: err}
	}
	var rows map[string][]offsetRow
	if !t.set.HasAny("members", "state") {
		rows, err = t.offsetRows(found)
		if err != nil {
			return err
		}
	}
	if t.asJSON {
		return t.printDescribedJSON(found, rows)
	}
	for _, id := range sorting.Keys(found) {
		switch {
		case t.set.Has("members"):
			t.printMembers(found[id])
		case t.set.Has("state"):
			t.printState(found[id])
		default:
			t.printOffsets(found[id], rows[id])
		}
	}
	return nil
}

// reportState notes a group that is not stable, and returns whether it exists.
func (t *groupsTool) reportState(d client.GroupDescription) bool {
	switch d.State {
	case "Dead":
		printGroupsError(t.o, fmt.Sprintf("Consumer group '%s' does not exist.", d.GroupID))
	case "Empty":
		t.o.Errorf("\nConsumer group '%s' has no active members.\n", tool.Printable(d.GroupID))
	case "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling":
		t.o.Errorf("\nWarning: Consumer group '%s' is rebalancing.\n", tool.Printable(d.GroupID))
	}
	return d.State != "Dead"
}

const missing = "-"

func orMissing[N int32 | int64](n *N) string {
	if n == nil {
		return missing
	}
	return strconv.FormatInt(int64(*n), 10)
}

// epochIn returns nil for a classic group, which has no epochs.
func epochIn(d client.GroupDescription, epoch int32) *int32 {
	if d.Type != "Consumer" {
		return nil
	}
	return &epoch
}

// offsetRow is a partition of a group. What is unknown is nil.
type offsetRow struct {
	partition        client.TopicPartition
	owner            *client.MemberDescription
	epoch            *int32
	offset, end, lag *int64
}

// offsetRows returns the rows of each group. The number of requests does not grow with the
// number of groups or members. A partition without a leader has no log end offset and no lag.
func (t *groupsTool) offsetRows(groups map[string]client.GroupDescription) (map[string][]offsetRow, error) {
	committed, err := t.admin.ListOffsetsOfGroups(t.o.Context, slices.Collect(maps.Keys(groups))...)
	if err != nil {
		return nil, wrapped(err)
	}
	rows := map[string][]offsetRow{}
	var partitions []client.TopicPartition
	for id, d := range groups {
		rows[id] = committedRows(d, committed[id])
		for _, r := range rows[id] {
			partitions = append(partitions, r.partition)
		}
	}
	leaders, err := t.leadersOf(topicsOf(partitions))
	if err != nil {
		return nil, wrapped(err)
	}
	ends, err := t.listOffsets(client.LatestOffset, slices.DeleteFunc(partitions, func(p client.TopicPartition) bool { return leaders[p] < 0 }))
	if err != nil {
		return nil, err
	}
	for _, ofGroup := range rows {
		for i, r := range ofGroup {
			if end, ok := ends[r.partition]; ok {
				ofGroup[i].end = &end
				if r.offset != nil {
					ofGroup[i].lag = new(end - *r.offset)
				}
			}
		}
	}
	return rows, nil
}

// committedRows lists the partitions of the members, those with the most first, and then the
// partitions that have an offset and no owner.
func committedRows(d client.GroupDescription, offsets client.Offsets) (rows []offsetRow) {
	unowned := maps.Clone(offsets)
	add := func(partitions []client.TopicPartition, owner *client.MemberDescription) {
		for _, p := range sorting.SortedFunc(slices.Values(partitions), adminops.ComparePartitions) {
			row := offsetRow{partition: p, owner: owner}
			if o, ok := offsets[p]; ok {
				row.offset = &o.Offset
				row.epoch = o.LeaderEpoch
			}
			rows = append(rows, row)
			delete(unowned, p)
		}
	}
	members := slices.Clone(d.Members)
	sorting.SortStableFunc(members, func(a, b client.MemberDescription) int { return len(b.Assignment) - len(a.Assignment) })
	for _, m := range members {
		add(m.Assignment, &m)
	}
	add(adminops.SortedPartitions(unowned), nil)
	return rows
}

func (t *groupsTool) printOffsets(d client.GroupDescription, rows []offsetRow) {
	if !t.reportState(d) || len(rows) == 0 {
		return
	}
	nobody := &client.MemberDescription{MemberID: missing, Host: missing, ClientID: missing}
	group := max(15, tool.Width(d.GroupID))
	topic := 15
	member := 15
	host := 15
	for _, r := range rows {
		owner := cmp.Or(r.owner, nobody)
		topic = max(topic, tool.Width(r.partition.Topic))
		member = max(member, tool.Width(owner.MemberID))
		host = max(host, tool.Width(owner.Host))
	}
	line := func(g, tp, p, epoch, offset, end, lag, m, h, c string) {
		t.o.Printf("\n%s %s %-10s ", tool.Pad(g, group), tool.Pad(tp, topic), p)
		if t.set.Has("verbose") {
			t.o.Printf("%-15s ", epoch)
		}
		t.o.Printf("%-15s %-15s %-15s %s %s %s", offset, end, lag, tool.Pad(m, member), tool.Pad(h, host), tool.Printable(c))
	}
	line("GROUP", "TOPIC", "PARTITION", "LEADER-EPOCH", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID")
	for _, r := range rows {
		owner := cmp.Or(r.owner, nobody)
		line(d.GroupID, r.partition.Topic, strconv.Itoa(int(r.partition.Partition)), orMissing(r.epoch), orMissing(r.offset), orMissing(r.end), orMissing(r.lag),
			owner.MemberID, owner.Host, owner.ClientID)
	}
	t.o.Printf("\n")
}

// memberWidths are the columns of the table of members.
type memberWidths struct {
	group, id, instance, host, client, current, target int
	withInstance, withUpgrade                          bool
}

func widthsOf(d client.GroupDescription) memberWidths {
	w := memberWidths{group: 15, id: 15, instance: 17, host: 15, client: 15, current: 20, target: 20}
	var classic, upgraded bool
	for _, m := range d.Members {
		w.group = max(w.group, tool.Width(d.GroupID))
		w.id = max(w.id, tool.Width(m.MemberID))
		w.instance = max(w.instance, tool.Width(m.InstanceID))
		w.host = max(w.host, tool.Width(m.Host))
		w.client = max(w.client, tool.Width(m.ClientID))
		w.current = max(w.current, tool.Width(assignmentText(m.Assignment)))
		w.target = max(w.target, tool.Width(assignmentText(m.TargetAssignment)))
		w.withInstance = w.withInstance || m.InstanceID != ""
		classic = classic || (m.Upgraded != nil && !*m.Upgraded)
		upgraded = upgraded || (m.Upgraded != nil && *m.Upgraded)
	}
	w.withUpgrade = classic && upgraded
	return w
}

func (t *groupsTool) printMembers(d client.GroupDescription) {
	t.reportState(d) // Apache Kafka's tool prints the header in any case.
	w := widthsOf(d)
	line := func(group, id, instance, host, client, partitions, epoch, current, targetEpoch, target, upgraded string) {
		t.o.Printf("%s %s ", tool.Pad(group, w.group), tool.Pad(id, w.id))
		if w.withInstance {
			t.o.Printf("%s ", tool.Pad(instance, w.instance))
		}
		t.o.Printf("%s %s %-15s ", tool.Pad(host, w.host), tool.Pad(client, w.client), partitions)
		if t.set.Has("verbose") {
			t.o.Printf("%-15s %s %-15s %s", epoch, tool.Pad(current, w.current), targetEpoch, tool.Pad(target, w.target))
			if w.withUpgrade {
				t.o.Printf(" %s", upgraded)
			}
		}
		t.o.Printf("\n")
	}
	t.o.Printf("\n")
	line("GROUP", "CONSUMER-ID", "GROUP-INSTANCE-ID", "HOST", "CLIENT-ID", "#PARTITIONS", "CURRENT-EPOCH", "CURRENT-ASSIGNMENT", "TARGET-EPOCH", "TARGET-ASSIGNMENT", "UPGRADED")
	for _, m := range d.Members {
		upgraded := missing
		if m.Upgraded != nil {
			upgraded = strconv.FormatBool(*m.Upgraded)
		}
		line(d.GroupID, m.MemberID, m.InstanceID, m.Host, m.ClientID, strconv.Itoa(len(m.Assignment)),
			orMissing(epochIn(d, m.Epoch)), assignmentText(m.Assignment), orMissing(epochIn(d, d.TargetEpoch)), assignmentText(m.TargetAssignment), upgraded)
	}
}

// assignmentText is "topic:0,1;topic2:3", sorted, or the sign for nothing.
func assignmentText(partitions []client.TopicPartition) string {
	byTopic := map[string][]int32{}
	for _, p := range partitions {
		byTopic[p.Topic] = append(byTopic[p.Topic], p.Partition)
	}
	var parts []string
	for topic, numbers := range byTopic {
		sorting.Sort(numbers)
		parts = append(parts, topic+":"+tool.JoinAll(numbers, ","))
	}
	sorting.Sort(parts)
	return cmp.Or(strings.Join(parts, ";"), missing)
}

func (t *groupsTool) printState(d client.GroupDescription) {
	if !t.reportState(d) {
		return
	}
	coordinator := fmt.Sprintf("%s:%d  (%d)", d.CoordinatorHost, d.CoordinatorPort, d.Coordinator)
	group := max(15, tool.Width(d.GroupID))
	where := max(25, tool.Width(coordinator))
	line := func(g, c, assignor, state, epoch, targetEpoch, members string) {
		t.o.Printf("\n%s %s %s %s ", tool.Pad(g, group), tool.Pad(c, where), tool.Pad(assignor, 20), tool.Pad(state, 20))
		if t.set.Has("verbose") {
			t.o.Printf("%-15s %-25s ", epoch, targetEpoch)
		}
		t.o.Printf("%s", members)
	}
	line("GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "#MEMBERS")
	line(d.GroupID, coordinator, cmp.Or(d.Assignor, missing), d.State, orMissing(epochIn(d, d.Epoch)), orMissing(epochIn(d, d.TargetEpoch)), strconv.Itoa(len(d.Members)))
	t.o.Printf("\n")
}
