package compare

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// requestTimeout is how long a partition may be without a leader.
const requestTimeout = 20 * time.Second

// logs reads the standby's partitions, including those that are closed to clients.
type logs struct{ *source.Source }

func newLogs(cluster *inspect.Cluster) logs { return logs{Source: source.NewForHeldTopics(cluster)} }

// bounds is the offsets that the leader of an epoch has.
type bounds struct {
	start, end kafka.Offset
	epoch      kafka.LeaderEpoch
	err        error
}

// readBounds looks up the leaders, and asks them for the bounds of some partitions.
func (l logs) readBounds(ctx context.Context, ids []state.PartitionID) ([]bounds, error) {
	if _, err := l.List(ctx); err != nil {
		return nil, err
	}
	read := func(which kafka.TimestampMs) ([]source.Offset, error) {
		queries := make([]source.Query, len(ids))
		for i, id := range ids {
			queries[i] = source.Query{Partition: id, Time: which}
		}
		return l.Offsets(ctx, queries, requestTimeout)
	}
	starts, err := read(kafka.TimestampEarliest)
	if err != nil {
		return nil, err
	}
	latest, err := read(kafka.TimestampLatest)
	if err != nil {
		return nil, err
	}
	all := make([]bounds, len(ids))
	for i := range all {
		all[i] = bounds{start: starts[i].Offset, end: latest[i].Offset, epoch: latest[i].LeaderEpoch, err: cmp.Or(starts[i].Err, latest[i].Err)}
	}
	return all, nil
}

// partition is a followed partition whose records are compared.
type partition struct {
	name kafka.TopicPartition
	// id names it in the standby, and source in the backup.
	id, source  state.PartitionID
	isCompacted bool
	// copy is the one from which it was loaded when the comparison began, or zero.
	copy state.Copy
	// bounds are the last ones that were read.
	bounds
	// The point has the offsets from first to until. next is the first one that has not been compared.
	first, until, next kafka.Offset
	// equal counts the records that both sides have.
	equal int64
	// difference is the first one that was found, and failure why the comparison has stopped.
	difference string
	failure    error
}

func (p *partition) subject() subject {
	return subject{topic: p.name.Topic, what: fmt.Sprint("partition ", p.name.Partition)}
}

func (p *partition) isOpen() bool { return p.difference == "" && p.failure == nil }

func (p *partition) differ(format string, args ...any) {
	if p.isOpen() {
		p.difference = fmt.Sprintf(format, args...)
	}
}

// partitionsOf returns the partitions that the standby has, and whose records a point has.
func (s *settings) partitionsOf(point state.Point) (partitions []*partition) {
	followed := s.followedTopics()
	for id, wanted := range s.wantedTopics(point) {
		t := followed[id]
		if wanted.Kind != state.Copied {
			continue
		}
		policies := s.configs[t.Name].Effective["cleanup.policy"] + wanted.Configs["cleanup.policy"] + wanted.Inherited["cleanup.policy"]
		for number := range min(t.Partitions, wanted.Partitions) {
			p := &partition{name: kafka.TopicPartition{Topic: t.Name, Partition: number}, isCompacted: strings.Contains(policies, "compact"),
				id: state.PartitionID{Topic: state.ID(t.ID), Partition: number}, source: state.PartitionID{Topic: id, Partition: number}}
			p.copy = s.follower.LastCopy(t.Name, number)
			p.first = point.Partitions[p.source].Start
			p.until = point.Partitions[p.source].FinishedEnd()
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// report adds the result of a partition's comparison with a point. By now the follower has begun the later point,
// which may have emptied the partition, extended it or raised its start (invariant 1).
func (p *partition) report(point, later state.Point, found findings) {
	if _, exists := later.Topics[p.source.Topic]; !exists {
		return
	}
	about := p.subject()
	compared := ends.Of(point, p.source)
	now := ends.Of(later, p.source)
	switch {
	case p.copy != 0 && p.copy != compared.Copy, compared.Copy != 0 && now.Copy != compared.Copy:
		found.cannotCompare(about, "Partition %s was not compared, because its log has changed at the source, and is loaded again.", p.name)
	case p.failure != nil:
		found.cannotCompare(about, "Partition %s could not be compared from offset %d on: %v", p.name, p.next, p.failure)
	case p.start > max(compared.Start, now.Start):
		found.differ(about, "Partition %s starts at offset %d on the standby, and at %d in the backup.", p.name, p.start, now.Start)
	case p.difference != "":
		found.differ(about, "Partition %s: %s.", p.name, p.difference)
	case p.start < min(compared.Start, p.end):
		found.differ(about, "Partition %s starts at offset %d on the standby, although the source has deleted the offsets below %d.", p.name, p.start, compared.Start)
	case p.end > max(compared.End, now.End):
		found.differ(about, "Partition %s ends at offset %d on the standby, and at %d in the backup.", p.name, p.end, now.End)
	}
}
