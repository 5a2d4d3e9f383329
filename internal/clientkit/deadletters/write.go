package deadletters

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
)

const (
	// maxAttempts bounds how often one lane yields to other users.
	maxAttempts = 20
	// metadataPause is the time between looks for a ledger that was just created.
	metadataPause = 50 * time.Millisecond
	closeTimeout  = 5 * time.Second
)

var errOvertaken = errors.New("another user is returning letters of this topic")

// writer writes the lanes of one plan.
type writer struct {
	plan *Plan
	// starts has the first offset of each partition of the dead-letter topic that could be listed.
	starts map[int32]int64
	// producer is nil until it is needed, and after a failure.
	producer *client.Producer
}

// Return writes the ready letters, in one transaction for each partition, and sets their states. It leaves out those
// that have been returned or superseded in the meantime. If it fails, nothing was written.
func (p *Plan) Return(ctx context.Context) error {
	if p.Count(Ready) == 0 {
		return nil
	}
	w := &writer{plan: p, starts: p.mailbox.firstOffsets(ctx)}
	defer w.closeProducer(ctx)
	if err := w.prepare(ctx); err != nil {
		return p.mailbox.ledger.explain(err)
	}
	for _, at := range adminops.SortedPartitions(p.lanes) {
		l := p.lanes[at]
		if err := w.writeLane(ctx, l); err != nil {
			for _, s := range l.ready() {
				s.leaveOut(Failed, err.Error())
			}
			w.closeProducer(ctx)
		}
	}
	return nil
}

func (l *lane) ready() []*Step {
	return slices.DeleteFunc(slices.Clone(l.steps), func(s *Step) bool { return s.State != Ready })
}

// firstOffsets leaves out the partitions that fail, which only delays the removal of their old pages.
func (m *Mailbox) firstOffsets(ctx context.Context) map[int32]int64 {
	leaders := adminops.LeadersOf(m.topic)
	listed, _ := m.clients.Admin.ListOffsets(ctx, client.EarliestOffset, adminops.WithLeader(adminops.SortedPartitions(leaders), leaders)...)
	starts := map[int32]int64{}
	for p, offset := range listed {
		starts[p.Partition] = offset
	}
	return starts
}

// prepare makes sure that the user has a transactional id, and that the ledger can be read.
func (w *writer) prepare(ctx context.Context) error {
	m := w.plan.mailbox
	if err := w.openProducer(ctx); err != nil {
		return err
	}
	if err := m.createLedger(ctx); err != nil {
		return err
	}
	deadline := time.Now().Add(m.clients.Timeout)
	for {
		err := m.readLedger(ctx)
		if !errors.Is(err, client.ErrUnknownTopic) || time.Now().After(deadline) {
			return err
		}
		select {
		case <-time.After(metadataPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// openProducer takes a new transactional id. A shared one would abort another user's transaction, whose letters a
// consumer with read_uncommitted would then get twice.
func (w *writer) openProducer(ctx context.Context) (err error) {
	if w.producer != nil {
		return nil
	}
	m := w.plan.mailbox
	w.producer, err = m.clients.NewProducer(client.Properties{"transactional.id": m.ledger.topic + "-" + rand.Text(), "transaction.timeout.ms": "60000",
		"enable.idempotence": "true", "acks": "all", "linger.ms": "0", "max.request.size": "134217728", "buffer.memory": "134217728"})
	if err != nil {
		return err
	}
	return w.producer.InitTransactions(ctx)
}

func (w *writer) closeProducer(ctx context.Context) {
	if w.producer == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	_ = w.producer.CloseContext(ctx) // each letter has its outcome
	w.producer = nil
}

// writeLane gives the ready letters their outcome. After an error, those that are still ready were not returned.
func (w *writer) writeLane(ctx context.Context, l *lane) error {
	m := w.plan.mailbox
	for range maxAttempts {
		if len(l.ready()) == 0 {
			return nil
		}
		if err := errors.Join(w.openProducer(ctx), m.checkSame(ctx, m.topic), m.checkSame(ctx, l.target.MetadataResponseTopic)); err != nil {
			return err
		}
		// The ledger is first, so that the history has all letters that the ledger has.
		if err := m.readLedger(ctx); err != nil {
			return m.ledger.explain(err)
		}
		l.target.follow(ctx, m)
		w.plan.decide(l)
		if err := w.commit(ctx, l.ready()); !errors.Is(err, errOvertaken) {
			return err
		}
	}
	return errOvertaken
}

func (w *writer) commit(ctx context.Context, steps []*Step) error {
	if len(steps) == 0 {
		return nil
	}
	var offsets []int64
	err := w.producer.InTransaction(ctx, func() (err error) {
		if err := w.claim(ctx, steps); err != nil {
			return err
		}
		records := make([]client.ProducerRecord, len(steps))
		for i, s := range steps {
			records[i] = s.record
		}
		offsets, err = w.send(ctx, records)
		return err
	})
	for i, offset := range offsets { // there are none unless the commit was tried
		if err != nil {
			steps[i].leaveOut(Unknown, fmt.Sprintf("its transaction was not acknowledged: %v. It is safe to try again", err))
			continue
		}
		steps[i].State = Returned
		steps[i].ToOffset = offset
	}
	return err
}

// claim enters letters in the ledger. It fails if anything was written there since the ledger was read.
func (w *writer) claim(ctx context.Context, steps []*Step) error {
	l := w.plan.mailbox.ledger
	records, err := l.changes(steps, w.starts)
	if err != nil {
		return err
	}
	offsets, err := w.send(ctx, records)
	if err != nil {
		return l.explain(err)
	}
	if offsets[0] != l.end {
		return errOvertaken
	}
	return nil
}

// send returns the offsets of records, or else no offsets and the first error.
func (w *writer) send(ctx context.Context, records []client.ProducerRecord) ([]int64, error) {
	type result struct {
		index  int
		offset int64
		err    error
	}
	results := make(chan result, len(records))
	for i, record := range records {
		w.producer.Send(ctx, record, func(at client.RecordMetadata, err error) { results <- result{index: i, offset: at.Offset, err: err} })
	}
	offsets := make([]int64, len(records))
	for range records {
		select {
		case r := <-results:
			if r.err != nil {
				return nil, r.err
			}
			offsets[r.index] = r.offset
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return offsets, nil
}
