package sticky

import "slices"

// placeStandbys gives each stateful task its standbys. It visits the tasks in the opposite
// order of placeActive, so that a member first keeps the state of the active tasks it lost.
func (r *round) placeStandbys(standbys int) {
	for _, t := range slices.Backward(r.byPartition) {
		if t.subtopology.Stateful {
			r.keepStandbys(t, standbys)
		}
	}
	processes := r.processesByLoad()
	for _, t := range slices.Backward(r.tasks) {
		if t.subtopology.Stateful {
			r.dealStandbys(t, standbys, &processes)
		}
	}
}

// keepStandbys places standbys on members that have the task's state.
func (r *round) keepStandbys(t *task, standbys int) {
	for len(t.holders) <= standbys {
		m := t.previous
		if !r.totalQuota.admits(m) || t.isIn(m.process) {
			m = r.candidateWithRoom(t, &r.totalQuota)
		}
		if m == nil {
			return
		}
		r.keep(t, m)
	}
}

// dealStandbys places the remaining standbys in the least loaded processes without the task.
// Quotas do not apply, because a missing standby is worse than an uneven load.
func (r *round) dealStandbys(t *task, standbys int, processes *queue) {
	taken := make([]*process, 0, usualStandbys+1)
	for len(t.holders) <= standbys {
		placed := false
		for !placed && len(*processes) > 0 {
			p := r.processes[processes.take().index]
			taken = append(taken, p)
			if !t.isIn(p) {
				r.deal(t, p)
				placed = true
			}
		}
		for _, p := range slices.Backward(taken) {
			processes.put(p.load())
		}
		if !placed {
			return
		}
		taken = taken[:0]
	}
}
