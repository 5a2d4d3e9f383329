package task

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/connect/foreignkey"
)

const (
	slabSize = 64 << 10
	// maxScratch is the size above which the buffer of one large record is not kept.
	maxScratch = 4 << 20
	// maxHeaderKeys bounds the interned keys of headers.
	maxHeaderKeys = 1000
)

// sender is the part of a source that turns records into the producer's.
type sender struct {
	producer *client.Producer
	// inTransaction is set from begin until the transaction has committed. It needs transactional.
	transactional, inTransaction bool
	// commitFailed rules out the last commit of the attempt: the failed one has discarded its marks,
	// and its transaction may have ended either way.
	commitFailed  bool
	added         int64  // the records so far, also those that were dropped
	addedTopic    string // of the record that is being added, before its transforms
	alteredRecord bool   // that record is counted as altered
	// numbersRecords gives each record foreignkey.OrderHeader, whose value is the last of its parts.
	numbersRecords bool

	// skips has a limit only under errors.tolerance=all.
	skips      skipGate
	retentions bounded.Map[string, retention] // by topic
	keys       keyHistory

	scratch          []byte          // the encoded parts of the current record
	parts            []int           // their lengths, -1 for null: key, value, headers
	converterHeaders []client.Header // those that its key and value converters add
	headerKeys       map[string]string
	headerAdders     []headerAdder
	slab             *slab     // the one being filled
	slabs            sync.Pool // holds only slabs without users

	// failure is the first error of a record that was not skipped. The producer's goroutines set it,
	// so it covers all records only after a flush. Once it is set, no offset is committed.
	failure atomic.Pointer[error]
	// acknowledged holds the callbacks that wait for the transaction's commit, in the order of the
	// acknowledgements. Those of a transaction that fails are never called.
	acknowledgedMu sync.Mutex
	acknowledged   []func()
}

// slab holds the bytes of records on their way. It is reused when all are acknowledged.
type slab struct {
	bytes     []byte
	headers   []client.Header
	users     atomic.Int32 // its records, and the sender while it fills the slab
	failed    atomic.Int32 // its records that have failed. They stay users, so the slab is not reused.
	delivered func(client.RecordMetadata, error)
}

// sending reports whether the slab that is being filled, which may be nil, has records on their way.
func (b *slab) sending() bool { return b != nil && b.users.Load() > 1+b.failed.Load() }

func (s *sender) sendError() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Add implements connect.Batch.
func (s *source) Add(record *connect.Record) error { return s.AddThen(record, nil) }

// AddThen implements connect.Batch.
func (s *source) AddThen(record *connect.Record, done func(client.RecordMetadata)) error {
	return s.add(record, "", done, nil)
}

// AddOrSkip implements connect.Batch.
func (s *source) AddOrSkip(record *connect.Record, queue string, done, skipped func(client.RecordMetadata)) error {
	ignore := func(client.RecordMetadata) {}
	if done == nil {
		done = ignore
	}
	if skipped == nil {
		skipped = ignore
	}
	return s.add(record, queue, done, skipped)
}

// add takes a nil skipped for a record that its source cannot keep. Done then gets both outcomes.
func (s *source) add(record *connect.Record, queue string, done, skipped func(client.RecordMetadata)) error {
	if s.check() != nil {
		return s.broken
	}
	if err := s.admitRecord(); err != nil {
		return err
	}
	s.added++
	s.unmarked = true
	record.Origin = nil
	topic := record.Topic
	s.addedTopic = topic
	addedKey := record.Key.Schema()
	keep, err := s.transform(s.ctx, record)
	if keep {
		if s.owner.watch.skipping.Load() {
			s.owner.watch.transformed(topic)
		}
		s.adjustTopic(record)
		topic = record.Topic
		err = s.checkWrite(topic)
	}
	if keep && err == nil {
		if skipped != nil {
			s.refreshTimestamp(record)
		}
		err = s.encode(record)
	}
	s.alteredRecord = false
	if skipped == nil {
		skipped = done
	} else if s.skips.limit.Count > 0 && (keep || err != nil) {
		done, skipped = s.gate(queue, done, skipped)
	}
	switch {
	case err != nil:
		s.broken = s.tolerate(s.ctx, topic, nil, err)
		done = skipped
	case keep:
		s.broken = s.checkKeySchema(record, addedKey)
		if s.broken == nil {
			s.broken = s.send(record, done, skipped)
		}
		return s.broken
	}
	if s.broken == nil && done != nil {
		done(client.RecordMetadata{Offset: -1})
	}
	return s.check()
}

// wasAltered notes that the current or next record is altered, and reports whether it is counted already.
func (s *source) wasAltered() bool {
	counted := s.alteredRecord
	s.alteredRecord = true
	return counted
}

// NoteAltered implements connect.Reporter.
func (s *source) NoteAltered(_ *connect.Record, description string) {
	s.noteAltered(description, s.wasAltered())
}

// FiltersOut implements connect.SourceTask.
func (s *source) FiltersOut(record *connect.Record) bool {
	keep, err := s.transform(s.ctx, record)
	return !keep && err == nil
}

// encode fills scratch and parts.
func (s *source) encode(record *connect.Record) error {
	if s.scratch == nil || cap(s.scratch) > maxScratch {
		s.scratch = make([]byte, 0, 4<<10)
	}
	s.site.Topic = s.use(record.Topic).name
	s.scratch = s.scratch[:0]
	s.parts = s.parts[:0]
	for part := range 2 + len(record.Headers) {
		if err := s.encodePart(record, part); err != nil {
			stage, class := s.converterOf(part)
			err = s.repeat(stage, class, err, func() error { return s.encodePart(record, part) })
			if err != nil {
				return err
			}
		}
	}
	if s.numbersRecords {
		start := len(s.scratch)
		s.scratch = strconv.AppendInt(s.scratch, s.added, 10)
		s.parts = append(s.parts, len(s.scratch)-start)
	}
	s.converterHeaders = s.converterHeaders[:0]
	for _, adder := range s.headerAdders {
		s.converterHeaders = append(s.converterHeaders, adder.AddedHeaders()...)
	}
	return nil
}

// headerAdder is a built-in converter that stores the id of a schema in headers.
type headerAdder interface {
	// AddedHeaders returns the headers for the last Append. They are never modified.
	AddedHeaders() []client.Header
}

func headerAddersOf(converters ...connect.Converter) (adders []headerAdder) {
	for _, converter := range converters {
		if adder, ok := converter.(headerAdder); ok {
			adders = append(adders, adder)
		}
	}
	return adders
}

// converterOf names the converter of a record's part: the key is 0, the value 1, and the
// headers follow.
func (a *attempt) converterOf(part int) (stage, class string) {
	switch part {
	case 0:
		return stageKey, a.Key.Class
	case 1:
		return stageValue, a.Value.Class
	}
	return stageHeader, a.Header.Class
}

func (s *source) encodePart(record *connect.Record, part int) (err error) {
	var out []byte
	s.site.Key = part == 0
	switch part {
	case 0:
		out, err = s.Key.Instance.Append(&s.site, s.scratch, record.Key)
	case 1:
		out, err = s.Value.Instance.Append(&s.site, s.scratch, record.Value)
	default:
		h := &record.Headers[part-2]
		out, err = s.Header.Instance.AppendHeader(s.scratch, s.site.Topic, h.Key, h.Value)
	}
	switch {
	case err != nil:
	case out == nil:
		s.parts = append(s.parts, -1)
	default:
		s.parts = append(s.parts, len(out)-len(s.scratch))
		s.scratch = out
	}
	return err
}

// send hands the encoded record to the producer.
func (s *source) send(record *connect.Record, done, skipped func(client.RecordMetadata)) error {
	topic := s.lastTopic
	if !topic.exists {
		if err := s.adviseOnTopic(topic.name, s.createTopic(topic.name)); err != nil {
			return err
		}
		topic.exists = true
	}
	if err := s.begin(); err != nil {
		return err
	}
	headers := len(s.parts) - 2 + len(s.converterHeaders)
	slab := s.slabFor(len(s.scratch), headers)
	// rest is the record's copy at the end of the slab. cut takes its parts from it, in their order.
	rest := append(slab.bytes, s.scratch...)[len(slab.bytes):]
	slab.bytes = slab.bytes[:len(slab.bytes)+len(rest)]
	cut := func(part int) (b []byte) {
		if n := s.parts[part]; n >= 0 {
			b = rest[:n:n]
			rest = rest[n:]
		}
		return b
	}
	out := client.ProducerRecord{Topic: topic.name, Partition: record.Partition, Key: cut(0), Value: cut(1), Timestamp: record.Timestamp}
	if start := len(slab.headers); headers > 0 {
		for i, h := range record.Headers {
			slab.headers = append(slab.headers, client.Header{Key: s.intern(h.Key), Value: cut(2 + i)})
		}
		slab.headers = append(slab.headers, s.converterHeaders...)
		if s.numbersRecords {
			slab.headers = append(slab.headers, client.Header{Key: foreignkey.OrderHeader, Value: cut(len(s.parts) - 1)})
		}
		out.Headers = slab.headers[start:len(slab.headers):len(slab.headers)]
	}
	slab.users.Add(1)
	delivered := slab.delivered
	if done != nil {
		delivered = s.notifier(slab, done, skipped)
	}
	s.producer.Send(s.ctx, out, delivered)
	return s.sendError()
}

func (s *source) createTopic(name string) error {
	if len(s.TopicGroups) == 0 || !s.owner.runner.createTopics {
		return s.owner.runner.checkCreation(s.ctx, &s.Settings, name)
	}
	topic, err := s.NewTopic(name)
	if err != nil {
		return connect.Fatal(err)
	}
	topic.ReplicationFactor = cmp.Or(topic.ReplicationFactor, -1) // the connector has asked for the brokers' default
	err = s.owner.runner.ensureTopic(s.ctx, &s.Settings, topic)
	if errors.Is(err, client.ErrInvalidTopic) {
		return nil // the producer rejects the record, which errors.tolerance may skip
	}
	return err
}

func (s *sender) intern(key string) string {
	own, found := s.headerKeys[key]
	if !found {
		if s.headerKeys == nil || len(s.headerKeys) >= maxHeaderKeys {
			s.headerKeys = map[string]string{}
		}
		own = strings.Clone(key)
		s.headerKeys[own] = own
	}
	return own
}

// slabFor returns a slab with space for a record.
func (s *source) slabFor(bytes, headers int) *slab {
	if current := s.slab; current != nil {
		// Headers with no bytes must not make a slab grow without end.
		if bytes <= cap(current.bytes)-len(current.bytes) && len(current.headers)+headers <= slabSize/16 {
			return current
		}
		s.release(current)
		s.owner.watch.move()
	}
	next, _ := s.slabs.Get().(*slab)
	if next == nil {
		next = new(slab)
		next.delivered = func(where client.RecordMetadata, err error) { s.settle(next, where, err) }
	}
	if cap(next.bytes) < max(bytes, 1) {
		next.bytes = make([]byte, 0, max(bytes, slabSize))
	}
	next.bytes = next.bytes[:0]
	next.headers = next.headers[:0]
	s.slab = next
	next.users.Store(1)
	s.owner.watch.slab.Store(next)
	return next
}

func (s *sender) release(slab *slab) {
	users := slab.users.Add(-1)
	if users == 0 && cap(slab.bytes) <= 2*slabSize {
		s.slabs.Put(slab)
	}
}

// settle takes the outcome of a record, and reports whether it is written or skipped. It runs
// on the producer's goroutines.
func (s *source) settle(slab *slab, where client.RecordMetadata, err error) bool {
	if err == nil {
		if s.owner.watch.needsAck.Load() {
			s.owner.watch.acknowledge(where.Topic)
		}
		s.release(slab)
		return true
	}
	defer slab.failed.Add(1) // after failure is set, so that a poll does not take the record for delivered
	if errors.Is(err, kerr.InvalidRecord) {
		err = fmt.Errorf("%w. A compacted topic refuses records without a key; in change capture, skipped.operations=t omits those of truncations, whose rows then stay in the topic", err)
	}
	switch {
	case !rejectsRecord(err):
		err = classify(fmt.Errorf("writing to the topic %s: %w", where.Topic, err))
	case s.transactional: // a failed record aborts its transaction, so it cannot be skipped
		err = connect.Fatal(fmt.Errorf("writing to the topic %s: %w", where.Topic, err))
	default:
		err = s.tolerate(s.ctx, where.Topic, nil, &recordError{stage: stageProduce, class: "the producer", cause: err})
	}
	if err != nil {
		failure := err // keeps err on the stack for records that succeed
		s.failure.CompareAndSwap(nil, &failure)
	}
	return err == nil
}

func (s *source) notifier(slab *slab, done, skipped func(client.RecordMetadata)) func(client.RecordMetadata, error) {
	return func(where client.RecordMetadata, err error) {
		settled := s.settle(slab, where, err)
		switch {
		case !settled:
		case err != nil:
			skipped(where)
		case s.transactional:
			s.acknowledgedMu.Lock()
			defer s.acknowledgedMu.Unlock()
			s.acknowledged = append(s.acknowledged, func() { done(where) })
		default:
			done(where)
		}
	}
}

func (s *sender) notifyCommitted() {
	s.acknowledgedMu.Lock()
	callbacks := s.acknowledged
	s.acknowledged = nil
	s.acknowledgedMu.Unlock()
	for _, done := range callbacks {
		done()
	}
}
