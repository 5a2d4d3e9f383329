package task

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/delivery"
	"barnabas/internal/connect/foreignkey"
)

// headerSlab is the number of headers that are allocated at a time.
const headerSlab = 256

// jsonSink is a built-in sink connector that may write values as JSON without looking into them.
type jsonSink interface {
	// AcceptJSON is called before OpenSink. The connector calls pass if its configuration lets it
	// take JSON as text, and expects such values if pass returns true.
	AcceptJSON(pass func() bool)
}

// jsonConverter is a built-in converter that can leave JSON unparsed.
type jsonConverter interface {
	// PassJSON reports whether Decode from now on returns JSON that the sink would reproduce
	// unchanged as plain Bytes.
	PassJSON() bool
}

// passJSON lets a built-in sink that writes JSON take it from JsonConverter as text. Parsing and
// printing it again would be most of the task's work. A transform needs the parsed value.
func (s *sink) passJSON() {
	connector, accepts := s.Instance.(jsonSink)
	converter, passes := s.Value.Instance.(jsonConverter)
	if accepts && passes && len(s.Steps) == 0 {
		connector.AcceptJSON(converter.PassJSON)
	}
}

// take converts and transforms the records of a poll into the batch.
func (s *sink) take(records client.Records) error {
	next := records.NextOffsets()
	if len(next) == 0 {
		return nil
	}
	s.uncommitted = true
	s.owner.watch.enter("converters, transforms or the dead letter queue")
	for partition, all := range records.Partitions() {
		var kept int64
		s.site.Topic = s.use(partition.Topic).name
		for i, origin := range all {
			if s.queue.IsSettledByEarlierOwner(origin) {
				continue
			}
			s.batch = append(s.batch, connect.Record{Topic: origin.Topic, Partition: &origin.Partition, Origin: origin})
			record := &s.batch[len(s.batch)-1]
			keep := false
			err := s.decode(record)
			position := s.positionOf(record)
			mayPrecedeTombstone := i+1 == len(all) || all[i+1].Value == nil
			deletes := err == nil && mayPrecedeTombstone && isDelete(record.Value)
			if err == nil {
				keep, err = s.transform(s.ctx, record)
			}
			s.tombstones.follow(origin)
			if keep && deletes {
				s.tombstones.expect(origin)
			}
			if keep {
				kept++
				if err := s.mergeLast(partition, position); err != nil {
					return err
				}
				continue
			}
			*record = connect.Record{}
			s.batch = s.batch[:len(s.batch)-1]
			if err != nil {
				if cause := s.tolerate(s.ctx, origin.Topic, origin, err); cause != nil {
					return s.deliverBefore(origin, err, cause)
				}
			}
		}
		if s.unput == nil {
			s.unput = client.Offsets{}
		}
		s.unput[partition] = next[partition]
		s.owner.watch.update(func(p *progress, _ time.Time) { p.tally(partition.Topic, kept, series{}) })
	}
	s.owner.metrics.records.Add(int64(records.Len()))
	if s.unput == nil {
		s.unput = client.Offsets{}
	}
	// also those that moved past markers only
	maps.Copy(s.unput, next)
	s.holdBack()
	return s.deadLetters.flush(s.ctx)
}

// deliverBefore writes and commits what precedes the record that ends the task, so that the
// group's offset is the record that the status names. It returns cause, which tolerate has made of the record's failure.
func (s *sink) deliverBefore(failed *client.Record, failure, cause error) error {
	if !connect.IsFatal(cause) {
		return cause
	}
	if s.unput == nil {
		s.unput = client.Offsets{}
	}
	partition := client.TopicPartition{Topic: failed.Topic, Partition: failed.Partition}
	s.unput[partition] = client.At(failed.Offset)
	s.holdBack()
	cause = s.explainHeld(partition, cause)
	lacksAdvice := !s.owner.hasWritten && !s.tolerant() && !connect.IsFatal(failure)
	err := s.deadLetters.flush(s.ctx)
	if err == nil {
		err = s.put()
	}
	for errors.Is(err, delivery.ErrYield) {
		err = s.put()
	}
	if err == nil {
		err = s.closeSink(true)
	}
	if err != nil {
		return fmt.Errorf("%w; writing the records before it: %w", cause, err)
	}
	if lacksAdvice && s.owner.hasWritten {
		return fmt.Errorf("%w%s", cause, skipAdvice)
	}
	return cause
}

func (s *sink) decode(record *connect.Record) error {
	origin := record.Origin
	if origin.Timestamp.UnixMilli() >= 0 {
		record.Timestamp = origin.Timestamp
	}
	n := len(origin.Headers)
	if foreignkey.IsNumbered(origin.Headers) { // That header is the worker's, and no data for a sink.
		n--
	}
	if n > 0 {
		if n > len(s.headers) {
			s.headers = make([]connect.Header, max(n, headerSlab))
		}
		record.Headers = s.headers[:n:n]
		s.headers = s.headers[n:]
	}
	s.site.Headers = origin.Headers
	for part := range 2 + n {
		if err := s.decodePart(record, part); err != nil {
			stage, class := s.converterOf(part)
			err = s.repeat(stage, class, err, func() error { return s.decodePart(record, part) })
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *sink) decodePart(record *connect.Record, part int) (err error) {
	origin := record.Origin
	s.site.Key = part == 0
	switch part {
	case 0:
		record.Key, err = s.Key.Instance.Decode(&s.site, origin.Key)
	case 1:
		record.Value, err = s.Value.Instance.Decode(&s.site, origin.Value)
	default:
		from := origin.Headers[part-2]
		to := &record.Headers[part-2]
		to.Key = from.Key
		to.Value, err = s.Header.Instance.DecodeHeader(origin.Topic, from.Key, from.Value)
	}
	return err
}
