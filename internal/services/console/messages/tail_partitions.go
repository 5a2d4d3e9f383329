package messages

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	// leaderInterval is how often a tail looks at its topic's partitions.
	leaderInterval = 2 * time.Second
	// checkTimeout bounds each request of such a look, during which the tail sends nothing.
	checkTimeout = 3 * time.Second
)

var errSilentLeader = httpd.Errorf(503, "The leader does not respond.")

// begin assigns the partitions at their ends, or where the query's cursor has left them.
func (f *follower) begin(r *backend.Request) error {
	if f.Cursor != nil {
		for _, p := range f.wanted(f.metadata) {
			if epoch, waits := f.Epochs[p.Partition]; waits {
				f.waiting[p.Partition] = epoch
			}
		}
		return f.join(r, f.metadata)
	}
	for _, p := range f.wanted(f.metadata) {
		if p.Leader < 0 {
			f.waiting[p.Partition] = p.LeaderEpoch
		}
	}
	ends, err := f.firstOffsets(r, f.consumer.EndOffsets, f.partitions...)
	if err != nil {
		return err
	}
	return errors.Join(f.add(ends), f.join(r, f.metadata))
}

// wanted returns the partitions that the query selects.
func (f *follower) wanted(t kmsg.MetadataResponseTopic) []kmsg.MetadataResponseTopicPartition {
	return slices.DeleteFunc(slices.Clone(t.Partitions), func(p kmsg.MetadataResponseTopicPartition) bool {
		return f.Partition != nil && *f.Partition != p.Partition
	})
}

// checkPartitions lets partitions join the tail, notes those that cannot be read now, and counts what was deleted.
// It fails if the topic has been created again.
func (f *follower) checkPartitions(r *backend.Request) error {
	defer func() { f.checkedAt = time.Now() }()
	ctx, cancel := context.WithTimeout(r.Context(), checkTimeout)
	defer cancel()
	t, err := r.Topic(ctx, f.topic)
	if err != nil {
		f.progress.Unknown = nil
		f.progress.Lacks("the topic", err)
		return nil // the consumer goes on, and reports what it cannot retry
	}
	if t.TopicID != f.metadata.TopicID {
		return errRecreated
	}
	f.metadata = t
	if err := f.join(r, t); err != nil {
		return err
	}
	t.Partitions = slices.DeleteFunc(f.wanted(t), func(p kmsg.MetadataResponseTopicPartition) bool {
		_, waits := f.waiting[p.Partition]
		return waits || p.Leader < 0
	})
	starts := logStarts(r, t)
	f.noteSilentLeaders(t, starts)
	return f.countDeleted(starts)
}

// join assigns the partitions that can begin now, and notes those that have no leader or cannot begin.
func (f *follower) join(r *backend.Request, t kmsg.MetadataResponseTopic) error {
	u := &f.progress
	u.Offline = nil
	u.Unknown = nil
	starts := map[client.TopicPartition]int64{}
	returned := map[int32][]kmsg.MetadataResponseTopicPartition{}
	for _, p := range f.wanted(t) {
		if p.Leader < 0 {
			u.Offline = append(u.Offline, p.Partition)
		}
		_, assigned := f.next[f.partition(p.Partition)]
		_, waits := f.waiting[p.Partition]
		switch {
		case waits && p.Leader >= 0:
			returned[p.Leader] = append(returned[p.Leader], p)
		case !waits && !assigned:
			// A partition that the cursor lacks was added after the tail began, so all of its records are new.
			starts[f.partition(p.Partition)] = f.Cursor[p.Partition]
		}
	}
	sorting.Sort(u.Offline)
	u.lacksPartitions(u.Offline, errNoLeader)
	for _, leader := range sorting.Sorted(maps.Keys(returned)) {
		maps.Copy(starts, f.findStarts(r, leader, returned[leader]))
	}
	return f.add(starts)
}

// findStarts returns where the logs of waiting partitions ended when the tail began, and notes those for which their
// leader does not say so. Whatever was written since then has a later leader epoch. Timestamps would not tell, because a
// producer stamps a record before it waits for the leader.
func (f *follower) findStarts(r *backend.Request, leader int32, partitions []kmsg.MetadataResponseTopicPartition) map[client.TopicPartition]int64 {
	topic := kmsg.OffsetForLeaderEpochRequestTopic{Topic: f.topic}
	var all []int32
	for _, p := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: p.Partition, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: f.waiting[p.Partition],
		})
		all = append(all, p.Partition)
	}
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.ReplicaID = -1
	request.Topics = append(request.Topics, topic)
	ctx, cancel := context.WithTimeout(r.Context(), checkTimeout)
	defer cancel()
	response, err := request.RequestWith(ctx, r.Conn.Engine.Broker(int(leader)))
	if err != nil || len(response.Topics) != 1 {
		f.progress.lacksPartitions(all, errSilentLeader)
		return nil
	}
	starts := map[client.TopicPartition]int64{}
	for _, p := range response.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			f.progress.lacksPartitions([]int32{p.Partition}, err)
			continue
		}
		starts[f.partition(p.Partition)] = max(p.EndOffset, 0) // a log without any epoch is empty
	}
	return starts
}

// noteSilentLeaders notes the partitions whose leader is gone although the cluster still names it, as when it has no quorum.
func (f *follower) noteSilentLeaders(t kmsg.MetadataResponseTopic, responses map[client.TopicPartition]int64) {
	var silent []int32
	for _, p := range t.Partitions {
		if _, responded := responses[f.partition(p.Partition)]; !responded {
			silent = append(silent, p.Partition)
		}
	}
	f.progress.lacksPartitions(silent, errSilentLeader)
}

// add makes the consumer also read these partitions from these offsets.
func (f *follower) add(starts map[client.TopicPartition]int64) error {
	if len(starts) == 0 {
		return nil
	}
	maps.Copy(f.next, starts)
	err := f.consumer.Assign(slices.Collect(maps.Keys(f.next))...)
	for p, offset := range starts {
		delete(f.waiting, p.Partition)
		err = errors.Join(err, f.consumer.Seek(p, offset))
	}
	return err
}

func (f *follower) partition(number int32) client.TopicPartition {
	return client.TopicPartition{Topic: f.topic, Partition: number}
}
