package sticky

// placeActive gives each task its active member.
func (r *round) placeActive() {
	for _, t := range r.byPartition {
		if r.activeQuota.admits(t.previous) {
			r.keep(t, t.previous)
		}
	}
	for _, t := range r.byPartition {
		if len(t.holders) > 0 {
			continue
		}
		if m := t.leastLoadedCandidate(); r.activeQuota.admits(m) {
			r.keep(t, m)
		}
	}
	processes := newQueue(r.processes)
	for _, t := range r.tasks {
		if len(t.holders) == 0 {
			p := processes.take()
			r.deal(t, p)
			processes.put(p)
		}
	}
}
