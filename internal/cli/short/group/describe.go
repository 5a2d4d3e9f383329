package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

func describeCommand() short.Command {
	return short.Command{
		Name:  "describe",
		About: "show the lag, the offsets and the members of groups",
		Help: "The lag is the distance from the committed offset to the end, which includes transaction markers and compacted records, " +
			"but not the offsets that a restore has left unused. " +
			"Only the topics that you may describe count. If the lag of a partition is unknown, the total reads \"at least\" or \"unknown\". " +
			"A share group shows its start offsets, and the records that are not yet acknowledged.",
		Examples: []string{"barnabas group describe billing"},
		Args:     []short.Arg{{Name: "GROUP", Kind: short.Group, Many: true}},
		Uses:     short.Cluster | short.JSON,
		Run:      describe,
	}
}

// description has null for each number that is unknown.
type description struct {
	listing
	Coordinator *int64 `json:"coordinator"`
	Assignor    string `json:"assignor"`
	Lag         *int64 `json:"lag"`
	// MinLag is the sum over the partitions whose lag is known, and LagIncomplete is set if there are others.
	MinLag        int64      `json:"minLag"`
	LagIncomplete bool       `json:"lagIncomplete"`
	Partitions    []position `json:"partitions"`
	Members       []member   `json:"members"`
}

type position struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Offset    *int64   `json:"offset"` // the committed offset, or the start offset of a share group
	EndOffset *int64   `json:"endOffset"`
	Lag       *int64   `json:"lag"`
	Members   []string `json:"members"` // ids; only a share group has several

	lagUnknown            bool // Lag is nil although the partition may hold unread records
	belowStart, beyondEnd bool // Offset is outside the log
}

type member struct {
	ID         string   `json:"id"`
	InstanceID string   `json:"instanceId"`
	ClientID   string   `json:"clientId"`
	Host       string   `json:"host"`
	Partitions int      `json:"partitionCount"`
	Active     []string `json:"activeTasks,omitempty"`
	Standby    []string `json:"standbyTasks,omitempty"`
}

// describe prints what it can read, also if it then fails.
func describe(c *short.Call) error {
	k, err := connect(c)
	if err != nil {
		return err
	}
	var all []description
	var tables []short.Table
	for _, id := range tool.Distinct(c.Args) {
		g, groupErr := k.describe(c.Context, id)
		if groupErr != nil {
			err = errors.Join(err, groupErr)
			continue
		}
		d := description{
			Name: id, Type: typeName(g.Type), Protocol: g.Protocol, State: g.State,
			Coordinator: short.Known(int64(g.Coordinator)),
			Assignor:    g.Assignor,
			Members:     membersOf(g),
		}
		d.Partitions, groupErr = k.positions(c.Context, g)
		if groupErr == nil {
			d.Lag = totalLag(d.Partitions)
		}
		d.MinLag, d.LagIncomplete = lagBound(d.Partitions)
		d.LagIncomplete = d.LagIncomplete || groupErr != nil
		d.warnOfOffsets(c)
		err = errors.Join(err, groupErr)
		all = append(all, d)
		tables = append(tables, d.summaryTable(), d.partitionTable(), d.memberTable())
	}
	if len(all) == 0 {
		return err
	}
	return errors.Join(err, c.PrintSections(all, tables))
}

func membersOf(g groupadmin.Group) []member {
	all := []member{}
	for i, m := range g.Members {
		one := member{ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: strings.TrimPrefix(m.Host, "/"), Partitions: len(m.Assignment)}
		if g.Streams != nil {
			one.Active = groupadmin.TaskNames(g.Streams.Members[i].Assignment.ActiveTasks)
			one.Standby = groupadmin.TaskNames(g.Streams.Members[i].Assignment.StandbyTasks)
		}
		all = append(all, one)
	}
	sorting.SortFunc(all, func(a, b member) int { return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.ID, b.ID)) })
	return all
}

// positions returns the partitions that have an offset or a member. It reads the offsets before
// the ends, so that a concurrent commit is not beyond its end.
func (k cluster) positions(ctx context.Context, g groupadmin.Group) ([]position, error) {
	rows, offsetsErr := k.storedPositions(ctx, g)
	for _, m := range g.Members {
		for _, p := range m.Assignment {
			row := rows[p]
			row.Members = append(row.Members, m.MemberID)
			rows[p] = row
		}
	}
	partitions := adminops.SortedPartitions(rows)
	ends, endsErr := adminops.ListOffsets(ctx, k.admin.Admin, client.LatestOffset, adminops.WithLeader(partitions, k.leaders)...)
	starts, startsErr := adminops.ListOffsets(ctx, k.admin.Admin, client.EarliestOffset, adminops.WithLeader(partitions, k.leaders)...)
	gaps := k.gapsOf(ctx, partitions)
	all := []position{}
	for _, p := range partitions {
		row := rows[p]
		row.Topic = p.Topic
		row.Partition = p.Partition
		row.Members = append([]string{}, row.Members...)
		if end, ok := ends[p]; ok {
			row.EndOffset = &end
		}
		switch {
		case row.Offset == nil || row.EndOffset == nil:
		case g.Type != groupadmin.ShareType && gaps.IsBeyondEnd(p, *row.Offset, *row.EndOffset):
			row.beyondEnd = true
		case g.Type != groupadmin.ShareType:
			row.belowStart = *row.Offset < starts[p]
			row.Lag = new(gaps.Count(p, *row.Offset, *row.EndOffset))
		case row.Lag != nil:
			row.Lag = new(gaps.Of(p).ShareLag(*row.Lag, kafka.Offset(*row.Offset), kafka.Offset(*row.EndOffset)))
		}
		if _, exists := k.leaders[p]; exists && row.Lag == nil {
			mayHoldRecords := row.EndOffset == nil || starts[p] < *row.EndOffset
			row.lagUnknown = row.Offset != nil || (mayHoldRecords && g.Type != groupadmin.ShareType)
		}
		all = append(all, row)
	}
	return all, adminops.ErrorOtherThan(cmp.Or(offsetsErr, endsErr, startsErr))
}

// gapsOf returns the offsets that restores have left unused in the topics of some partitions.
func (k cluster) gapsOf(ctx context.Context, partitions []client.TopicPartition) adminops.Gaps {
	wanted := map[string]bool{}
	for _, p := range partitions {
		wanted[p.Topic] = true
	}
	topics := slices.DeleteFunc(slices.Clone(k.topics), func(t kmsg.MetadataResponseTopic) bool { return !wanted[*t.Topic] })
	return adminops.ReadGaps(ctx, k.admin.Conn, topics...)
}

// storedPositions returns what the coordinator knows: the offsets, and the lag of a share group.
func (k cluster) storedPositions(ctx context.Context, g groupadmin.Group) (map[client.TopicPartition]position, error) {
	rows := map[client.TopicPartition]position{}
	if g.Type != groupadmin.ShareType {
		committed, err := k.admin.ListConsumerGroupOffsets(ctx, g.GroupID)
		for p, c := range committed {
			rows[p] = position{Offset: &c.Offset}
		}
		return rows, err
	}
	offsets, err := groupadmin.DescribeShareOffsets(ctx, k.admin.Conn, g.GroupID)
	for _, o := range offsets {
		rows[o.Partition] = position{Offset: short.Known(o.StartOffset), Lag: short.Known(o.Lag)}
		if err == nil && o.Err != nil {
			err = &client.ResourceError{Resource: "partition " + o.Partition.String(), Err: o.Err}
		}
	}
	return rows, err
}

// totalLag sums over the partitions with an offset. It gives no partial sum.
func totalLag(partitions []position) (sum *int64) {
	for _, p := range partitions {
		if p.Lag != nil {
			sum = new(ptr.Value(sum) + *p.Lag)
		} else if p.Offset != nil {
			return nil
		}
	}
	return sum
}

func (d description) summaryTable() short.Table {
	return short.Table{Rows: [][]string{
		{"Group", d.Name},
		{"Type", d.Type},
		{"State", d.State},
		{"Coordinator", short.Number(d.Coordinator)},
		{"Assignor", d.Assignor},
		{"Members", strconv.Itoa(len(d.Members))},
		{"Lag", d.lagText()},
	}}
}

func (d description) partitionTable() short.Table {
	share := d.Type == typeName(groupadmin.ShareType)
	table := short.Table{Header: []string{"TOPIC", "PARTITION", "COMMITTED", "END-OFFSET", "LAG", "MEMBER"}}
	if share {
		table.Header = []string{"TOPIC", "PARTITION", "START-OFFSET", "END-OFFSET", "LAG", "MEMBERS"}
	}
	for _, p := range d.Partitions {
		members := strings.Join(p.Members, ",")
		if share {
			members = strconv.Itoa(len(p.Members))
		}
		table.Rows = append(table.Rows, []string{p.Topic, fmt.Sprint(p.Partition), short.Number(p.Offset), short.Number(p.EndOffset), short.Number(p.Lag), members})
	}
	return table
}

func (d description) memberTable() short.Table {
	streams := d.Type == typeName(groupadmin.StreamsType)
	table := short.Table{Header: []string{"MEMBER", "CLIENT-ID", "INSTANCE-ID", "HOST", "PARTITIONS"}}
	if streams {
		table.Header = append(table.Header, "ACTIVE-TASKS", "STANDBY-TASKS")
	}
	for _, m := range d.Members {
		row := []string{m.ID, m.ClientID, m.InstanceID, m.Host, strconv.Itoa(m.Partitions)}
		if streams {
			row = append(row, strings.Join(m.Active, ","), strings.Join(m.Standby, ","))
		}
		table.Rows = append(table.Rows, row)
	}
	return table
}
