package assign

import (
	"slices"

	"barnabas/internal/base/sorting"
)

// Eager deals out the connectors and then the tasks in turn, and returns a Change for each member.
// The members must have stopped all jobs.
func Eager(members []Member, configured []Job) []Change {
	changes := make([]Change, len(members))
	sorted := sorting.SortedFunc(slices.Values(configured), Compare)
	next := 0
	for _, tasks := range []bool{false, true} {
		for _, job := range sorted {
			if job.IsTask() == tasks && len(members) > 0 {
				changes[next].Jobs = append(changes[next].Jobs, job)
				next = (next + 1) % len(members)
			}
		}
	}
	return changes
}
