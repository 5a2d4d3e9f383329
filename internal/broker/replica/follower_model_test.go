package replica

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/logdir"
)

var roleSeeds = flag.Int("seeds", 40, "number of histories for TestRoleChangesAndCrashes")

// roleModel takes three replicas of one partition through a random history of leading,
// following, truncating and crashing. Metadata and fetch responses arrive late or not at
// all, and a response reads its slices only when it is delivered.
type roleModel struct {
	*cluster
	rand *rand.Rand
	// durable is flush.messages=1. Otherwise a power cut takes a replica out of the ISR.
	durable bool
	unclean bool // any replica can be elected

	inFlight []*modelRequest
	pending  []modelWrite
	acked    []record.Batch
	written  int
}

type modelRequest struct {
	fetcher *fetcher.Fetcher
	from    kafka.BrokerID
	fetch   *fetched
}

type modelWrite struct {
	*produced
	records record.Batch
}

func TestRoleChangesAndCrashes(t *testing.T) {
	overrides := []string{"log.flush.offset.checkpoint.interval.ms=70", "replica.high.watermark.checkpoint.interval.ms=50", "replica.lag.time.max.ms=1000", "replica.fetch.max.bytes=400"}
	seeds := []uint64{
		142,  // the end of the leader's epoch lies inside a follower's batch
		151,  // a truncation to the end of an idle leader's log
		2181, // a high watermark arrives just after its leader epoch has ended
	}
	for seed := range uint64(*roleSeeds) {
		seeds = append(seeds, 10_000+seed)
	}
	if testing.Short() {
		seeds = seeds[:min(len(seeds), 12)]
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			inCluster(t, 3, overrides, func(c *cluster) {
				m := &roleModel{cluster: c, rand: rand.New(rand.NewPCG(seed, 1)), durable: seed%2 == 0, unclean: seed%4 < 2}
				m.runHistory(300)
			})
		})
	}
}

func (m *roleModel) runHistory(steps int) {
	m.manual = true
	for _, b := range m.members {
		m.start(b.id)
	}
	settings := []string{"segment.ms=30", "index.interval.bytes=100"}
	if m.durable {
		settings = append(settings, "flush.messages=1")
	}
	m.create("a", 1, settings...)
	for range steps {
		m.step(m.members[m.rand.IntN(len(m.members))])
		synctest.Wait()
		m.check()
	}
	m.converge()
}

func (m *roleModel) step(b *member) {
	switch n := m.rand.IntN(100); {
	case n < 4:
		m.elect()
	case n < 10:
		m.decideAlters()
	case n < 18:
		time.Sleep(time.Duration(m.rand.IntN(80)) * time.Millisecond)
	case n < 45:
		m.deliver(10)
	case b.m == nil:
		if n < 60 {
			m.start(b.id)
		}
	case n < 48:
		m.takeDown(b)
	case n < 58:
		m.publish(b.id)
	case n < 75:
		m.write(b)
	default:
		m.request(b)
	}
}

// write produces to a broker that believes it leads.
func (m *roleModel) write(b *member) {
	if m.partition(b.id).role.Load().code != kafka.ErrNone {
		return
	}
	m.written++
	builder := record.NewBuilder(record.BatchOptions{})
	for range 1 + m.rand.IntN(3) {
		builder.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: fmt.Append(nil, m.written)})
	}
	records, err := builder.Build()
	m.must(err)
	m.pending = append(m.pending, modelWrite{produced: m.send(b.id, -1, put{topic: "a", partition: 0, records: records}), records: records})
}

// request lets each of a broker's fetchers send its next request.
func (m *roleModel) request(b *member) {
	for _, f := range b.m.Fetchers() {
		if slices.ContainsFunc(m.inFlight, func(r *modelRequest) bool { return r.fetcher == f }) {
			continue
		}
		request, _ := f.Next(time.Now())
		if request == nil {
			continue
		}
		leader := m.member(f.Leader()).m
		if leader == nil {
			f.Handle(time.Now(), nil, io.EOF)
		} else if q, ok := request.(*kmsg.ListOffsetsRequest); ok {
			f.Handle(time.Now(), listOffsetsAt(leader, q), nil)
		} else {
			sent := &kmsg.FetchRequest{Version: request.GetVersion()}
			m.must(sent.ReadFrom(request.AppendTo(nil)))
			m.inFlight = append(m.inFlight, &modelRequest{fetcher: f, from: b.id, fetch: fetchAt(leader, sent)})
		}
	}
}

// deliver hands a response to its fetcher, which may have lost its partition meanwhile.
// So many of a hundred are lost.
func (m *roleModel) deliver(lost int) {
	if len(m.inFlight) == 0 {
		return
	}
	i := m.rand.IntN(len(m.inFlight))
	r := m.inFlight[i]
	if !isDone(r.fetch.done) {
		return
	}
	m.inFlight = slices.Delete(m.inFlight, i, i+1)
	response, err := withRecords(r.fetch.answer)
	if err != nil || m.rand.IntN(100) < lost {
		r.fetcher.Handle(time.Now(), nil, io.EOF)
		return
	}
	r.fetcher.Handle(time.Now(), response, nil)
}

func (m *roleModel) elect() {
	now := m.registration()
	id := m.members[m.rand.IntN(len(m.members))].id
	switch {
	case m.member(id).m == nil:
	case slices.Contains(now.ISR, id):
		m.change(id, now.ISR...)
	case m.unclean:
		m.change(id, id)
		m.forgetAcknowledgements()
	}
}

// forgetAcknowledgements follows an event after which Kafka promises nothing for the
// records so far. The brokers learn of it, so that no former leader acknowledges more.
func (m *roleModel) forgetAcknowledgements() {
	m.publish()
	m.acked = nil
	m.pending = nil
}

// takeDown stops a broker in one of four ways. A replica that keeps its acknowledged
// records stays in the ISR, which is stricter than what a controller does.
func (m *roleModel) takeDown(b *member) {
	left := b.disk
	lossy := false
	switch m.rand.IntN(4) {
	case 0:
		m.stop(b.id)
	case 1:
		m.kill(b.id)
	case 2:
		left = left.Crash()
		lossy = !m.durable
	case 3:
		left = left.CrashTorn(m.rand.Uint64())
		lossy = !m.durable
	}
	if b.m != nil {
		m.crash(b.id, left)
	}
	now := m.registration()
	isr := now.ISR
	leader := keepLeader
	if now.Leader == b.id {
		leader = kafka.NoBroker
	}
	switch rest := slices.DeleteFunc(slices.Clone(isr), func(id kafka.BrokerID) bool { return id == b.id }); {
	case lossy && len(rest) == 0:
		m.acked = nil
		m.pending = nil
	case lossy:
		isr = rest
	}
	m.change(leader, isr...)
}

func (m *roleModel) collectAcknowledgements() {
	m.pending = slices.DeleteFunc(m.pending, func(w modelWrite) bool {
		if !isDone(w.done) {
			return false
		}
		if w.code(0) == kafka.ErrNone {
			m.acked = append(m.acked, w.records)
		}
		return true
	})
}

// check looks at every replica after every step.
func (m *roleModel) check() {
	m.collectAcknowledgements()
	for _, b := range m.members {
		if b.m == nil {
			continue
		}
		p := m.partition(b.id)
		snap := m.snapshot(b.id)
		batches := m.batches(b.id)
		next := kafka.Offset(0)
		for _, x := range batches {
			if x.BaseOffset() != next {
				m.t.Fatalf("broker %d lacks the offsets [%d, %d)", b.id, next, x.BaseOffset())
			}
			if epoch := snap.EpochOf(next); epoch != x.LeaderEpoch() {
				m.t.Fatalf("broker %d takes offset %d of epoch %d for one of epoch %d", b.id, next, x.LeaderEpoch(), epoch)
			}
			next = x.NextOffset()
		}
		if next != snap.LogEnd() {
			m.t.Fatalf("broker %d lacks the offsets [%d, %d)", b.id, next, snap.LogEnd())
		}
		p.mu.Lock()
		synced := p.role.Load().log.RecoveryPoint()
		p.mu.Unlock()
		points, err := logdir.ReadCheckpoint(b.disk, "/data", logdir.RecoveryPoints)
		m.must(err)
		if point := points[p.id.TopicPartition()]; p.flushedOffset() > synced || point > synced {
			m.t.Fatalf("broker %d has synced %d of %d offsets, counts %d and has checkpointed %d", b.id, synced, snap.LogEnd(), p.flushedOffset(), point)
		}
		if slices.Contains(m.registration().ISR, b.id) {
			m.checkAcknowledged(b.id, batches)
		}
	}
}

func (m *roleModel) checkAcknowledged(id kafka.BrokerID, batches []record.Batch) {
	for _, want := range m.acked {
		i, found := slices.BinarySearchFunc(batches, want.BaseOffset(), func(b record.Batch, o kafka.Offset) int { return int(b.BaseOffset() - o) })
		if !found || !bytes.Equal(batches[i], want) {
			m.t.Fatalf("broker %d is in the ISR without the acknowledged offset %d", id, want.BaseOffset())
		}
	}
}

// converge ends all faults. The replicas must become equal and all be in the ISR.
func (m *roleModel) converge() {
	for _, b := range m.members {
		if b.m == nil {
			m.start(b.id)
		}
	}
	leader := m.registration().ISR[0]
	m.change(leader, m.registration().ISR...)
	for round := 0; ; round++ {
		m.publish()
		equal := len(m.registration().ISR) == len(m.members)
		for _, b := range m.members {
			equal = equal && m.snapshot(b.id).HighWatermark() == m.snapshot(leader).LogEnd() &&
				slices.EqualFunc(m.batches(b.id), m.batches(leader), func(a, b record.Batch) bool { return bytes.Equal(a, b) })
			m.request(b)
		}
		if equal {
			m.check()
			return
		}
		if round == 500 {
			m.t.Fatalf("the replicas have not converged: leader %d, ISR %v\n%s\n%s\n%s", leader, m.registration().ISR, m.show(1), m.show(2), m.show(3))
		}
		time.Sleep(20 * time.Millisecond)
		synctest.Wait()
		m.deliver(0)
		m.deliver(0)
		m.decideAlters()
	}
}
