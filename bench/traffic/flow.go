package traffic

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/bench/load"
)

const (
	// RecordBytes is the size of each value.
	RecordBytes = 1024
	// bufferBytes is the default of buffer.memory in Apache Kafka's producer.
	bufferBytes = 32 << 20
	// serverTimeout bounds every wait for the server.
	serverTimeout = 2 * time.Minute
	// lead is the beginning of each offer, which is left out of its latencies.
	lead = 500 * time.Millisecond
)

// Flow is a producer and its groups on one topic. It is for one goroutine at a time.
type Flow struct {
	producer *kgo.Client
	readers  []*reader
	// epoch is the zero of the times in records.
	epoch time.Time
	// records holds those that have been acknowledged, for reuse.
	records sync.Pool

	mu    sync.Mutex
	acked tally // guarded by mu
}

// Latency is the result of an offer. Both lists count from the time at which a record was due.
type Latency struct {
	Records int
	// Publish ends with the acknowledgement, and EndToEnd with the arrival in a group.
	Publish, EndToEnd load.Latencies
}

// tally is what one party has seen of an offer.
type tally struct {
	count int
	// sum adds up the due times, so that a lost record and a repeated one do not cancel out.
	sum       time.Duration
	latencies load.Latencies
	err       error
}

// header is the beginning of each value.
type header struct {
	due      time.Duration
	measured bool
}

func (h header) put(value []byte) {
	binary.BigEndian.PutUint64(value, uint64(h.due))
	value[8] = 0
	if h.measured {
		value[8] = 1
	}
}

func (t *tally) add(value []byte, now time.Duration) {
	h := header{due: time.Duration(binary.BigEndian.Uint64(value)), measured: value[8] == 1}
	t.count++
	t.sum += h.due
	if h.measured {
		t.latencies = append(t.latencies, now-h.due)
	}
}

// Start connects, and returns once every group has received a record. The groups begin at the
// offset end, at which every partition must end. The producer has the settings of the OpenMessaging benchmark: idempotence,
// acks=all, a linger of 1 ms and batches of 128 KiB. The consumers commit every 5 s.
func Start(brokers []string, topic string, end int64, groups int) (*Flow, error) {
	producer, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.DefaultProduceTopic(topic),
		kgo.ProducerLinger(time.Millisecond), kgo.ProducerBatchMaxBytes(128<<10), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(bufferBytes/RecordBytes), kgo.RecordDeliveryTimeout(serverTimeout), kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}
	f := &Flow{producer: producer, epoch: time.Now()}
	for group := range groups {
		r, err := startReader(brokers, topic, fmt.Sprint(topic, "-", group), end, f.epoch)
		if err != nil {
			f.Close()
			return nil, err
		}
		f.readers = append(f.readers, r)
	}
	if _, err := f.OfferFor(1000, lead); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close ends all clients.
func (f *Flow) Close() {
	f.producer.Close()
	for _, r := range f.readers {
		r.close()
	}
}

// OfferFor is Offer for a fixed time.
func (f *Flow) OfferFor(rate int, span time.Duration) (Latency, error) {
	return f.Offer(rate, func() error {
		time.Sleep(span)
		return nil
	})
}

// Offer sends so many records a second while during runs, and for half a second before it. It
// returns when each record is acknowledged and has arrived once in every group.
func (f *Flow) Offer(rate int, during func() error) (Latency, error) {
	start := time.Since(f.epoch)
	var end atomic.Int64
	end.Store(math.MaxInt64) // until during returns
	ended := make(chan error, 1)
	go func() {
		time.Sleep(lead)
		err := during()
		end.Store(int64(time.Since(f.epoch)))
		ended <- err
	}()
	sent := 0
	now := start
	for due := start; due <= time.Duration(end.Load()); due = start + time.Duration(sent)*time.Second/time.Duration(rate) {
		if due > now {
			time.Sleep(due - time.Since(f.epoch))
			now = time.Since(f.epoch)
		}
		f.send(header{due: due, measured: due >= start+lead})
		sent++
	}
	latency, err := f.collect(sent)
	return latency, errors.Join(<-ended, err)
}

// pooled is a record with its callback, so that sending allocates neither.
type pooled struct {
	kgo.Record
	done func(*kgo.Record, error)
}

func (f *Flow) send(h header) {
	p, _ := f.records.Get().(*pooled)
	if p == nil {
		p = &pooled{Value: make([]byte, RecordBytes)}
		p.done = func(_ *kgo.Record, err error) { f.acknowledged(p, err) }
	}
	p.Record = kgo.Record{Value: p.Value}
	h.put(p.Value)
	f.producer.Produce(context.Background(), &p.Record, p.done)
}

func (f *Flow) acknowledged(p *pooled, err error) {
	f.mu.Lock()
	f.acked.add(p.Value, time.Since(f.epoch))
	if err != nil {
		f.acked.err = err
	}
	f.mu.Unlock()
	f.records.Put(p)
}

// collect waits for the records of an offer, and starts the tallies of the next.
func (f *Flow) collect(sent int) (Latency, error) {
	if err := f.producer.Flush(context.Background()); err != nil {
		return Latency{}, err
	}
	f.mu.Lock()
	acked := f.acked
	f.acked = tally{}
	f.mu.Unlock()
	if acked.err != nil {
		return Latency{}, fmt.Errorf("produce: %w", acked.err)
	}
	latency := Latency{Records: sent, Publish: acked.latencies}
	for _, r := range f.readers {
		got := r.await(sent)
		if got.err != nil || got.count != sent || got.sum != acked.sum {
			return Latency{}, errors.Join(fmt.Errorf("a group has received %d records, which are not the %d that were sent", got.count, sent), got.err)
		}
		latency.EndToEnd = append(latency.EndToEnd, got.latencies...)
	}
	return latency, nil
}
