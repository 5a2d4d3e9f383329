package archive

import (
	"cmp"
	"time"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// Point is a restore point and where its batches are. Its Number is zero if no backup is used.
type Point struct {
	state.Point
	// Index is set if it is a generation of 0.3.
	Index *generation.Index
}

// IsGeneration reports whether the point is in the format of 0.3, and not one of the journal.
func (p Point) IsGeneration() bool { return p.Index != nil }

// IsOfContinuousBackup reports whether "barnabas backup" took the point, and not "cluster backup". Only the
// continuous backup lets its user choose the topics.
func (p Point) IsOfContinuousBackup() bool { return p.Cluster.Chosen }

// NoPoint returns the empty point of a restore that uses no backup.
func NoPoint() Point { return Point{State: state.New()} }

// FormatTime returns a time as plans print it.
func FormatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// FormatExactTime rounds up to a millisecond, so that the time of a point selects that point.
func FormatExactTime(t time.Time) string {
	return t.Add(time.Millisecond - 1).UTC().Format("2006-01-02T15:04:05.000Z")
}

const (
	// usualInterval stands for the time between rounds if a point does not record it.
	usualInterval = 5 * time.Second
	// roundAllowance is the time that the backup's guarantee allows beyond one interval.
	roundAllowance = 10 * time.Second
)

// AllowedLagOf returns how long before the requested time the records of a point may end.
func AllowedLagOf(p Point) time.Duration {
	return cmp.Or(time.Duration(p.Cluster.IntervalMs)*time.Millisecond, usualInterval) + roundAllowance
}

// WasDownUntil reports whether the backup must have been down between a point and a time. A running backup writes
// a point at least every state.MaxPause, even if the cluster is idle. For a point that records no interval, this
// cannot be known.
func WasDownUntil(last Point, until time.Time) bool {
	return last.Cluster.IntervalMs > 0 && until.Sub(last.Began) > state.MaxPause+AllowedLagOf(last)
}

// IssuedBy returns the highest log end that a point knows of a partition.
func IssuedBy(p state.Partition) kafka.Offset { return max(p.Issued, p.Wanted, p.End, p.Start) }

// Incarnation is one of the topics that have had a name. Deleting a topic and creating it again begins a new one.
type Incarnation struct {
	ID state.ID
	// LastPoint is the number of the newest point that has the topic. Deleted is the time of the next point, or
	// zero if the topic still exists.
	LastPoint int64
	Deleted   time.Time
	// Point is the point with the number LastPoint. IncarnationsOf does not set it.
	Point Point
}

// IncarnationsOf returns the topics that a point knows, by name and newest first.
func IncarnationsOf(p Point) map[string][]Incarnation {
	incarnations := map[string][]Incarnation{}
	for id, t := range p.Topics {
		incarnations[t.Name] = append(incarnations[t.Name], Incarnation{ID: id, LastPoint: p.Number})
	}
	for id, t := range p.Deleted {
		incarnations[t.Name] = append(incarnations[t.Name], Incarnation{ID: id, LastPoint: t.LastPoint, Deleted: t.Noticed})
	}
	for _, list := range incarnations {
		sorting.SortFunc(list, func(a, b Incarnation) int { return cmp.Compare(b.LastPoint, a.LastPoint) })
	}
	return incarnations
}
