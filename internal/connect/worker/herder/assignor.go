package herder

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
)

// followUpDelay is the time after a revocation at which all members join again, instead of
// learning of the second round from a heartbeat. It doubles while rounds keep revoking, because
// a member that joins early can keep a slow one from receiving its assignment.
const followUpDelay = 50 * time.Millisecond

// assignor is the leader's side of a rebalance. It runs on a goroutine of the group member.
type assignor struct {
	mu sync.Mutex
	// All other fields are guarded by mu.
	memory    assign.Memory
	followUps retry.Backoff
	last      roundResult
}

// roundResult is what the leader keeps of a round.
type roundResult struct {
	// owners has the URLs of the workers that run the jobs.
	owners map[assign.Job]string
	// waiting lists the jobs that wait for an absent worker.
	waiting []assign.Job
	// revokes is true if some member still has to stop jobs.
	revokes bool
	// withoutOwners is the URL of a member that does not run owned connectors, or empty.
	withoutOwners string
}

// assign returns the encoded assignments by member id.
func (a *assignor) assign(ctx context.Context, w *worker, group groupmember.Group) map[string][]byte {
	version := versionOfProtocol(group.Protocol)
	common := assign.Assignment{Leader: group.LeaderID, LeaderURL: w.URL}
	var members []assign.Member
	for _, peer := range group.Members {
		metadata, err := assign.DecodeMetadata(peer.Metadata)
		if err != nil {
			w.Log.Warn("a member of the group gets no assignment", "member", peer.MemberID, "err", err)
			continue
		}
		member := assign.Member{ID: peer.MemberID, URL: metadata.URL, RunsOwned: metadata.RunsOwned}
		if metadata.Current != nil {
			member.Jobs = metadata.Current.Jobs
		}
		members = append(members, member)
		common.ConfigOffset = max(common.ConfigOffset, metadata.ConfigOffset)
	}
	if w.configs.Snapshot().Offset < common.ConfigOffset {
		ctx, cancel := context.WithTimeout(ctx, w.Group.SyncTimeout)
		defer cancel()
		if err := w.configLog.ReadToEnd(ctx); err != nil {
			w.Log.Warn("the leader cannot read the config topic within worker.sync.timeout.ms", "err", err)
			common.ConfigMismatch = true
		}
	}
	changes := make([]assign.Change, len(members))
	if !common.ConfigMismatch {
		snapshot := w.configs.Snapshot()
		common.ConfigOffset = max(common.ConfigOffset, snapshot.Offset)
		changes, common.Delay = a.compute(version, snapshot, assign.Round{Members: withOwnedRunner(members, group.LeaderID), Now: time.Now(), MaxDelay: w.Group.MaxRebalanceDelay})
	}
	a.noteMembers(members)
	assignments := map[string][]byte{}
	for i, member := range members {
		common.Change = changes[i]
		assignments[member.ID] = common.Encode(version)
	}
	return assignments
}

// withOwnedRunner gives the owned connectors to the leader if no member runs them. They fail there, and their status says why.
func withOwnedRunner(members []assign.Member, leader string) []assign.Member {
	if slices.ContainsFunc(members, func(m assign.Member) bool { return m.RunsOwned }) {
		return members
	}
	members = slices.Clone(members)
	for i := range members {
		members[i].RunsOwned = members[i].ID == leader
	}
	return members
}

func (a *assignor) noteMembers(members []assign.Member) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last.withoutOwners = ""
	for _, member := range members {
		if !member.RunsOwned {
			a.last.withoutOwners = member.URL
		}
	}
}

// compute assigns the jobs of a snapshot in a round.
func (a *assignor) compute(version assign.Version, snapshot *store.Snapshot, round assign.Round) ([]assign.Change, time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	round.Configured = snapshot.Jobs()
	isOwned := func(id assign.Job) bool { return snapshot.Has(id) && snapshot.Connectors[id.Connector].Owner() != "" }
	outcome := assign.KeepOwnedApart(round, isOwned, func(part assign.Round) assign.Outcome {
		if version == assign.V0 {
			return assign.Outcome{Changes: assign.Eager(part.Members, part.Configured)}
		}
		return assign.Incremental(part, a.memory)
	})
	a.memory = outcome.Memory
	a.last = roundResult{owners: map[assign.Job]string{}, waiting: outcome.Waiting}
	for i, member := range round.Members {
		change := outcome.Changes[i]
		for _, id := range slices.Concat(member.Jobs, change.Jobs) {
			if _, revoked := slices.BinarySearchFunc(change.Revoked, id, assign.Compare); !revoked {
				a.last.owners[id] = member.URL
			}
		}
		a.last.revokes = a.last.revokes || len(change.Revoked) > 0
	}
	if !a.last.revokes {
		a.followUps = retry.Backoff{}
		return outcome.Changes, outcome.Delay
	}
	followUp := a.followUps.Next(followUpDelay, time.Minute)
	return outcome.Changes, min(followUp, cmp.Or(outcome.Delay, followUp))
}

// result returns that of the last round.
func (a *assignor) result() roundResult {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.last
}

// forget discards what the worker knew as the leader.
func (a *assignor) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.memory = assign.Memory{}
	a.followUps = retry.Backoff{}
	a.last = roundResult{}
}
