package sticky

import (
	"cmp"
	"slices"
)

// candidate is a member that had the standby of a task or reports an offset for it. It has no
// pointers, since there can be hundreds of thousands.
type candidate struct {
	offset  int64
	task    int32
	member  int32
	standby bool
}

// remember notes on each task who had it and who has its state.
func (r *round) remember(ordered []*member, members []Member, byID map[string][]task) {
	found := make([]candidate, 0, countCandidates(members))
	for _, m := range ordered {
		had := &members[m.index]
		visit(had.Active, byID, func(t *task) { t.previous = m })
		visit(had.Standby, byID, func(t *task) {
			found = append(found, candidate{task: t.index, member: m.index, standby: true})
		})
		for id, offsets := range had.Offsets {
			tasks := byID[id]
			for p, offset := range offsets {
				if exists(tasks, p) {
					found = append(found, candidate{task: tasks[0].index + p, member: m.index, offset: offset})
				}
			}
		}
	}
	r.distribute(found)
}

func countCandidates(members []Member) int {
	n := 0
	for i := range members {
		for _, partitions := range members[i].Standby {
			n += len(partitions)
		}
		for _, offsets := range members[i].Offsets {
			n += len(offsets)
		}
	}
	return n
}

func visit(listed Tasks, byID map[string][]task, do func(*task)) {
	for id, partitions := range listed {
		tasks := byID[id]
		for _, p := range partitions {
			if exists(tasks, p) {
				do(&tasks[p])
			}
		}
	}
}

func exists(tasks []task, partition int32) bool { return partition >= 0 && int(partition) < len(tasks) }

// distribute gives each task its candidates, best first. The offset of a member that had the
// standby follows that entry in found, and is merged into it.
func (r *round) distribute(found []candidate) {
	counts := make([]int32, len(r.tasks))
	for i := range found {
		counts[found[i].task]++
	}
	room := make([]candidate, len(found))
	for i, t := range r.tasks {
		t.candidates = room[:0:counts[i]]
		room = room[counts[i]:]
	}
	for _, c := range found {
		t := r.tasks[c.task]
		if n := len(t.candidates); n > 0 && t.candidates[n-1].member == c.member {
			t.candidates[n-1].offset = c.offset
		} else {
			t.candidates = append(t.candidates, c)
		}
	}
	for _, t := range r.tasks {
		slices.SortStableFunc(t.candidates, compareCandidates)
	}
}

// compareCandidates puts standbys first, and then higher offsets.
func compareCandidates(a, b candidate) int {
	switch {
	case a.standby == b.standby:
		return cmp.Compare(b.offset, a.offset)
	case a.standby:
		return -1
	}
	return 1
}

// candidateWithRoom returns the member with state for the task that should get it, or nil.
func (r *round) candidateWithRoom(t *task, q *quota) *member {
	best := r.preferredCandidate(t)
	if best == nil || q.admits(best) {
		return best
	}
	for _, c := range t.candidates {
		if m := &r.members[c.member]; m.process == best.process && q.admits(m) {
			return m
		}
	}
	return nil
}

// preferredCandidate returns a candidate whose process does not have the task, or nil. A
// candidate displaces a better one only if both it and its process have a lower load.
func (r *round) preferredCandidate(t *task) *member {
	var best *member
	for _, c := range t.candidates {
		m := &r.members[c.member]
		if (best == nil || (m.lighter(best) && m.process.lighter(best.process))) && !t.isIn(m.process) {
			best = m
		}
	}
	return best
}
