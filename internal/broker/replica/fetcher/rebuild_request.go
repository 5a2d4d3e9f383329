package fetcher

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// offsetForLeaderEpochVersion is the version that every broker of a KRaft cluster has.
const offsetForLeaderEpochVersion = 4

var errNoEpoch = errors.New("the leader's OffsetForLeaderEpoch response has no end offset for the partition")

func (s step) listsOffsets() bool { return s == askLogStart || s == askResume }

// buildRebuildRequest asks the next question of all rebuilds that need the same kind of request
// as the first one. It lists them in f.asked.
func (f *Fetcher) buildRebuildRequest() kmsg.Request {
	for p := range f.rebuilds {
		if p.state == rebuilding {
			f.asked = append(f.asked, p)
		}
	}
	sorting.SortFunc(f.asked, compareKeys)
	lists := f.rebuilds[f.asked[0]].step.listsOffsets()
	f.asked = slices.DeleteFunc(f.asked, func(p *partition) bool { return f.rebuilds[p].step.listsOffsets() != lists })
	if !lists {
		return f.buildEpochRequest()
	}
	return f.newListOffsets(f.asked, func(p *partition) kafka.TimestampMs {
		if r := f.rebuilds[p]; r.step == askResume {
			return r.timestamp
		}
		return earliestTimestamp
	})
}

func (f *Fetcher) buildEpochRequest() *kmsg.OffsetForLeaderEpochRequest {
	q := kmsg.NewPtrOffsetForLeaderEpochRequest()
	q.Version = offsetForLeaderEpochVersion
	q.ReplicaID = int32(f.pool.o.Self)
	for _, p := range f.asked {
		if n := len(q.Topics); n == 0 || q.Topics[n-1].Topic != p.Partition.Topic {
			q.Topics = append(q.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: p.Partition.Topic})
		}
		out := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		out.Partition = p.key.partition
		out.CurrentLeaderEpoch = int32(p.LeaderEpoch)
		switch r := f.rebuilds[p]; r.step {
		case askOwnEpoch:
			out.LeaderEpoch = int32(p.at.LastEpoch)
		case askEarlierEpoch:
			out.LeaderEpoch = int32(r.epoch - 1)
		default:
			out.LeaderEpoch = int32(r.checkpoint.LastEpoch())
		}
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, out)
	}
	return q
}

// handleRebuildResponse applies the response to buildRebuildRequest, or its error. The error
// counts against the partitions that were asked about, so that the others are fetched again.
func (f *Fetcher) handleRebuildResponse(now time.Time, response kmsg.Response, failure error) {
	apply := func(*partition) error { return failure }
	if r, ok := response.(*kmsg.ListOffsetsResponse); ok && failure == nil {
		listed := listedOffsets(r)
		apply = func(p *partition) error { return f.applyRebuildOffset(now, p, listed[p.Partition.TopicPartition()]) }
	}
	if r, ok := response.(*kmsg.OffsetForLeaderEpochResponse); ok && failure == nil {
		ends := epochEnds(r)
		apply = func(p *partition) error { return f.applyEpochEnd(now, p, ends[p.Partition.TopicPartition()]) }
	}
	for _, p := range f.asked {
		if err := apply(p); err != nil {
			f.rebuildFailed(now, p, err)
		}
	}
	f.asked = nil
}

func epochEnds(r *kmsg.OffsetForLeaderEpochResponse) map[kafka.TopicPartition]*kmsg.OffsetForLeaderEpochResponseTopicPartition {
	ends := map[kafka.TopicPartition]*kmsg.OffsetForLeaderEpochResponseTopicPartition{}
	for _, t := range r.Topics {
		for i := range t.Partitions {
			ends[kafka.TopicPartition{Topic: t.Topic, Partition: t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	return ends
}

func (f *Fetcher) applyRebuildOffset(now time.Time, p *partition, in *kmsg.ListOffsetsResponseTopicPartition) error {
	switch {
	case in == nil:
		return errNoOffset
	case in.ErrorCode != 0:
		return kafka.ErrorCode(in.ErrorCode)
	case f.rebuilds[p].step == askResume:
		return f.takeResume(now, p, kafka.Offset(in.Offset), kafka.LeaderEpoch(in.LeaderEpoch))
	case in.Offset < 0:
		return errNoOffset
	}
	f.takeLogStart(now, p, kafka.Offset(in.Offset))
	return nil
}

func (f *Fetcher) applyEpochEnd(now time.Time, p *partition, in *kmsg.OffsetForLeaderEpochResponseTopicPartition) error {
	if in == nil {
		return errNoEpoch
	}
	epoch := kafka.LeaderEpoch(in.LeaderEpoch)
	end := kafka.Offset(in.EndOffset)
	switch next := f.rebuilds[p].step; {
	case in.ErrorCode != 0:
		return kafka.ErrorCode(in.ErrorCode)
	case next == askSegmentsEpoch:
		return f.takeSegmentsEpoch(p, epoch, end)
	case epoch < 0 || end < 0:
		return errNoEpoch
	case next == askOwnEpoch:
		return f.takeOwnEpoch(now, p, epoch, end)
	}
	f.takeEarlierEpoch(now, p, epoch, end)
	return nil
}
