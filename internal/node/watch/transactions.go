package watch

import (
	"fmt"
	"sync"
	"time"

	"barnabas/internal/broker/coordinator/holdup"
	"barnabas/internal/broker/replica"
	"barnabas/internal/broker/replica/why"
	"barnabas/internal/node/metrics"
	"barnabas/internal/protocol/kafka"
)

// holdupWatch looks from time to time which partitions an open transaction holds up.
type holdupWatch struct {
	mu    sync.Mutex
	watch *holdup.Watch // guarded by mu
	late  int           // partitions with a late transaction at the last look; guarded by mu
}

// ObserveTransactions looks at the partitions led here, and has the log tell of
// transactions that hold them up.
func (w *Watcher) ObserveTransactions(now time.Time) {
	open := w.opts.Replicas.OpenTransactions()
	samples := make([]holdup.Sample, len(open))
	for i, o := range open {
		samples[i] = holdup.Sample{TopicPartition: o.TopicPartition, Start: o.TxnStart, ProducerID: o.ID, ProducerEpoch: o.Epoch}
	}
	if len(samples) > 0 {
		w.attributeTransactions(now, samples)
	}
	w.holdups.mu.Lock()
	told := w.holdups.watch.Observe(now, samples)
	w.holdups.late = w.countLate(now, open)
	w.holdups.mu.Unlock()
	w.tellOf(told)
}

// attributeTransactions fills in what the transaction coordinators of the cluster know.
func (w *Watcher) attributeTransactions(now time.Time, samples []holdup.Sample) {
	w.holdups.mu.Lock()
	search := holdup.Search{Producers: w.holdups.watch.Producers(now, samples)}
	w.holdups.mu.Unlock()
	ctx, cancel := w.reportContext()
	defer cancel()
	search.Found, search.Complete = w.opts.Cluster.Transactions(ctx, search.Producers, w.opts.Transactions.SearchPartition)
	search.Attribute(samples)
}

// tellOf writes a line for each notice.
func (w *Watcher) tellOf(told holdup.Notices) {
	log := w.opts.Log.With("part", "transactions")
	for _, t := range told.List {
		attributes := []any{"topic", t.Topic, "partition", t.Partition, "offset", t.Start,
			"producerId", t.ProducerID, "producerEpoch", t.ProducerEpoch, "since", t.Since.UTC().Format(time.RFC3339)}
		if t.Knowledge == holdup.UnderWay {
			attributes = append(attributes, "transactionalId", t.Transaction.ID, "state", t.Transaction.State, "partitions", t.Partitions)
		}
		if t.Endable() {
			attributes = append(attributes, "command", t.Command(w.opts.Bootstrap()))
		}
		log.Warn(holdupText[t.Knowledge], attributes...)
	}
	if told.Left > 0 {
		log.Warn("more transactions block read_committed consumers", "count", told.Left, "command", holdup.FindHanging(w.opts.Bootstrap(), w.opts.NodeID))
	}
}

var holdupText = map[holdup.Knowledge]string{
	holdup.UnderWay: "an open transaction blocks read_committed consumers",
	holdup.Unknown:  "a hanging transaction blocks read_committed consumers: no coordinator knows it, so it stays open until it is aborted",
}

// ExplainPartitions says whose the transactions are that hold up partitions of a topic, as
// of the last look.
func (w *Watcher) ExplainPartitions(topic string, partitions []replica.PartitionReasons) {
	w.holdups.mu.Lock()
	defer w.holdups.mu.Unlock()
	for i := range partitions {
		p := &partitions[i]
		r, ok := w.holdups.watch.Row(kafka.TopicPartition{Topic: topic, Partition: p.Partition})
		if !ok || r.Start != p.Facts.LastStableOffset {
			continue
		}
		text := fmt.Sprintf("the transaction belongs to producer %d with epoch %d", r.ProducerID, r.ProducerEpoch)
		switch r.Knowledge {
		case holdup.UnderWay:
			text += fmt.Sprintf(", transactional id %q: %s since %s, with a timeout of %v", r.Transaction.ID, r.Transaction.State, r.Since.UTC().Format(time.RFC3339), r.Transaction.Timeout)
		case holdup.Unknown:
			text += ", and it is hanging: no coordinator knows it"
		case holdup.Unsure:
			text += "; not every transaction coordinator has responded, so it may still be in progress"
		}
		if r.Endable() {
			text += ". To end it, run: " + r.Command(w.opts.Bootstrap())
		}
		p.Reasons = append(p.Reasons, why.Reason{Rule: "transaction", Text: text})
	}
}

// lateAfter is how much longer than transaction.max.timeout.ms a transaction may be open
// before it is late (ProducerStateManager.LATE_TRANSACTION_BUFFER_MS).
const lateAfter = 5 * time.Minute

func (w *Watcher) countLate(now time.Time, open []replica.OpenTransaction) int {
	late := 0
	limit := now.Add(-w.opts.MaxTransactionTimeout - lateAfter).UnixMilli()
	for _, o := range open {
		if o.LastTimestamp > 0 && o.LastTimestamp < limit {
			late++
		}
	}
	return late
}

// CollectTransactionMetrics tells how many partitions were held up at the last look, and for how long.
// It does not ask the partitions, because an append to a hung disk holds their locks.
func (w *Watcher) CollectTransactionMetrics(s *metrics.Scrape) {
	w.holdups.mu.Lock()
	ages := w.holdups.watch.Ages()
	late := w.holdups.late
	w.holdups.mu.Unlock()
	SetAges(s, metrics.HeldUpPartitions, ages)
	s.Set(metrics.LateTransactions, float64(late))
}

// ageClasses are those in which transactions are counted: 15 minutes is the default of
// transaction.max.timeout.ms.
var ageClasses = [...]struct {
	label string
	age   time.Duration
}{{"0s", -1}, {"10s", 10 * time.Second}, {"1m", time.Minute}, {"15m", 15 * time.Minute}, {"1h", time.Hour}}

// SetAges counts transactions by class of age.
func SetAges(s *metrics.Scrape, id metrics.ID, ages []time.Duration) {
	for _, class := range ageClasses {
		count := 0
		for _, age := range ages {
			if age > class.age {
				count++
			}
		}
		s.Set(id, float64(count), class.label)
	}
}
