package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// shareIndex has the events of a share group by record.
type shareIndex struct {
	ShareRules
	sends        []*ShareEvent            // those that were acknowledged
	sentAt       map[string]time.Duration // by record id
	deliveries   map[Position][]*delivery // in the order of their responses
	positions    []Position               // the keys of deliveries, in the order of first delivery
	lostFetches  []*ShareEvent
	observations map[int32][]observation  // by partition, in the order of their responses
	sessionAlive map[string]time.Duration // when the last successful request of a session began
	epochAlive   map[leaderEpoch]time.Duration
}

// delivery is one acquisition of a record, with the acknowledgements that its session sent for it.
type delivery struct {
	*ShareEvent
	record           ShareRecord
	acknowledgements []acknowledgement
}

func (d *delivery) String() string {
	return fmt.Sprintf("delivery %d by broker %d to %s (%v to %v)", d.record.Count, d.Broker, d.Session, d.Begun, d.Ended)
}

type acknowledgement struct {
	*ShareEvent
	kind Acknowledgement
}

type observation struct {
	at         time.Duration
	start, lag int64
}

type leaderEpoch struct{ partition, epoch int32 }

func newShareIndex(events []ShareEvent, rules ShareRules) *shareIndex {
	x := &shareIndex{
		ShareRules:   rules,
		sentAt:       map[string]time.Duration{},
		deliveries:   map[Position][]*delivery{},
		observations: map[int32][]observation{},
		sessionAlive: map[string]time.Duration{},
		epochAlive:   map[leaderEpoch]time.Duration{},
	}
	events = slices.Clone(events)
	slices.SortStableFunc(events, func(a, b ShareEvent) int { return cmp.Compare(a.Ended, b.Ended) })
	for i := range events {
		x.add(&events[i])
	}
	for i := range events {
		if events[i].Kind == Acknowledge {
			x.addAcknowledgements(&events[i])
		}
	}
	// A record in the log shows that the epoch of its batch had not ended when it was sent.
	for _, deliveries := range x.deliveries {
		r := deliveries[0].record
		epoch := leaderEpoch{partition: r.Partition, epoch: r.LeaderEpoch}
		x.epochAlive[epoch] = max(x.epochAlive[epoch], x.sentAt[r.ID])
	}
	return x
}

func (x *shareIndex) position(r ShareRecord) Position {
	return Position{Topic: x.Topic, Index: r.Partition, Offset: r.Offset}
}

func (x *shareIndex) add(e *ShareEvent) {
	if e.Session != "" && e.Outcome == OK {
		x.sessionAlive[e.Session] = e.Begun
	}
	switch {
	case e.Kind == Send:
		x.sentAt[e.Records[0].ID] = e.Begun
		if e.Outcome == OK {
			x.sends = append(x.sends, e)
		}
	case e.Kind == Acquire && e.Outcome == Unknown:
		x.lostFetches = append(x.lostFetches, e)
	case e.Kind == Acquire:
		for _, r := range e.Records {
			at := x.position(r)
			if x.deliveries[at] == nil {
				x.positions = append(x.positions, at)
			}
			x.deliveries[at] = append(x.deliveries[at], &delivery{ShareEvent: e, record: r})
		}
	case e.Kind == Describe:
		for _, r := range e.Records {
			x.observations[r.Partition] = append(x.observations[r.Partition], observation{at: e.Ended, start: r.Offset, lag: r.Lag})
		}
	}
}

// addAcknowledgements gives each acknowledgement to the last delivery that its session had by then.
func (x *shareIndex) addAcknowledgements(e *ShareEvent) {
	for _, r := range e.Records {
		for _, d := range slices.Backward(x.deliveries[x.position(r)]) {
			if d.Session == e.Session && d.Ended <= e.Begun {
				d.acknowledgements = append(d.acknowledgements, acknowledgement{ShareEvent: e, kind: r.Type})
				break
			}
		}
	}
}

// ending returns the delivery's accept, release or reject, unless there is none or it was refused.
func (d *delivery) ending() (acknowledgement, bool) {
	for _, a := range d.acknowledgements {
		if a.kind != Renew && a.Outcome != Failed {
			return a, true
		}
	}
	return acknowledgement{}, false
}
