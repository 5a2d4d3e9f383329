package foreignkey

import (
	"cmp"
	"math"
	"slices"
)

// tie holds the records with one timestamp. That is the usual case for those of a transaction, since a timestamp has
// only milliseconds. Their positions give their order. Without positions, rank infers it.
type tie struct {
	time  int64
	lanes []*lane
	// stopsAtDelete ends the tie before its first delete of a parent (invariant 2).
	stopsAtDelete bool
	// writers has, for the name of a parent row, each lane's last record that writes it.
	writers map[string][]writer
	// lastDeletes has, for each row, the left of its lane when its last delete is the next record.
	lastDeletes map[string]int
}

// lane is the part of a tie that one partition has: the first left of its held records.
type lane struct {
	*partition
	left int
	// mayGoOn is set if the partition is full, and may have more records with the timestamp.
	mayGoOn bool
}

type writer struct {
	lane *lane
	// left is that of the lane when the record is its next.
	left int
	// followsDelete is set if the tie deletes the row before it writes it.
	followsDelete bool
}

// oldestTie returns the oldest records of the partitions that are not blocked, or nil. A record whose timestamp is
// lower than that of its predecessor belongs to the predecessor's tie.
func (m *Merger) oldestTie() *tie {
	t := &tie{time: math.MaxInt64}
	for _, p := range m.partitions {
		if len(p.held) > 0 && !p.progress.IsBlocked {
			t.time = min(t.time, p.held[0].time())
		}
	}
	for _, p := range m.partitions {
		n := 0
		for !p.progress.IsBlocked && n < len(p.held) && p.held[n].time() <= t.time {
			n++
		}
		if n > 0 {
			t.lanes = append(t.lanes, &lane{partition: p, left: n})
		}
	}
	if len(t.lanes) == 0 {
		return nil
	}
	return t
}

func (t *tie) findWriters() {
	t.writers = map[string][]writer{}
	t.lastDeletes = map[string]int{}
	for _, l := range t.lanes {
		for i := range l.left {
			r := l.held[i].Relation
			switch {
			case r == nil:
			case r.Deletes:
				t.lastDeletes[r.Row] = l.left - i
			default:
				for _, name := range r.Names {
					others := slices.DeleteFunc(t.writers[name], func(w writer) bool { return w.lane == l })
					t.writers[name] = append(others, writer{lane: l, left: l.left - i, followsDelete: t.lastDeletes[r.Row] > 0})
				}
			}
		}
	}
}

// next returns the lane whose first record is to be released, and counts that record. It returns nil after the last.
func (t *tie) next() (best *lane) {
	if t.writers == nil && len(t.lanes) > 1 {
		t.findWriters()
	}
	for _, l := range t.lanes {
		if l.left == 0 && l.mayGoOn {
			return nil
		}
		if l.left > 0 && (best == nil || t.precedes(l, best)) {
			best = l
		}
	}
	if best == nil || (t.stopsAtDelete && best.held[0].Relation.deletesParent()) {
		return nil
	}
	best.left--
	return best
}

func (t *tie) precedes(a, b *lane) bool {
	first := &a.held[0]
	second := &b.held[0]
	order := first.Position.compare(second.Position)
	if order == 0 && first.Record.Topic == second.Record.Topic {
		order = cmp.Compare(first.Position.row, second.Position.row)
	}
	if order != 0 {
		return order < 0
	}
	return t.rank(a) < t.rank(b)
}

// The ranks of a lane's first record, of which the lowest is released first. A parent's delete comes as late as
// possible, so that the children that leave the parent are gone. But it precedes the children of the parent's next row.
const (
	// rankFree is that of a record that waits for nothing and removes no other row.
	rankFree = iota
	// rankMayLeaveParent is that of a row whose parent the tie writes later. The parent may exist already, and the
	// record may take the row away from one that is about to be deleted. A cascade would remove the row's own children
	// for good, whereas a record that comes too early is only refused and retried.
	rankMayLeaveParent
	// rankAwaitedDelete is that of a parent's delete in a lane that has a write for which another lane waits.
	rankAwaitedDelete
	rankDelete
	// rankDeleteAfterChildren is that of a parent's delete while a child table has a delete to release.
	rankDeleteAfterChildren
	// rankWaiting is that of any other row whose parent the tie writes later, and of one whose key has changed.
	rankWaiting
)

func (t *tie) rank(l *lane) int {
	r := l.held[0].Relation
	if r.deletesParent() {
		return t.rankOfDelete(l)
	}
	if r != nil && r.FollowsKeyChange {
		return rankWaiting
	}
	if r != nil && t.isDeletedLater(l) { // Its wait could only hold back a row that is leaving a deleted parent.
		return rankFree
	}
	rank := rankFree
	for _, w := range t.awaitedBy(l) {
		if w.followsDelete || !r.Table.IsParent() {
			return rankWaiting
		}
		rank = rankMayLeaveParent
	}
	return rank
}

// isDeletedLater reports whether the tie still has a delete for the row of a lane's first record.
func (t *tie) isDeletedLater(l *lane) bool {
	row := l.held[0].Relation.Row
	left := t.lastDeletes[row]
	return row != "" && left > 0 && left < l.left
}

func (t *tie) rankOfDelete(l *lane) int {
	table := l.held[0].Relation.Table.Name
	rank := rankDelete
	for _, other := range t.lanes {
		if other.left == 0 {
			continue
		}
		if r := other.held[0].Relation; r.deletesParent() && r.Table.Name != table && slices.Contains(r.Table.Parents, table) {
			return rankDeleteAfterChildren
		}
		if slices.ContainsFunc(t.awaitedBy(other), func(w writer) bool { return w.lane == l }) {
			rank = rankAwaitedDelete
		}
	}
	return rank
}

// awaitedBy returns the records that other lanes still have for the parents of a lane's first record.
func (t *tie) awaitedBy(l *lane) (writers []writer) {
	r := l.held[0].Relation
	if r == nil {
		return nil
	}
	for _, name := range r.Parents {
		for _, w := range t.writers[name] {
			if w.lane != l && w.lane.left >= w.left {
				writers = append(writers, w)
			}
		}
	}
	return writers
}
