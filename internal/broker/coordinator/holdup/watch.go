package holdup

import (
	"cmp"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/broker/coordinator/txn"
	"barnabas/internal/protocol/kafka"
)

// Patience is how long a partition may be held up before anybody is told.
const Patience = 2 * time.Minute

// Knowledge is what coordinators know of a transaction that is open in a partition.
type Knowledge int8

const (
	// Unsure: the coordinator that might know it does not answer.
	Unsure Knowledge = iota
	// UnderWay: a coordinator has it, with this partition.
	UnderWay
	// Unknown: none has it, so it hangs.
	Unknown
)

// Sample is a partition in which a transaction is open.
type Sample struct {
	kafka.TopicPartition
	Start         kafka.Offset // the first of the oldest open transaction
	ProducerID    kafka.ProducerID
	ProducerEpoch kafka.ProducerEpoch

	Knowledge Knowledge
	// Transaction is set if it is under way.
	Transaction Transaction
}

// Transaction is what its coordinator says of it.
type Transaction struct {
	ID      string
	State   txn.State
	Since   time.Time
	Timeout time.Duration
}

// Row is a partition that is held up, and since when.
type Row struct {
	Sample
	// Since is when its transaction began, or was seen first if no coordinator knows it.
	Since time.Time

	unknown time.Time // since when no coordinator has known it; zero: one has
	told    bool
}

// due says whether the transaction is to be told of.
func (r *Row) due(now time.Time) bool {
	switch r.Knowledge {
	case UnderWay:
		return now.Sub(r.Since) >= max(Patience, r.Transaction.Timeout/2)
	case Unknown:
		return now.Sub(r.unknown) >= Patience
	}
	return false
}

// Watch keeps what it was shown last.
type Watch struct {
	rows map[kafka.TopicPartition]Row
	now  time.Time
}

// New returns a Watch that has seen nothing.
func New() *Watch { return &Watch{rows: map[kafka.TopicPartition]Row{}} }

// Observe takes a sample of each partition that is held up, and returns what is to be
// told. What is not among them is forgotten.
func (w *Watch) Observe(now time.Time, samples []Sample) Notices {
	rows := make(map[kafka.TopicPartition]Row, len(samples))
	for _, s := range samples {
		rows[s.TopicPartition] = w.next(now, s)
	}
	w.rows, w.now = rows, now
	return w.tell()
}

func (w *Watch) next(now time.Time, s Sample) Row {
	r := Row{Sample: s, Since: now}
	old, known := w.rows[s.TopicPartition]
	if known && old.Start == s.Start {
		r.Since, r.unknown, r.told = old.Since, old.unknown, old.told
	}
	switch {
	case s.Knowledge == UnderWay:
		r.Since, r.unknown = s.Transaction.Since, time.Time{}
	case s.Knowledge == Unknown && r.unknown.IsZero():
		r.unknown = now
	}
	return r
}

// Row is what is known of a partition; ok is false if nothing holds it up.
func (w *Watch) Row(p kafka.TopicPartition) (r Row, ok bool) {
	r, ok = w.rows[p]
	return r, ok
}

// Ages says for how long each partition was held up at the last sample, the longest
// first.
func (w *Watch) Ages() []time.Duration {
	ages := make([]time.Duration, 0, len(w.rows))
	for _, r := range w.rows {
		ages = append(ages, w.now.Sub(r.Since))
	}
	sorting.SortFunc(ages, func(a, b time.Duration) int { return cmp.Compare(b, a) })
	return ages
}
