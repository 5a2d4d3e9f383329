package assign

import (
	"cmp"
	"maps"
	"slices"

	"barnabas/internal/base/sorting"
)

// KeepOwnedApart computes a round in which the jobs of owned connectors go only to members with RunsOwned (invariant 4).
// If both such jobs and other members exist, it calls compute once for those jobs and once for the rest.
func KeepOwnedApart(round Round, isOwned func(Job) bool, compute func(Round) Outcome) Outcome {
	isMixed := slices.ContainsFunc(round.Members, func(m Member) bool { return !m.RunsOwned })
	if !isMixed || !slices.ContainsFunc(round.Configured, isOwned) {
		return compute(round)
	}
	general, owned := splitRound(round, isOwned)
	out := compute(general)
	ofOwned := compute(owned)
	for i, member := range owned.Members {
		change := &out.Changes[slices.IndexFunc(round.Members, func(m Member) bool { return m.ID == member.ID })]
		change.Jobs = append(change.Jobs, ofOwned.Changes[i].Jobs...)
		change.Revoked = append(change.Revoked, ofOwned.Changes[i].Revoked...)
		sorting.SortFunc(change.Jobs, Compare)
		sorting.SortFunc(change.Revoked, Compare)
	}
	out.Waiting = append(out.Waiting, ofOwned.Waiting...)
	out.Delay = min(cmp.Or(out.Delay, ofOwned.Delay), cmp.Or(ofOwned.Delay, out.Delay))
	maps.Copy(out.Memory.owners, ofOwned.Memory.owners)
	maps.Copy(out.Memory.absent, ofOwned.Memory.absent)
	return out
}

// splitRound returns a round with all members and no owned job, and one with the owned jobs and the members that run them.
// An owned job that another member reports is revoked by the first, and is left out of the second (invariant 1).
func splitRound(round Round, isOwned func(Job) bool) (general, owned Round) {
	general = Round{Now: round.Now, MaxDelay: round.MaxDelay}
	owned = general
	misplaced := map[Job]bool{}
	for _, member := range round.Members {
		if member.RunsOwned {
			ofOwned := member
			ofOwned.Jobs, member.Jobs = splitJobs(member.Jobs, isOwned)
			owned.Members = append(owned.Members, ofOwned)
		} else {
			for _, job := range member.Jobs {
				misplaced[job] = true
			}
		}
		general.Members = append(general.Members, member)
	}
	owned.Configured, general.Configured = splitJobs(round.Configured, isOwned)
	owned.Configured = slices.DeleteFunc(owned.Configured, func(job Job) bool { return misplaced[job] })
	return general, owned
}

func splitJobs(jobs []Job, isOwned func(Job) bool) (owned, others []Job) {
	for _, job := range jobs {
		if isOwned(job) {
			owned = append(owned, job)
		} else {
			others = append(others, job)
		}
	}
	return owned, others
}
