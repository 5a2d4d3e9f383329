package groupadmin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
)

// OffsetStore reads and changes the offsets of one group: the start offsets of a share group, or
// else its committed offsets.
type OffsetStore struct {
	admin *client.Admin
	conn  *adminconn.Conn
	group string
	share bool
}

// OffsetStoreOf finds out whether a group is a share group. One that does not exist is not.
func OffsetStoreOf(ctx context.Context, admin *client.Admin, conn *adminconn.Conn, group string) (OffsetStore, error) {
	_, err := DescribeShareGroup(ctx, conn, group)
	share := err == nil || errors.Is(err, client.ErrTopicAuthorization) // Its members read a topic that the user may not see.
	if !share && !isOtherType(err) {
		return OffsetStore{}, err
	}
	return OffsetStore{admin: admin, conn: conn, group: group, share: share}, nil
}

// List has the offset -1 for a share partition that has no start offset yet.
func (s OffsetStore) List(ctx context.Context) (client.Offsets, error) {
	if !s.share {
		return s.admin.ListConsumerGroupOffsets(ctx, s.group)
	}
	offsets, err := DescribeShareOffsets(ctx, s.conn, s.group)
	return StartOffsets(offsets), err
}

// Alter sets offsets of a group without members.
func (s OffsetStore) Alter(ctx context.Context, offsets map[client.TopicPartition]int64) error {
	if s.share {
		return s.alterShare(ctx, offsets)
	}
	commits := client.Offsets{}
	for p, offset := range offsets {
		commits[p] = client.At(offset)
	}
	return adminops.UnlessGroupClosed(ctx, s.admin, s.group, func(ctx context.Context) error {
		return s.admin.AlterConsumerGroupOffsets(ctx, s.group, commits)
	})
}

// alterShare refuses an offset past the end of the log. A consumer would reset such an offset, but a
// share group skips the records below it.
func (s OffsetStore) alterShare(ctx context.Context, offsets map[client.TopicPartition]int64) error {
	partitions := adminops.SortedPartitions(offsets)
	ends, err := s.admin.ListOffsets(ctx, client.LatestOffset, partitions...)
	if err != nil {
		return err
	}
	for _, p := range partitions {
		if offsets[p] > ends[p] {
			return adminops.Refuse(kerr.InvalidRequest, "The partition %s ends at offset %d. The group would skip new records up to offset %d.", p, ends[p], offsets[p])
		}
	}
	return AlterShareOffsets(ctx, s.conn, s.group, offsets)
}

// Delete deletes the offsets of a topic, which are those of the given partitions.
func (s OffsetStore) Delete(ctx context.Context, topic string, partitions []client.TopicPartition) error {
	if s.share {
		return DeleteShareOffsets(ctx, s.conn, s.group, topic)
	}
	return s.admin.DeleteConsumerGroupOffsets(ctx, s.group, partitions...)
}

// StartOffsets has the offset -1 for a partition whose start offset is unknown.
func StartOffsets(offsets []ShareOffset) client.Offsets {
	starts := client.Offsets{}
	for _, o := range offsets {
		starts[o.Partition] = client.At(o.StartOffset)
	}
	return starts
}
