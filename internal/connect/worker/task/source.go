package task

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/connect/worker/offsets"
)

// source is an attempt of a source task. It implements connect.SourceTask and connect.Batch.
type source struct {
	*attempt
	sender
	ctx   context.Context // ends when the task is abandoned
	store *sourceOffsets
	// exact is whether the source promises to resume at its marks. If not, a transaction may
	// end after any poll.
	exact bool
	// optional is set if the attempt has transactions that no configuration asks for.
	optional bool
	// checkLease fails once another worker may have the task. It is nil if the attempt has no lease.
	checkLease func() error
	// stop has the connector's context. holdsStop is set while a stop has to wait for a mark.
	stop      *stopGate
	holdsStop bool

	// marks holds the latest mark of each partition since the last commit, by encoded partition. Every
	// record that a mark covers has been handed to the producer, but may not be acknowledged.
	marks map[string]connect.Position
	id    []byte // buffer for an encoded partition
	// unmarked is set from a record to the next mark. A transaction that ended then would hold a record
	// that its offsets do not cover; see canCommit.
	unmarked bool
	// covered is the value of added at the last commit whose marks covered all records.
	covered int64
	// overdue is set when a commit was due after a poll. It ends the transaction at the next mark.
	overdue bool
	// interval is the time between commits, and last the time of the last commit or the start of the
	// open transaction.
	interval time.Duration
	last     time.Time
	// broken is the first error of a call of the Batch. It is never cleared (invariant 3).
	broken error

	begun             time.Time     // the start of the transaction
	timeout           time.Duration // transaction.timeout.ms
	timeoutConfigured bool

	// mu guards committed against the source's own goroutines. All other fields belong to the task's
	// goroutine.
	mu sync.Mutex
	// committed holds the durable offsets. Only commit changes it, after the store has them, so the
	// task's goroutine reads it without mu.
	committed offsets.Set
}

func runSource(a *attempt, first bool) (err error) {
	t := a.owner
	s := &source{attempt: a, ctx: t.abandoned, marks: map[string]connect.Position{}, interval: t.runner.flushInterval, exact: resumesExactly(a.Instance)}
	s.chooseGuarantee()
	if s.transactional && a.TransactionBoundary == "interval" && a.TransactionInterval >= 0 {
		s.interval = a.TransactionInterval
	}
	if a.tolerant() {
		s.skips.limit = a.refusalLimit()
	}
	_, a.waitsOutOutages = a.Instance.(restartAverse)
	a.site.Context = s.ctx
	s.logChanges(s.recordPlace, s.wasAltered)
	s.keepUntyped()
	s.headerAdders = headerAddersOf(a.Key.Instance, a.Value.Instance)
	s.numbersRecords = unwrapsChangeEvents(a.Steps)
	if !t.awaitResume() {
		return nil
	}
	release := s.takeLease()
	defer release()
	defer func() { err = s.explainLease(err) }()
	t.watch.enter(stepOpenClients)
	defer t.watch.slab.Store(nil)
	s.store, err = t.runner.openSourceOffsets(t.stopping, a.connector)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(s.giveUpTransactions(err), s.store.Close()) }()
	if err := s.openProducer(); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(s.ctx, closeWait)
		defer cancel()
		_ = s.producer.CloseContext(ctx) // no offset is committed for what it still holds
	}()
	if err := s.fence(t.stopping); err != nil {
		return s.explainTimeout(err, time.Now())
	}
	s.committed, err = s.store.load(t.stopping)
	if err != nil {
		return err
	}
	if err := s.tryOffsetsTopic(t.stopping); err != nil {
		return err
	}
	s.keys.resumed = len(s.committed) > 0
	if s.exact || s.transactional || len(s.committed) > 0 {
		t.watch.keepsOffsets.Store(true)
	}
	s.stop = newStopGate(t)
	defer s.stop.cancel()
	ctx := s.stop.ctx
	t.watch.enter("the connector to open")
	opened, err := t.probe().OpenSource(ctx, a.Instance.(connect.SourceConnector), s)
	if err != nil {
		return err
	}
	defer func() {
		t.watch.enter("the connector to close")
		err = errors.Join(err, opened.Close())
	}()
	if first {
		t.report(Running, "")
	}
	started := time.Now()
	s.last = started
	err = s.pollAll(ctx, opened)
	s.allowStop()
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		err = nil
	}
	// The marks so far are right, whatever the source has met since.
	if s.sendError() == nil && !s.commitFailed && s.canCommit(err == nil) {
		err = errors.Join(err, s.commit())
	}
	return s.explainTimeout(err, started)
}

// restartAverse is a built-in source whose system discards a message after some redeliveries. Its
// task waits for a registry or for Kafka, where another would restart.
type restartAverse interface{ AvoidRestarts() }

// Abandoned implements connect.SourceTask.
func (s *source) Abandoned() <-chan struct{} { return s.ctx.Done() }

func (s *source) removeTimeouts(properties client.Properties) {
	const longest = "2147483647"
	for _, key := range []string{"max.block.ms", "delivery.timeout.ms"} {
		if value := properties[key]; value != "" && value != longest {
			s.owner.log.Warn("the producer's " + key + " has no effect: this connector waits for Kafka, because restarts can lose its messages")
		}
		properties[key] = longest
	}
}

func (s *source) openProducer() (err error) {
	r := s.owner.runner
	properties := r.producerProperties(&s.Settings, s.clientID("producer"))
	delete(properties, "transactional.id")
	if s.transactional {
		properties["transactional.id"] = r.transactionalID(s.Name, s.owner.spec.ID)
		properties["enable.idempotence"] = "true"
		s.setTransactionTimeout(properties)
	} else if s.waitsOutOutages {
		s.removeTimeouts(properties)
	}
	settings := client.Option(func(o *clientopt.Settings) {
		o.CountHeap = true
		o.BeforeWrite = s.checkLease
		o.IsolateInvalid = !s.transactional && s.Errors.Tolerance == "all" // a skipped record must not take others along
	})
	s.producer, err = cloudclient.NewProducer(properties, client.Logger(s.owner.log), settings)
	return connect.Fatal(err)
}

// fence makes this attempt the only one that can write the task's records and offsets.
func (s *source) fence(ctx context.Context) error {
	if !s.transactional {
		return nil
	}
	spec := &s.owner.spec
	for _, step := range []func(context.Context) error{spec.Fence, s.producer.InitTransactions, spec.Current} {
		if step == nil {
			continue
		}
		if err := step(ctx); err != nil {
			return classify(fmt.Errorf("fencing earlier tasks: %w", err))
		}
	}
	return nil
}

func (s *source) pollAll(ctx context.Context, opened connect.Source) error {
	t := s.owner
	var pause backoff
	for ctx.Err() == nil {
		if t.paused.Load() && s.canCommit(true) {
			if err := s.commit(); err != nil {
				return err
			}
			if resumed := t.awaitResume(); !resumed {
				return nil
			}
		}
		if err := s.checkOwner(); err != nil {
			return err
		}
		s.now = time.Now()
		added := s.added
		t.watch.enter("the connector's Poll, or for space in the producer's buffer,")
		err := opened.Poll(ctx, s)
		t.metrics.records.Add(s.added - added)
		s.noteMarks()
		if !s.exact {
			s.allowStop()
		}
		if broken := s.check(); broken != nil {
			return broken
		}
		if err != nil && !connect.IsRetry(err) {
			return err
		}
		s.now = time.Now()
		if s.due(true) {
			s.overdue = true
			if s.canCommit(true) || s.commitsUnmarked() {
				if err := s.commit(); err != nil {
					return err
				}
			}
		}
		if err == nil {
			pause = backoff{}
			s.noteRound()
			t.report(Running, "")
			continue
		}
		t.metrics.retries.Add(1)
		cause := s.secrets.hide(err.Error())
		t.watch.fail(retried, cause)
		t.report(Running, RetryingPrefix+cause)
		if !retry.Sleep(ctx, pause.next(maxBackoff)) {
			return ctx.Err()
		}
	}
	return nil
}

// noteMarks notes that the source has offsets, even if it never gets to commit them.
func (s *source) noteMarks() {
	if len(s.marks) > 0 {
		s.owner.watch.keepsOffsets.Store(true)
	}
}

// noteRound notes a poll without an error in the task's progress.
func (s *source) noteRound() {
	w := &s.owner.watch
	sending := s.slab.sending()
	uncommitted := w.keepsOffsets.Load() && s.added != s.covered
	if !w.keepsOffsets.Load() && !sending && s.added != s.covered && s.sendError() == nil {
		s.covered = s.added
		w.commit() // Kafka was faster than the poll, so acknowledge has not seen these records
	}
	w.update(func(p *progress, now time.Time) {
		if sending {
			p.awaitKafka(now)
		} else {
			p.unacknowledgedSince = time.Time{}
		}
		if sending || uncommitted {
			p.work(now)
		} else {
			p.idle(now)
		}
	})
}

// check returns the error that has ended the attempt's sending, if any.
func (s *source) check() error {
	if s.broken == nil {
		s.broken = s.sendError()
	}
	return s.broken
}

// canCommit reports whether committing now keeps records and offsets consistent.
func (s *source) canCommit(afterPoll bool) bool {
	return !s.transactional || !s.unmarked || (afterPoll && !s.exact)
}

// due reports whether it is time to commit.
func (s *source) due(afterPoll bool) bool {
	age := s.now.Sub(s.last)
	switch {
	case !s.transactional || s.TransactionBoundary == "interval":
		return age >= s.interval || s.nearTimeout(age)
	case !s.inTransaction && s.optional:
		return age >= s.interval
	case !s.inTransaction: // marks alone, as an idle source makes them
		return age >= min(s.interval, time.Second)
	case s.TransactionBoundary == "connector":
		return false
	}
	// A long poll must not reach transaction.timeout.ms.
	return afterPoll || s.overdue || age >= longTransaction || s.nearTimeout(age)
}

// longTransaction is the age at which a transaction ends at the next mark.
const longTransaction = 10 * time.Second

// Mark implements connect.Batch.
func (s *source) Mark(partition, offset connect.Position) (err error) {
	if s.check() != nil {
		return s.broken
	}
	s.id, err = offsets.AppendPosition(s.id[:0], partition)
	if err != nil {
		s.broken = connect.Fatal(err)
		return s.broken
	}
	s.marks[string(s.id)] = offset
	s.unmarked = false
	s.allowStop()
	s.now = time.Now()
	if s.due(false) {
		return s.commit()
	}
	return nil
}

// Commit implements connect.Batch.
func (s *source) Commit() error {
	if s.check() != nil {
		return s.broken
	}
	if !s.canCommit(true) {
		s.broken = connect.Fatal(errors.New("the connector called Commit after a record that no mark covers"))
		return s.broken
	}
	return s.commit()
}

// commit makes the marks durable. A failure breaks the attempt.
func (s *source) commit() (err error) {
	w := &s.owner.watch
	previous := w.enter(stepCommit)
	defer w.enter(previous)
	s.noteMarks()
	defer func() {
		if err != nil {
			s.broken = err
			s.commitFailed = true
		} else if !s.unmarked {
			s.covered = s.added
		}
		s.last = time.Now()
		s.overdue = false
	}()
	if err := s.owner.probe().Reach(BeforeCommit); err != nil {
		return err
	}
	entries := make(offsets.Set, len(s.marks))
	var changes []offsets.Change
	for id, offset := range s.marks {
		entry, records, err := s.committed.Update(s.Name, id, offset)
		if err != nil {
			return connect.Fatal(err)
		}
		if !maps.Equal(entry.Offset, s.committed[id].Offset) || len(entry.Offset) == 0 {
			entries[id] = entry
			changes = append(changes, records...)
		}
	}
	clear(s.marks)
	if len(changes) == 0 && !s.inTransaction {
		return s.owner.probe().Reach(AfterCommit)
	}
	if err := s.writeOffsets(changes); err != nil {
		return err
	}
	if err := s.owner.probe().Reach(AfterCommit); err != nil {
		return err
	}
	s.mu.Lock()
	for id, entry := range entries {
		s.committed[id] = entry
		if entry.Offset == nil {
			delete(s.committed, id)
		}
	}
	s.mu.Unlock()
	s.owner.metrics.commits.Add(1)
	w.commit()
	s.notifyCommitted()
	return nil
}

func (s *source) writeOffsets(changes []offsets.Change) error {
	if err := s.producer.Flush(s.ctx); err != nil {
		return classify(err)
	}
	if err := s.sendError(); err != nil {
		return err
	}
	if !s.transactional {
		return s.store.write(s.ctx, changes, nil)
	}
	return s.store.write(s.ctx, changes, func() error {
		if err := s.begin(); err != nil {
			return err
		}
		for _, c := range changes {
			s.producer.Send(s.ctx, client.ProducerRecord{Topic: s.store.topic, Key: c.Key, Value: c.Value}, nil)
		}
		if err := s.producer.CommitTransaction(s.ctx); err != nil {
			return fmt.Errorf("committing a transaction: %w", err)
		}
		s.inTransaction = false
		s.unmarked = false
		return nil
	})
}

func (s *source) begin() error {
	if !s.transactional || s.inTransaction {
		return nil
	}
	s.inTransaction = true
	s.begun = time.Now()
	s.last = s.begun
	return s.producer.BeginTransaction()
}

// Committed implements connect.SourceTask.
func (s *source) Committed(partition connect.Position) connect.Position {
	id, err := offsets.AppendPosition(nil, partition)
	if err != nil {
		return nil // Mark refuses such a partition, so it has no offset
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.committed[string(id)].Offset
}

// CommittedPartitions implements connect.SourceTask.
func (s *source) CommittedPartitions() (all []connect.Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range sorting.Keys(s.committed) {
		all = append(all, s.committed[id].Partition)
	}
	return all
}

// ExactlyOnce implements connect.SourceTask.
func (s *source) ExactlyOnce() bool { return s.transactional }
