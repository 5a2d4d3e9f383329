package fetcher

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// OFFSET_OUT_OF_RANGE does not say on which side of the leader's log the fetch offset lies.
// The fetcher asks for the log start offset first, because a follower that fell behind
// retention is the usual cause, and then for the log end offset. A withdrawn replica asks for
// the log start offset alone, again and again.

// The timestamps of ListOffsets that stand for the two ends of a log.
const (
	latestTimestamp   = -1
	earliestTimestamp = -2
)

// withdrawnPoll is how often a withdrawn replica asks for the leader's log start offset.
const withdrawnPoll = time.Second

var errNoOffset = errors.New("the leader's ListOffsets response has no offset for the partition")

// listOffsetsVersion is the version of ListOffsets between brokers at a metadata.version.
func listOffsetsVersion(v kafka.MetadataVersion) int16 {
	switch {
	case v >= 29: // 4.2-IV1
		return 11
	case v >= 25: // 4.0-IV3
		return 10
	case v >= 21: // 3.9-IV0
		return 9
	case v >= 9: // 3.5-IV0
		return 8
	}
	return 7
}

// listLogStart has the next request ask for the leader's log start offset.
func (f *Fetcher) listLogStart(p *partition) {
	f.setState(p, listingStart)
	f.outOfRange = append(f.outOfRange, p)
}

func (f *Fetcher) buildListOffsets() *kmsg.ListOffsetsRequest {
	f.outOfRange = slices.DeleteFunc(f.outOfRange, func(p *partition) bool { return p.state != listingStart && p.state != listingEnd })
	sorting.SortFunc(f.outOfRange, compareKeys)
	f.outOfRange = slices.Compact(f.outOfRange)
	return f.newListOffsets(f.outOfRange, func(p *partition) kafka.TimestampMs {
		if p.state == listingEnd {
			return latestTimestamp
		}
		return earliestTimestamp
	})
}

// newListOffsets returns a request about partitions, which are sorted.
func (f *Fetcher) newListOffsets(partitions []*partition, timestamp func(*partition) kafka.TimestampMs) *kmsg.ListOffsetsRequest {
	o := &f.pool.o
	q := kmsg.NewPtrListOffsetsRequest()
	q.Version = listOffsetsVersion(o.Cluster.MetadataVersion())
	q.ReplicaID = int32(o.Self)
	q.TimeoutMillis = int32(o.Config.Timeout.Milliseconds())
	for _, p := range partitions {
		if n := len(q.Topics); n == 0 || q.Topics[n-1].Topic != p.Partition.Topic {
			q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Partition.Topic})
		}
		out := kmsg.NewListOffsetsRequestTopicPartition()
		out.Partition = p.key.partition
		out.CurrentLeaderEpoch = int32(p.LeaderEpoch)
		out.Timestamp = timestamp(p)
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, out)
	}
	return q
}

func listedOffsets(r *kmsg.ListOffsetsResponse) map[kafka.TopicPartition]*kmsg.ListOffsetsResponseTopicPartition {
	results := map[kafka.TopicPartition]*kmsg.ListOffsetsResponseTopicPartition{}
	for _, t := range r.Topics {
		for i := range t.Partitions {
			results[kafka.TopicPartition{Topic: t.Topic, Partition: t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	return results
}

func (f *Fetcher) handleListOffsets(now time.Time, r *kmsg.ListOffsetsResponse) {
	results := listedOffsets(r)
	for _, p := range f.outOfRange {
		if err := f.applyOffset(now, p, results[p.Partition.TopicPartition()]); err != nil {
			f.partitionFailed(now, p, err)
		}
	}
}

func (f *Fetcher) applyOffset(now time.Time, p *partition, in *kmsg.ListOffsetsResponseTopicPartition) error {
	if in != nil && in.ErrorCode != 0 {
		return kafka.ErrorCode(in.ErrorCode)
	}
	if in == nil || in.Offset < 0 {
		return errNoOffset
	}
	var err error
	switch offset := kafka.Offset(in.Offset); {
	case p.at.Withdrawn:
		p.backoff.reset()
		f.delay(p, now.Add(withdrawnPoll))
		return adoptLogStart(p, offset)
	case p.state == listingStart && offset > p.sent.LogEnd:
		err = p.Replica.RestartAt(offset)
		if err != nil {
			err = errors.Join(err, adoptLogStart(p, offset)) // it may have lacked space
		}
	case p.state == listingStart:
		f.setState(p, listingEnd)
		return nil
	case offset < p.sent.LogEnd:
		err = p.Replica.TruncateTo(offset)
	default:
		// The leader's log has grown past the fetch offset since it refused it.
		err = kafka.ErrOffsetOutOfRange
	}
	if err == nil {
		f.setState(p, idle)
		f.markUnread(p)
	}
	return err
}

// adoptLogStart raises the log start to the leader's, as far as the log reaches. It needs no
// space. Everything below a leader's log start is committed.
func adoptLogStart(p *partition, start kafka.Offset) error {
	_, err := p.Replica.Append(Fetched{HighWatermark: start, LogStart: start})
	return err
}
