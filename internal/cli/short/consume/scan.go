package consume

import (
	"context"
	"errors"
	"maps"
	"math"
	"time"

	"barnabas/client"
)

const (
	// checkInterval is how often a scan that waits, or follows, looks for changes of the topic.
	checkInterval = 3 * time.Second
	// stoppedPosition is the consumer's position in a partition that is complete. It is never fetched or committed.
	stoppedPosition = math.MaxInt64
)

// scanner reads one topic.
type scanner struct {
	ctx      context.Context
	consumer *client.Consumer
	admin    *client.Admin
	topic    string
}

// scan is one pass over some offsets.
type scan struct {
	// spans end at math.MaxInt64 for a scan that follows.
	spans spans
	// addsPartitions also follows the partitions that the topic gains.
	addsPartitions bool
	// visit returns false to end the scan.
	visit func(*client.Record) (more bool)
	// refused, if not nil, reports whether visit has ended the scan before its record and not after it.
	refused func() bool
	// flush, if not nil, is called after the records of each poll.
	flush func() error
}

// read visits the records of the spans, those of each partition in order (invariant 1).
func (s *scanner) read(job scan) error {
	if job.flush == nil {
		job.flush = func() error { return nil }
	}
	job.spans = maps.Clone(job.spans)
	maps.DeleteFunc(job.spans, func(_ client.TopicPartition, sp span) bool { return sp.from >= sp.to })
	if err := s.assign(job.spans, job.spans); err != nil {
		return err
	}
	for checked := time.Now(); len(job.spans) > 0; {
		records, err := s.poll(checkInterval)
		if err != nil {
			return err
		}
		reached, more := job.take(records)
		if err := job.flush(); err != nil || !more {
			return err
		}
		for p, next := range reached {
			if sp, open := job.spans[p]; open && next.Offset >= sp.to {
				err = errors.Join(err, s.complete(job, p))
			}
		}
		if err == nil && time.Since(checked) >= checkInterval && (len(reached) == 0 || job.addsPartitions) {
			err = s.adjust(job)
			checked = time.Now()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// assign makes the consumer read all the spans, and moves it to the start of the fresh ones.
func (s *scanner) assign(all, fresh spans) error {
	if len(all) == 0 {
		return nil
	}
	err := s.consumer.Assign(all.partitions()...)
	for p, sp := range fresh {
		err = errors.Join(err, s.consumer.Seek(p, sp.from))
	}
	return errors.Join(err, s.consumer.Resume(all.partitions()...))
}

func (s *scanner) complete(job scan, p client.TopicPartition) error {
	delete(job.spans, p)
	return s.stopReading(p)
}

// stopReading pauses a partition, and moves it beyond any end so that the consumer drops what it has fetched
// ahead. A paused partition would otherwise keep those records, and many partitions add up (invariant 5).
func (s *scanner) stopReading(p client.TopicPartition) error {
	return errors.Join(s.consumer.Pause(p), s.consumer.Seek(p, stoppedPosition))
}

// poll returns no records and no error after the wait.
func (s *scanner) poll(wait time.Duration) (client.Records, error) {
	ctx, cancel := context.WithTimeout(s.ctx, wait)
	defer cancel()
	records, err := s.consumer.Poll(ctx)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil {
		err = s.ctx.Err()
	}
	return records, err
}

// take visits the records that are within the spans. It returns, for each partition that has moved, the offset
// before which all records have been visited.
func (job scan) take(records client.Records) (reached client.Offsets, more bool) {
	reached = records.NextOffsets()
	more = true
	for p, list := range records.Partitions() {
		end := job.spans[p].to
		for _, r := range list {
			isWanted := more && r.Offset < end
			if isWanted {
				more = job.visit(r)
			}
			if !isWanted || (!more && job.refused != nil && job.refused()) {
				reached[p] = client.At(r.Offset)
				break
			}
		}
	}
	return reached, more
}

// adjust keeps a scan from waiting for ever: for a topic that was deleted, or for records that were deleted or
// truncated after the scan began. It fails if a partition that has an end stays without a leader.
func (s *scanner) adjust(job scan) error {
	all, err := s.checkTopic(job)
	if err != nil {
		return err
	}
	if job.follows() {
		return s.addPartitions(job, all)
	}
	ends, err := s.consumer.EndOffsets(s.ctx, job.spans.partitions()...)
	if err != nil {
		return err
	}
	for p, sp := range job.spans {
		position, err := s.consumer.Position(s.ctx, p)
		if err == nil && position >= min(sp.to, ends[p]) {
			err = s.complete(job, p)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkTopic fails if the topic was deleted. It returns the topic's partitions, if the cluster responds.
func (s *scanner) checkTopic(job scan) ([]client.TopicPartition, error) {
	all, err := s.partitions()
	if errors.Is(err, client.ErrTimeout) && job.follows() {
		return nil, nil // the consumer warns, and continues when the cluster is back
	}
	return all, err
}

func (job scan) follows() bool {
	for _, sp := range job.spans {
		return sp.to == math.MaxInt64
	}
	return false
}

func (s *scanner) addPartitions(job scan, all []client.TopicPartition) error {
	if !job.addsPartitions || len(all) <= len(job.spans) {
		return nil
	}
	added := spans{}
	for _, p := range all {
		if _, known := job.spans[p]; !known {
			added[p] = span{from: 0, to: math.MaxInt64}
		}
	}
	maps.Copy(job.spans, added)
	return s.assign(job.spans, added)
}
