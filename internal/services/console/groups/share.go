package groups

import (
	"context"
	"errors"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/services/console/backend"
)

const shareType = groupadmin.ShareType

func describeShareGroup(ctx context.Context, conn *adminconn.Conn, id string) (groupDescription, error) {
	g, err := groupadmin.DescribeShareGroup(ctx, conn, id)
	return groupDescription{GroupDescription: g.Description()}, err
}

// addShareOffsets fills in the members and partitions of a share group, and returns their sum.
func (g *Group) addShareOffsets(r *backend.Request, d groupDescription, leaders map[client.TopicPartition]int32) (sum progress, known bool, err error) {
	offsets, err := groupadmin.DescribeShareOffsets(r.Context(), r.Conn, g.ID)
	if err != nil && !errors.Is(err, client.ErrUnsupportedVersion) {
		return progress{}, false, err
	}
	g.setBases(groupadmin.StartOffsets(offsets))
	excludeGaps(r.Context(), r.Admin, restoredGaps(r), offsets)
	g.LagBound = shareLagBound(offsets)
	if err != nil {
		g.LagIncomplete = true
		g.Lacks("the start offsets", err)
	}
	g.Topics = topicsOf(groupadmin.StartOffsets(offsets), d.Members)
	g.Members = membersOf(d, map[client.TopicPartition]int{})
	rows := map[client.TopicPartition]Partition{}
	for _, o := range offsets {
		row := Partition{Committed: unlessNegative(o.StartOffset), Lag: unlessNegative(o.Lag), LagUnknown: lacksShareLag(o)}
		if o.Err != nil {
			row.Problem = o.Err.Error()
		}
		rows[o.Partition] = row
	}
	for _, m := range d.Members {
		for _, p := range m.Assignment {
			row := rows[p]
			row.Consumers++
			rows[p] = row
		}
	}
	partitions := adminops.SortedPartitions(rows)
	ends := availableOffsets(r.Context(), r.Admin, client.LatestOffset, adminops.WithLeader(partitions, leaders))
	logs{leaders: leaders, ends: ends}.reportMissingEnds(&g.Partial, partitions)
	for _, p := range partitions {
		row := rows[p]
		row.Topic = p.Topic
		row.Partition = p.Partition
		row.Member = -1
		row.Leaderless = leaders[p] < 0
		row.End = backend.Optional(ends, p)
		g.Partitions = append(g.Partitions, row)
	}
	sum, known = shareProgress(offsets)
	return sum, known, nil
}

// shareProgress sums the lag of a share group. Like progressOf, it gives no partial sum, and skips
// the partitions without an offset. The result never counts as stuck, because a share group can
// finish records while its start offsets stand still.
func shareProgress(offsets []groupadmin.ShareOffset) (sum progress, known bool) {
	for _, o := range offsets {
		switch {
		case lacksShareLag(o):
			return progress{}, false
		case o.StartOffset >= 0:
			sum.lag += o.Lag
			known = true
		}
	}
	return sum, known
}

func unlessNegative(n int64) *int64 {
	if n < 0 {
		return nil
	}
	return &n
}
