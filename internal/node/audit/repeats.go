package audit

import (
	"encoding/json"
	"net/netip"
	"strings"
	"time"
)

// Limits of the events that clients can cause at will. Their number is bounded by what the events of a window take.
const (
	window          = time.Minute
	maxWindowBytes  = 4 << 20
	maxAddressBytes = maxWindowBytes / 16 // so that one host cannot hide the events of all others
)

// repeats decides which events of a window get a line: the first of equal ones, within the limits.
type repeats struct {
	end       time.Time
	counts    map[string]int64 // by encoded event: how often it came again
	order     []string         // the keys of counts, by arrival
	bytes     int
	byAddress map[netip.Addr]int
}

// repeat counts the event and returns true if the window has had an equal one.
func (r *repeats) repeat(object []byte) bool {
	count, seen := r.counts[string(object)]
	if seen {
		r.counts[string(object)] = count + 1
	}
	return seen
}

// add remembers a new event, unless that would exceed a limit.
func (r *repeats) add(object []byte, from netip.Addr) bool {
	if r.bytes+len(object) > maxWindowBytes || r.byAddress[from]+len(object) > maxAddressBytes {
		return false
	}
	key := string(object)
	r.counts[key] = 0
	r.order = append(r.order, key)
	r.bytes += len(object)
	r.byAddress[from] += len(object)
	return true
}

// restart begins a window at now, and returns an event for each that came again in the last one.
func (r *repeats) restart(now time.Time) ([]event, error) {
	last := *r
	*r = repeats{end: now.Add(window), counts: map[string]int64{}, byAddress: map[netip.Addr]int{}}
	var summaries []event
	for _, key := range last.order {
		if last.counts[key] == 0 {
			continue
		}
		var e event
		decoder := json.NewDecoder(strings.NewReader(key))
		decoder.UseNumber() // offsets need all 63 bits
		if err := decoder.Decode(&e); err != nil {
			return summaries, err
		}
		e.Of = e.Kind
		e.Kind = kindRepeated
		e.Count = last.counts[key]
		summaries = append(summaries, e)
	}
	return summaries, nil
}
