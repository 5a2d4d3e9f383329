package sim

import (
	"context"
	"errors"
	"time"

	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

// metadataPartitions is the number of partitions of __remote_log_metadata.
const metadataPartitions = 2

var (
	errStore = errors.New("the store has failed")
	errTopic = errors.New("the metadata topic has failed")
)

// remoteStorage is what the brokers of a tiered run share. The store and the metadata topic are
// slow and fail, but lose nothing.
type remoteStorage struct {
	w      *world
	store  *memstore.Store
	bucket *bucket.Bucket
	// records are the committed values of the metadata topic.
	records [metadataPartitions][][]byte
	// inFlight counts the appends that are still to be committed.
	inFlight int
	// storeDown and topicDown have the end of the current outage, for each broker.
	storeDown, topicDown map[kafka.BrokerID]time.Duration
	checker              *tieredChecker
}

func newRemoteStorage(w *world) *remoteStorage {
	r := &remoteStorage{w: w, store: memstore.New(), storeDown: map[kafka.BrokerID]time.Duration{}, topicDown: map[kafka.BrokerID]time.Duration{}}
	r.bucket = bucket.New(r.store, bucket.Layout{Prefix: "sim/"})
	r.checker = newTieredChecker(r)
	r.store.Inject(r.storeRequest)
	return r
}

// storeRequest delays a request of the running coroutine and chooses its fault.
func (r *remoteStorage) storeRequest(ctx context.Context, q memstore.Request) (fault memstore.Fault) {
	w := r.w
	if err := ctx.Err(); err != nil {
		return memstore.Fault{Err: err}
	}
	p := r.betweenSteps()
	w.sleep(w.delay(20 * time.Millisecond))
	switch {
	case p.dead || r.storeDown[p.id] > w.elapsed || w.chance(w.Tiering.Failures):
		w.counts["store request failed"]++
		fault = memstore.Fault{Err: errStore, Applied: !p.dead && w.random.IntN(3) == 0}
	case q.Op == memstore.Get && q.Range.Length > 1 && w.chance(w.Tiering.Failures):
		w.counts["store response cut"]++
		fault.Cut = 1 + w.random.Int64N(q.Range.Length-1)
	}
	w.tracef("%d>store %s %s %+v", p.id, q.Op, q.Key, fault)
	if fault.Err == nil || fault.Applied {
		r.checker.storeRequest(p, q)
	}
	return fault
}

// betweenSteps may crash or freeze the process of the running coroutine, which it returns, before
// the coroutine's next step. Other faults seldom hit the short time of an upload or a deletion.
func (r *remoteStorage) betweenSteps() *process {
	w := r.w
	if w.running == nil {
		panic(unwind{})
	}
	p := w.running.p
	if w.chance(w.Tiering.Crashes) {
		w.counts["crash between two steps"]++
		w.after(0, nil, func() { w.crashNode(p.node) })
	} else if w.chance(w.Tiering.Crashes) {
		w.after(0, nil, func() { w.freezeNode(p.node) })
	}
	return p
}

// append commits values after a delay, whatever becomes of their sender.
func (r *remoteStorage) append(partition int32, values [][]byte, delay time.Duration, committed func(end kafka.Offset)) {
	r.inFlight++
	r.w.after(delay, nil, func() {
		r.inFlight--
		for _, value := range values {
			r.records[partition] = append(r.records[partition], value)
			r.checker.recorded(value)
		}
		committed(kafka.Offset(len(r.records[partition])))
		for _, n := range r.w.nodes[:r.w.Brokers] {
			if n.process != nil && n.process.broker != nil {
				n.process.broker.tiering.topic.fetchSoon()
			}
		}
	})
}

// failStore and failTopic begin an outage for one broker or for all.
func (r *remoteStorage) failStore() { r.beginOutage("store outage", r.storeDown) }
func (r *remoteStorage) failTopic() { r.beginOutage("metadata topic outage", r.topicDown) }

func (r *remoteStorage) beginOutage(what string, down map[kafka.BrokerID]time.Duration) {
	w := r.w
	end := w.elapsed + w.outage()
	for _, n := range pick(w.random, w.nodes, []*node{w.victim()}) {
		down[n.id] = max(down[n.id], end)
		w.note(what, n.id, end)
	}
}
