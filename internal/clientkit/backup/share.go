package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

// shareGroupsAtATime is how many share groups are described at a time.
const shareGroupsAtATime = 8

// readShareOffsets returns the start offsets of share groups. What it cannot read makes the generation incomplete.
func (b *run) readShareOffsets(ctx context.Context, ids []string) map[string][]generation.Offset {
	described := make([][]groupadmin.ShareOffset, len(ids))
	failures := make([]error, len(ids))
	workers.Each(len(ids), shareGroupsAtATime, func(i int) {
		described[i], failures[i] = groupadmin.DescribeShareOffsets(ctx, b.Cluster.Conn, ids[i])
	})
	starts := map[string][]generation.Offset{}
	for i, id := range ids {
		switch err := failures[i]; {
		case err == nil:
			starts[id] = b.startOffsetsOf(id, described[i])
		case errors.Is(err, kerr.GroupIDNotFound): // It was deleted after the listing.
		case errors.Is(err, client.ErrUnsupportedVersion):
			b.warn("The start offsets of share group %s are not backed up, because the cluster has not enabled share.version.", id)
		default:
			b.lack("the start offsets of share group "+id, err)
		}
	}
	return starts
}

func (b *run) startOffsetsOf(group string, described []groupadmin.ShareOffset) []generation.Offset {
	var offsets []generation.Offset
	for _, o := range described {
		saved := generation.Offset{Topic: o.Partition.Topic, Partition: o.Partition.Partition, Offset: generation.NoStart}
		switch {
		case o.Err == nil:
			saved.Offset = kafka.Offset(o.StartOffset)
			offsets = append(offsets, saved)
		case !errors.Is(o.Err, client.ErrUnknownTopic):
			// The partition is still listed, so that a restore of this generation skips none of its records.
			offsets = append(offsets, saved)
			b.lack(fmt.Sprintf("the start offset of share group %s in partition %s", group, o.Partition), o.Err)
		}
	}
	return offsets
}
