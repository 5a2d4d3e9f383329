package assign

import (
	"cmp"
	"slices"
	"time"

	"barnabas/internal/base/sorting"
)

// Memory is what a leader keeps from one round to the next. The zero value is that of a new leader.
type Memory struct {
	owners  map[Job]string       // the URL of the worker that runs a job, or that it waits for
	present map[string]bool      // the URLs of the members
	absent  map[string]time.Time // until when the jobs of a worker wait for it
}

// Round is the input of an incremental assignment.
type Round struct {
	Members    []Member
	Configured []Job
	Now        time.Time
	// MaxDelay is how long the jobs of a worker that has left wait for it to return.
	MaxDelay time.Duration
}

// Outcome is the result of a round.
type Outcome struct {
	Changes []Change // one for each member
	// Waiting lists the jobs of absent workers, and Delay is the time until the first wait ends.
	Waiting []Job
	Delay   time.Duration
	Memory  Memory
}

// share is the state of one member during a round.
type share struct {
	Member
	// jobs holds the jobs that the member keeps, followed by those that it gains.
	jobs    []Job
	revoked []Job
}

// Incremental computes one round.
func Incremental(round Round, previous Memory) Outcome {
	out := Outcome{Memory: Memory{owners: map[Job]string{}, present: map[string]bool{}, absent: map[string]time.Time{}}}
	if len(round.Members) == 0 {
		return out
	}
	shares := make([]*share, len(round.Members))
	for i, member := range round.Members {
		shares[i] = &share{Member: member}
		out.Memory.present[member.URL] = true
	}
	reported, unowned := keepReported(shares, round.Configured)
	free := out.recoverJobs(round, previous, shares, unowned)
	for _, tasks := range []bool{false, true} {
		ofKind := slices.DeleteFunc(slices.Clone(free), func(j Job) bool { return j.IsTask() != tasks })
		// Balancing now would be undone when the absent worker returns.
		if len(out.Waiting) == 0 {
			ofKind = shedExcess(shares, tasks, ofKind, reported)
		}
		place(shares, tasks, ofKind)
	}
	for _, s := range shares {
		change := Change{Revoked: sorting.SortedFunc(slices.Values(s.revoked), Compare)}
		for _, job := range s.jobs {
			out.Memory.owners[job] = s.URL
			if reported[job] == nil {
				change.Jobs = append(change.Jobs, job)
			}
		}
		sorting.SortFunc(change.Jobs, Compare)
		out.Changes = append(out.Changes, change)
	}
	return out
}

// keepReported leaves each configured job with the first member that reports it, and revokes all
// other reported jobs. It returns those members, and the jobs that have none.
func keepReported(shares []*share, configured []Job) (reported map[Job]*share, unowned []Job) {
	reported = make(map[Job]*share, len(configured))
	for _, job := range configured {
		reported[job] = nil
	}
	for _, s := range shares {
		for _, job := range slices.Compact(sorting.SortedFunc(slices.Values(s.Jobs), Compare)) {
			if owner, exists := reported[job]; exists && owner == nil {
				reported[job] = s
				s.jobs = append(s.jobs, job)
			} else {
				s.revoked = append(s.revoked, job)
			}
		}
	}
	for job, owner := range reported {
		if owner == nil {
			unowned = append(unowned, job)
		}
	}
	sorting.SortFunc(unowned, Compare)
	return reported, unowned
}

// recoverJobs handles the unowned jobs that had an owner. They go to the worker with the same URL,
// or else to a worker that is new and idle, or else wait. It returns the jobs that may go anywhere.
func (out *Outcome) recoverJobs(round Round, previous Memory, shares []*share, unowned []Job) (free []Job) {
	lost := map[string][]Job{}
	for _, job := range unowned {
		if url, had := previous.owners[job]; had {
			lost[url] = append(lost[url], job)
		} else {
			free = append(free, job)
		}
	}
	for _, s := range shares {
		s.jobs = append(s.jobs, lost[s.URL]...)
		delete(lost, s.URL)
	}
	for _, url := range sorting.Keys(lost) {
		deadline, waiting := previous.absent[url]
		if !waiting {
			deadline = round.Now.Add(round.MaxDelay)
		}
		left := deadline.Sub(round.Now)
		switch i := slices.IndexFunc(shares, func(s *share) bool { return len(s.jobs) == 0 && !previous.present[s.URL] }); {
		case i >= 0:
			shares[i].jobs = lost[url]
		case left <= 0:
			free = append(free, lost[url]...)
		default:
			out.Memory.absent[url] = deadline
			out.Waiting = append(out.Waiting, lost[url]...)
			out.Delay = min(cmp.Or(out.Delay, left), left)
			for _, job := range lost[url] {
				out.Memory.owners[job] = url
			}
		}
	}
	return free
}

// shedExcess reduces each member to its quota of tasks or connectors. It returns free with the
// shed jobs that were not running. The others are revoked.
func shedExcess(shares []*share, tasks bool, free []Job, reported map[Job]*share) []Job {
	loads := map[*share]int{}
	total := len(free)
	for _, s := range shares {
		loads[s] = s.load(tasks)
		total += loads[s]
	}
	busiest := sorting.SortedStableFunc(slices.Values(shares), func(a, b *share) int { return cmp.Compare(loads[b], loads[a]) })
	for rank, s := range busiest {
		excess := loads[s] - total/len(shares)
		if rank < total%len(shares) {
			excess--
		}
		for _, job := range s.shed(tasks, excess, reported) {
			if reported[job] == nil {
				free = append(free, job)
			} else {
				s.revoked = append(s.revoked, job)
			}
		}
	}
	return free
}

// shed removes count jobs: first those that are not running, then those that have the most
// siblings on this member, so that the tasks of a connector spread over the workers.
func (s *share) shed(tasks bool, count int, reported map[Job]*share) []Job {
	if count <= 0 {
		return nil
	}
	var candidates []Job
	siblings := map[string]int{}
	rank := map[Job]int{}
	for _, job := range s.jobs {
		if job.IsTask() == tasks {
			siblings[job.Connector]++
			candidates = append(candidates, job)
			rank[job] = siblings[job.Connector]
			if reported[job] == nil {
				rank[job] += len(s.jobs)
			}
		}
	}
	sorting.SortStableFunc(candidates, func(a, b Job) int { return cmp.Compare(rank[b], rank[a]) })
	for _, job := range candidates[:count] {
		rank[job] = -1
	}
	s.jobs = slices.DeleteFunc(s.jobs, func(j Job) bool { return rank[j] < 0 })
	return candidates[:count]
}

// place gives each job to the member with the fewest jobs of its kind. Among equals it prefers the
// one with the fewest tasks of the same connector.
func place(shares []*share, tasks bool, jobs []Job) {
	loads := make([]int, len(shares))
	siblings := make([]map[string]int, len(shares))
	for i, s := range shares {
		siblings[i] = map[string]int{}
		for _, job := range s.jobs {
			if job.IsTask() == tasks {
				loads[i]++
				siblings[i][job.Connector]++
			}
		}
	}
	sorting.SortFunc(jobs, Compare)
	for _, job := range jobs {
		best := 0
		for i := range shares {
			if cmp.Or(loads[i]-loads[best], siblings[i][job.Connector]-siblings[best][job.Connector]) < 0 {
				best = i
			}
		}
		shares[best].jobs = append(shares[best].jobs, job)
		loads[best]++
		siblings[best][job.Connector]++
	}
}

func (s *share) load(tasks bool) (n int) {
	for _, job := range s.jobs {
		if job.IsTask() == tasks {
			n++
		}
	}
	return n
}
