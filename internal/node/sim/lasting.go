package sim

import (
	"fmt"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// injectLastingFault brings the scenario's lasting fault upon a healthy cluster. It returns after
// the remedy.
func (w *world) injectLastingFault() {
	w.await("the nodes do not recover", w.missingNode)
	w.awaitWithOperator("the ISRs do not recover", w.missingISR)
	for _, h := range w.records.partitions {
		h.beforeFault = h.committed.end()
	}
	switch w.Lasting.Fault {
	case FullDisk:
		w.fillDisks()
	case Absence:
		w.keepAway()
	case ClockJump:
		w.jumpClock()
	case RemovedFiles:
		w.removeSegments()
	case HungDisk:
		w.hangDisk()
	}
	w.note("lasting fault ends", w.Lasting.Fault)
}

// missingISR names a partition that has a replica outside its ISR.
func (w *world) missingISR() string {
	for number, h := range w.records.partitions {
		if p := w.metadata.partition(number); len(p.ISR) != len(p.Replicas) {
			return fmt.Sprintf("%s has the ISR %v of %v", h.name, p.ISR, p.Replicas)
		}
	}
	return ""
}

// anyBroker draws a broker, and prefers the leader of the first partition.
func (w *world) anyBroker() *node {
	if id := w.metadata.partition(0).Leader; id != kafka.NoBroker && w.random.IntN(2) == 0 {
		return w.nodes[id-1]
	}
	return pick(w.random, w.nodes[:w.Brokers]...)
}

// keepAway stops a broker for many retention periods. The others work, and have short faults in the
// middle of that time.
func (w *world) keepAway() {
	n := w.anyBroker()
	if w.random.IntN(2) == 0 {
		w.stopCleanly(n)
	} else {
		n.unclean = true
		n.process.onDeath = func() { w.note("kill", n.id) }
		n.process.exit()
	}
	w.note("long absence", n.id)
	w.runFor(w.Lasting.Duration / 2)
	w.injectFaults()
	w.runFor(w.Lasting.Duration / 2)
	w.note("start", n.id)
	n.start()
	if w.random.IntN(2) == 0 {
		w.injectFaults() // while it catches up
	}
	// What was held back for the absent broker is cleaned up now.
	w.runFor(3 * shortRetention)
}

// jumpClock steps the wall clock of a broker, and corrects it without a restart. Meanwhile the
// other brokers restart, so that it gets to lead.
func (w *world) jumpClock() {
	n := w.anyBroker()
	w.note("clock jump", n.id, w.Lasting.ClockStep)
	n.clockStep = w.Lasting.ClockStep
	for _, other := range w.nodes[:w.Brokers] {
		w.runFor(w.Lasting.Duration / time.Duration(w.Brokers))
		if other != n {
			w.restartNode(other)
		}
	}
	n.clockStep = 0
	w.runFor(shortRetention)
}

// trueTime undoes the step in a recent reading of any node's wall clock.
func (w *world) trueTime(reading time.Time) time.Time {
	if step := w.Lasting.ClockStep; reading.Sub(w.now()).Abs() > step.Abs()/2 {
		return reading.Add(-step)
	}
	return reading
}

// hangDisk stops all work of a broker that needs its log directory, while its heartbeats go on. Then
// the disk returns and the work is done late, or the operator ends the process.
func (w *world) hangDisk() {
	n := w.anyBroker()
	b := n.process.broker
	w.note("hung disk", n.id)
	b.hung = true
	w.runFor(w.Lasting.Duration)
	if w.random.IntN(2) == 0 {
		w.crashNode(n)
	}
	w.after(0, b.p, b.resumeDisk)
}

func (b *broker) resumeDisk() {
	w := b.p.w
	b.hung = false
	for _, do := range b.blocked {
		w.after(w.delay(10*time.Millisecond), b.p, do)
	}
	b.blocked = nil
}

// withDisk runs work that needs the log directory, at once unless the disk hangs.
func (b *broker) withDisk(do func()) {
	if b.hung {
		b.blocked = append(b.blocked, do)
		return
	}
	b.loseFreeSpace()
	do()
}

// askLeader runs the cluster until the leader of a partition has responded to a client's request.
// It returns nil if there is no leader or no response.
func (w *world) askLeader(number int, req kmsg.Request) (resp kmsg.Response) {
	id := w.metadata.partition(number).Leader
	if id == kafka.NoBroker {
		return nil
	}
	c := &call{w: w, to: listener{node: w.nodes[id-1], port: brokerPort}, timeout: 2 * time.Second, done: func(r kmsg.Response, _ error) { resp = r }}
	c.send(req)
	for c.done != nil {
		w.runFor(5 * time.Millisecond)
	}
	return resp
}

// readCommitted has a consumer read from the leaders all that is committed now. Nothing may have
// been deleted or compacted.
func (w *world) readCommitted() {
	for number, h := range w.records.partitions {
		unread := h.committed[:h.committed.search(w.readableEnd(number))]
		for end := w.elapsed + convergenceTimeout; len(unread) > 0; {
			read, outcome := w.fetchFromLeader(number, unread[0].base)
			read = read[:min(len(read), len(unread))]
			if !slices.Equal(read, unread[:len(read)]) {
				w.fail(Readable, "%s: a consumer gets %v for offset %d", h.name, read, unread[0].base)
			}
			unread = unread[len(read):]
			if len(read) > 0 {
				continue
			}
			if w.elapsed >= end {
				w.fail(Readable, "%s: offset %d cannot be read within %s: %s", h.name, unread[0].base, convergenceTimeout, outcome)
			}
			w.runFor(200 * time.Millisecond)
		}
	}
}

// readableEnd is the end of the committed batches, unless the ISR is below min.insync.replicas. The high
// watermark then stands still (KIP-966), so a new leader keeps the one that it had as a follower or in
// its checkpoint. That must cover at least the time before the fault.
func (w *world) readableEnd(number int) kafka.Offset {
	h := w.records.partitions[number]
	p := w.metadata.partition(number)
	end := w.leaderMirror(number).highWatermark
	if len(p.ISR) >= w.MinISR || p.Leader == kafka.NoBroker || end >= h.committed.end() {
		return h.committed.end()
	}
	w.note("high watermark lags below the minimum ISR", h.name, end, h.committed.end())
	return max(end, h.beforeFault)
}

// fetchFromLeader returns the batches of one fetch, and describes its outcome.
func (w *world) fetchFromLeader(number int, from kafka.Offset) (read entries, outcome string) {
	resp := w.askLeader(number, consumerFetch(int32(number), from, 1<<20))
	if resp == nil {
		return nil, "no leader responds"
	}
	raw := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
	for {
		b, rest, err := record.Next(raw)
		if err != nil {
			return read, describe(resp) // a response may end in a partial batch
		}
		read = append(read, entryOf(b))
		raw = rest
	}
}

// checkDeleted checks the last batch below a log start. By the true time it must be older than
// retention.ms, unless the operator has deleted it.
func (c *recordChecker) checkDeleted(h *history, id kafka.BrokerID, start kafka.Offset) {
	if start <= h.deletable {
		return
	}
	e := h.committed[h.committed.search(start-1)]
	age := c.w.now().Sub(time.UnixMilli(e.timestamp))
	if c.retention == 0 || age < c.retention {
		c.w.fail(LogStartIsRight, "%s: broker %d has deleted %v at the age of %s", h.name, id, e, age)
	}
}
