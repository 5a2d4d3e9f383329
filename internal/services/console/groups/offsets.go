package groups

import (
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// stepTimeout bounds a request whose partial result is still worth showing, so that one
// unresponsive broker does not use up the time of the whole page.
const stepTimeout = 3 * time.Second

type offsetMap = map[client.TopicPartition]int64

// leaders returns the leader, or -1, of each partition that the user may describe.
func leaders(r *backend.Request) (map[client.TopicPartition]int32, error) {
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	all := map[client.TopicPartition]int32{}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			all[client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = p.Leader
		}
	}
	return all, nil
}

// offsetStore reads and changes the offsets of one group: the start offsets of a share group, or
// else its committed offsets.
type offsetStore struct {
	r     *backend.Request
	group string
	share bool
}

func offsetStoreOf(r *backend.Request) (offsetStore, error) {
	share, err := isShareGroup(r)
	return offsetStore{r: r, group: r.Query("group"), share: share}, err
}

// list has the offset -1 for a share partition that has no start offset yet.
func (s offsetStore) list() (client.Offsets, error) {
	if !s.share {
		return s.r.Admin.ListConsumerGroupOffsets(s.r.Context(), s.group)
	}
	offsets, err := groupadmin.DescribeShareOffsets(s.r.Context(), s.r.Conn, s.group)
	return startOffsets(offsets), err
}

func (s offsetStore) alter(offsets offsetMap) error {
	if s.share {
		return s.alterShare(offsets)
	}
	commits := client.Offsets{}
	for p, offset := range offsets {
		commits[p] = client.At(offset)
	}
	return s.r.Admin.AlterConsumerGroupOffsets(s.r.Context(), s.group, commits)
}

// alterShare refuses an offset past the end of the log. A consumer would reset such an offset, but a
// share group skips the records below it.
func (s offsetStore) alterShare(offsets offsetMap) error {
	ends, err := s.r.Admin.ListOffsets(s.r.Context(), client.LatestOffset, slices.Collect(maps.Keys(offsets))...)
	if err != nil {
		return err
	}
	for p, offset := range offsets {
		if offset > ends[p] {
			return httpd.Errorf(400, "The partition %s ends at offset %d. The group would skip new records up to offset %d.", p, ends[p], offset)
		}
	}
	return groupadmin.AlterShareOffsets(s.r.Context(), s.r.Conn, s.group, offsets)
}

// remove deletes the offsets of a topic, which are those of the given partitions.
func (s offsetStore) remove(topic string, partitions []client.TopicPartition) error {
	if s.share {
		return groupadmin.DeleteShareOffsets(s.r.Context(), s.r.Conn, s.group, topic)
	}
	return s.r.Admin.DeleteConsumerGroupOffsets(s.r.Context(), s.group, partitions...)
}

// withLeader leaves out the partitions that ListOffsets would wait for.
func withLeader(partitions []client.TopicPartition, leaders map[client.TopicPartition]int32) []client.TopicPartition {
	return slices.DeleteFunc(slices.Clone(partitions), func(p client.TopicPartition) bool {
		leader, exists := leaders[p]
		return !exists || leader < 0
	})
}

// availableOffsets leaves out the partitions that fail. Pages show their offsets as unknown.
func availableOffsets(ctx context.Context, admin *client.Admin, spec client.OffsetSpec, partitions []client.TopicPartition) offsetMap {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	offsets, _ := admin.ListOffsets(ctx, spec, partitions...)
	return offsets
}

// progressOf sums a group's offsets and its lag. It reports false if the group has no offsets or
// the end of an existing partition is unknown, because a partial sum would look like progress.
func progressOf(committed client.Offsets, ends offsetMap, leaders map[client.TopicPartition]int32) (sum progress, known bool) {
	for p, c := range committed {
		if end, ok := ends[p]; ok {
			sum.committed = sum.committed + c.Offset
			sum.lag = sum.lag + max(0, end-c.Offset)
			known = true
		} else if _, exists := leaders[p]; exists {
			return progress{}, false
		}
	}
	return sum, known
}

// owesProgress reports whether a group has members that should reduce its lag. The offsets of a topic
// that they no longer read do not count. Members without any partitions, as in a rebalance, owe all.
func owesProgress(members []client.MemberDescription, committed client.Offsets, ends offsetMap) bool {
	assigned := false
	for _, m := range members {
		for _, p := range m.Assignment {
			if c, ok := committed[p]; ok && c.Offset < ends[p] {
				return true
			}
			assigned = true
		}
	}
	return len(members) > 0 && !assigned
}
