package elasticsearch

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/retry"
)

// The lanes write ahead of the worker, so only the records whose refusal may be the index's fault go through
// connect.SinkTask.Deliver, with the later ones for their documents. Deliver gets a stand-in for each, and the
// action stays here. The worker does not see the writes of the lanes, but may need a later write to find a record bad.
// So a stand-in without an action, whose write always succeeds, reports that the lanes have written a later record.

// refusalRetries is how often such a record is sent again, after waits of 1, 2 and 4 seconds.
const refusalRetries = 3

func refusalBackoff(n int) time.Duration { return retry.Delay(n, time.Second, 16*time.Second) }

// laterWriteOffset is the offset of a stand-in that has no action and only reports a later write.
const laterWriteOffset = -1

type recordID struct {
	client.TopicPartition
	offset int64
}

func idOf(r *client.Record) recordID {
	return recordID{Topic: r.Topic, Partition: r.Partition, offset: r.Offset}
}

// doubts belongs to the task's goroutine.
type doubts struct {
	target connect.Target
	sender bulk
	// fresh holds refusals until the lanes are empty, and so have no other action for their documents.
	fresh []refusal
	// standIns wait for Deliver.
	standIns []connect.Record
	// open holds the actions of the stand-ins that are neither written nor bad. A cause is a refusal that
	// Deliver has not seen yet. The worker's limit on pending records bounds it.
	open map[recordID]refusal
	// documents counts them by document.
	documents map[uint32]int
	// lastRefused holds the sequence number of a target's last refusal, until a later action is accepted.
	lastRefused map[*target]int64
}

func (s *sink) startDoubts() {
	s.doubts = doubts{sender: bulk{cluster: s.cluster}, open: map[recordID]refusal{}, documents: map[uint32]int{}, lastRefused: map[*target]int64{}}
	s.doubts.target = connect.Target{Write: s.writeStandIn, Key: s.documentOf, Report: func(_ context.Context, r *connect.Record, _ error) error {
		s.doubts.settle(r)
		return nil
	}}
}

// isInDoubt reports whether the worker decides about a refusal. WARN and IGNORE skip any at once, as in Confluent's sink.
func (c *connector) isInDoubt(r refusal) bool { return c.onMalformed == "FAIL" && !r.cause.certain() }

// add keeps an action without the memory of its batch.
func (d *doubts) add(r refusal) {
	d.standIns = append(d.standIns, connect.Record{Topic: r.target.topic, Origin: r.origin})
	id := idOf(r.origin)
	r.lines = bytes.Clone(r.lines)
	r.origin = nil
	d.open[id] = r
	d.documents[r.document]++
}

func (d *doubts) settle(r *connect.Record) {
	id := idOf(r.Origin)
	done, found := d.open[id]
	if !found {
		return
	}
	delete(d.open, id)
	d.documents[done.document]--
	if d.documents[done.document] == 0 {
		delete(d.documents, done.document)
	}
}

func (s *sink) documentOf(r *connect.Record) string {
	a, found := s.doubts.open[idOf(r.Origin)]
	if !found || s.generateIDs {
		return ""
	}
	return strconv.FormatUint(uint64(a.document), 10)
}

// sortFresh makes stand-ins of the fresh refusals. The lanes must be empty. A record that a later one for its
// document has overtaken cannot be sent again (invariant 1), and that write shows that the index works.
func (s *sink) sortFresh(ctx context.Context) error {
	d := &s.doubts
	slices.SortStableFunc(d.fresh, func(a, b refusal) int { return cmp.Compare(a.sequence, b.sequence) })
	for len(d.fresh) > 0 {
		r := d.fresh[0]
		if !s.generateIDs && s.queues.isOvertaken(&r.action) {
			if err := s.rejectRefused(ctx, r); err != nil {
				return err
			}
		} else {
			if r.previous != d.lastRefused[r.target] {
				s.addLaterWriteStandIn(r.target)
			}
			d.add(r)
			d.lastRefused[r.target] = r.sequence
		}
		d.fresh = d.fresh[1:]
	}
	d.fresh = nil
	s.queues.forgetRefused()
	return nil
}

// addLaterWriteStandIn adds a stand-in without an action if the cluster has accepted an action after the last refusal
// for the target.
func (s *sink) addLaterWriteStandIn(t *target) {
	d := &s.doubts
	if last, found := d.lastRefused[t]; found && s.queues.lastAccepted(t) > last {
		delete(d.lastRefused, t)
		d.standIns = append(d.standIns, connect.Record{Topic: t.topic, Origin: &client.Record{Offset: laterWriteOffset}})
	}
}

// deliverDoubts passes the stand-ins to the worker. If there are fresh refusals, the lanes must be empty.
func (s *sink) deliverDoubts(ctx context.Context) error {
	d := &s.doubts
	if len(d.fresh) > 0 {
		if err := s.sortFresh(ctx); err != nil {
			return err
		}
	}
	if len(d.open) == 0 {
		clear(d.lastRefused)
	}
	for t := range d.lastRefused {
		s.addLaterWriteStandIn(t)
	}
	for len(d.standIns) > 0 {
		if err := s.task.Deliver(ctx, &d.target, d.standIns[:1]); err != nil {
			return err
		}
		d.standIns = d.standIns[1:]
	}
	d.standIns = nil
	return nil
}

// writeStandIn implements connect.Target.Write for one stand-in.
func (s *sink) writeStandIn(ctx context.Context, one []connect.Record) error {
	d := &s.doubts
	record := &one[0]
	if record.Origin.Offset == laterWriteOffset {
		return nil
	}
	id := idOf(record.Origin)
	held, found := d.open[id]
	if !found { // It was reported, and then failed the task or missed the dead letter queue.
		return errors.New("a refused record must be read again")
	}
	if held.cause != nil {
		d.open[id] = refusal{action: held.action}
		return held.forWorker()
	}
	held.origin = record.Origin
	o := d.sender.send(ctx, []action{held.action})
	switch {
	case o.err != nil:
		return o.err
	case len(o.refused) > 0:
		d.lastRefused[held.target] = max(d.lastRefused[held.target], held.sequence)
		return o.refused[0].forWorker()
	}
	for _, c := range o.conflicts {
		s.noteConflict(c)
	}
	d.settle(record)
	return nil
}

func (r refusal) forWorker() *connect.Refusal {
	return &connect.Refusal{Cause: r.describe(), Certain: r.cause.certain(), ByContent: r.cause.byProcessor(), Retries: refusalRetries, Backoff: refusalBackoff}
}
