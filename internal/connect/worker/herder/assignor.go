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
	owners    map[assign.Job]string
	waiting   []assign.Job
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
		member := assign.Member{ID: peer.MemberID, URL: metadata.URL}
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
		changes, common.Delay = a.compute(version, assign.Round{Members: members, Configured: snapshot.Jobs(), Now: time.Now(), MaxDelay: w.Group.MaxRebalanceDelay})
	}
	assignments := map[string][]byte{}
	for i, member := range members {
		common.Change = changes[i]
		assignments[member.ID] = common.Encode(version)
	}
	return assignments
}

func (a *assignor) compute(version assign.Version, round assign.Round) ([]assign.Change, time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var outcome assign.Outcome
	if version == assign.V0 {
		outcome.Changes = assign.Eager(round.Members, round.Configured)
	} else {
		outcome = assign.Incremental(round, a.memory)
	}
	a.memory = outcome.Memory
	a.waiting = outcome.Waiting
	a.owners = map[assign.Job]string{}
	revokes := false
	for i, member := range round.Members {
		change := outcome.Changes[i]
		for _, id := range slices.Concat(member.Jobs, change.Jobs) {
			if _, revoked := slices.BinarySearchFunc(change.Revoked, id, assign.Compare); !revoked {
				a.owners[id] = member.URL
			}
		}
		revokes = revokes || len(change.Revoked) > 0
	}
	if !revokes {
		a.followUps = retry.Backoff{}
		return outcome.Changes, outcome.Delay
	}
	followUp := a.followUps.Next(followUpDelay, time.Minute)
	return outcome.Changes, min(followUp, cmp.Or(outcome.Delay, followUp))
}

// result returns the owners after the last round, and the jobs that wait for an absent worker.
func (a *assignor) result() (owners map[assign.Job]string, waiting []assign.Job) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.owners, a.waiting
}

// forget discards what the worker knew as the leader.
func (a *assignor) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.memory = assign.Memory{}
	a.followUps = retry.Backoff{}
	a.owners = nil
	a.waiting = nil
}
