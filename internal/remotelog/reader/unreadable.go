package reader

import (
	"cmp"
	"maps"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/remotelog"
)

const (
	// unreadableTime is how long a segment is reported after its last failed read. It may have been
	// deleted or restored since.
	unreadableTime = time.Hour
	// maxUnreadable is the number of segments that are reported.
	maxUnreadable = 1024
)

// unreadable has the segments for which readers have got ErrUnreadable. It outlasts their other state,
// because consumers often stop at that error. It is guarded by Reader.mu.
type unreadable map[segmentKey]damage

type damage struct {
	remotelog.Damage
	place
}

func (u unreadable) add(s *segment, where place, err error, now time.Time) {
	key := keyOf(&s.meta)
	if _, known := u[key]; !known && len(u) >= maxUnreadable {
		u.expire(now)
		if len(u) >= maxUnreadable {
			return
		}
	}
	u[key] = damage{Start: s.meta.Start, Last: s.meta.Last, Err: err, At: now, place: where}
}

// passed notes that a part has been read from a place up to the position end.
func (u unreadable) passed(s *segment, from place, end int64) {
	key := keyOf(&s.meta)
	if d, known := u[key]; known && d.part == from.part && from.position <= d.position && d.position < end {
		delete(u, key)
	}
}

func (u unreadable) expire(now time.Time) {
	maps.DeleteFunc(u, func(_ segmentKey, d damage) bool { return now.Sub(d.At) >= unreadableTime })
}

// Unreadable implements remotelog.Reads.
func (r *Reader) Unreadable(h remotelog.History) []remotelog.Damage {
	r.lock()
	defer r.unlock()
	r.unreadable.expire(r.now)
	var all []remotelog.Damage
	for key, d := range r.unreadable {
		if key.topic == h.Partition.ID && key.partition == h.Partition.Partition && d.Last >= h.LogStart {
			all = append(all, d.Damage)
		}
	}
	sorting.SortFunc(all, func(a, b remotelog.Damage) int {
		return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Last, b.Last))
	})
	return all
}
