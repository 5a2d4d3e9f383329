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
		if m := r.candidateWithRoom(t, &r.activeQuota); m != nil {
			r.keep(t, m)
		}
	}
	processes := r.processesByLoad()
	for _, t := range r.tasks {
		if len(t.holders) == 0 {
			p := r.processes[processes.take().index]
			r.deal(t, p)
			processes.put(p.load())
		}
	}
}
