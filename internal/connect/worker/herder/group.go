package herder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
)

// protocolPrefix sets our protocol names apart from those of Java workers, so that the coordinator
// refuses to mix the two kinds in one group.
const protocolPrefix = "barnabas-"

// protocols returns the values of connect.protocol, indexed by assign.Version.
func protocols() []string { return []string{"eager", "compatible", "sessioned"} }

func versionOfProtocol(name string) assign.Version {
	return assign.Version(slices.Index(protocols(), strings.TrimPrefix(name, protocolPrefix)))
}

// membership is the loop's state in the group.
type membership struct {
	member   *groupmember.Member // nil on a standalone worker
	events   <-chan groupmember.Event
	assignor assignor

	// rebalancing is set from the request for a rebalance to its assignment.
	rebalancing bool
	pending     func(...groupmember.Protocol) // joins; nil unless a Rebalance event awaits that
	assignment  assign.Assignment             // the last one; ConfigOffset ignores mismatches
	mismatch    bool                          // the last leader could not read the config topic
	eager       bool
	terms       int

	rejoinTimer, retryTimer <-chan time.Time
	refusedSince            time.Time // when the coordinator first refused our protocols
}

func (l *loop) startMember() (err error) {
	if l.Group == nil {
		l.rejoin("")
		return nil
	}
	properties := maps.Clone(l.Connection)
	properties["group.id"] = l.Group.ID
	properties["session.timeout.ms"] = strconv.FormatInt(l.Group.SessionTimeout.Milliseconds(), 10)
	properties["heartbeat.interval.ms"] = strconv.FormatInt(l.Group.HeartbeatInterval.Milliseconds(), 10)
	l.member, err = groupmember.Start(groupmember.Config{
		Properties: properties, ProtocolType: "connect", RebalanceTimeout: l.Group.RebalanceTimeout, Log: l.Log, Session: &l.groupSession,
		Logins: cloudclient.Logins(),
		Assign: func(ctx context.Context, group groupmember.Group) (map[string][]byte, error) {
			return l.assignor.assign(ctx, l.worker, group), nil
		},
	})
	if err == nil {
		l.events = l.member.Events()
		l.rebalancing = true
	}
	return err
}

func (l *loop) closeMember(ctx context.Context) {
	if l.member != nil {
		if err := l.member.Close(ctx, groupmember.Leave); err != nil {
			l.Log.Warn("cannot leave the group", "err", err)
		}
		l.member = nil
		l.events = nil
	}
}

// rejoin asks for a rebalance, unless one is under way.
func (l *loop) rejoin(reason string) {
	if l.rebalancing {
		return
	}
	l.beginRebalance()
	if l.Group == nil {
		l.pending = func(...groupmember.Protocol) {}
	} else {
		l.member.Rejoin(reason)
	}
}

func (l *loop) beginRebalance() {
	l.rebalancing = true
	l.update(func(v *view) { v.stable = false })
}

func (l *loop) handleEvent(event groupmember.Event) error {
	switch e := event.(type) {
	case groupmember.Rebalance:
		l.beginRebalance()
		l.pending = e.Join
		if l.eager {
			clear(l.owned)
		}
	case groupmember.Assigned:
		assignment, err := assign.DecodeAssignment(e.Assignment)
		if err != nil {
			return fmt.Errorf("the assignment from the leader of group %s: %w", l.Group.ID, err)
		}
		l.applyAssignment(assignment, e.Generation.GenerationID, versionOfProtocol(e.Protocol), e.Generation.MemberID)
	case groupmember.Lost: // Invariant 4.
		l.Log.Warn("the worker is no longer a member of its group; stopping its connectors and tasks", "err", e.Err)
		clear(l.owned)
		l.rebalancing = true
		l.pending = nil
		l.update(func(v *view) {
			v.stable = false
			v.term = 0
			v.problem = e.Err
		})
	case groupmember.Failed:
		return l.handleFailure(e.Err)
	}
	return nil
}

// handleFailure waits for the sessions of workers of another kind to expire, because they may
// have been killed just before this one was started. Other failures are fatal.
func (l *loop) handleFailure(err error) error {
	if !errors.Is(err, kerr.InconsistentGroupProtocol) {
		return err
	}
	err = fmt.Errorf("group %s has members that are not Barnabas workers, such as Apache Kafka's workers or consumers; "+
		"stop all of them first, or use another group.id and other internal topics: %w", l.Group.ID, err)
	if l.refusedSince.IsZero() {
		l.refusedSince = time.Now()
		l.Log.Warn("waiting for other members to leave the group", "err", err)
	} else if time.Since(l.refusedSince) > 2*l.Group.SessionTimeout {
		return err
	}
	ctx, cancel := context.WithTimeout(l.life, l.Group.HeartbeatInterval)
	defer cancel()
	l.closeMember(ctx)
	l.pending = nil
	l.retryTimer = time.After(l.Group.HeartbeatInterval / 4)
	return nil
}

// join reports the worker's jobs to the leader. A standalone worker assigns all jobs to itself.
func (l *loop) join(snapshot *store.Snapshot) {
	join := l.pending
	l.pending = nil
	if l.Group == nil {
		all := assign.Assignment{LeaderURL: l.URL, ConfigOffset: snapshot.Offset, Jobs: snapshot.Jobs()}
		l.applyAssignment(all, 0, assign.V0, "")
		l.reconcile()
		return
	}
	maps.DeleteFunc(l.owned, func(id assign.Job, _ bool) bool { return !snapshot.Has(id) })
	// The rest of the last assignment is sent too. It makes the metadata differ from that of the
	// last join, without which the coordinator would not start a rebalance for a follower.
	current := l.assignment
	current.Change = assign.Change{Jobs: sorting.KeysFunc(l.owned, assign.Compare)}
	metadata := assign.Metadata{URL: l.URL, ConfigOffset: snapshot.Offset, Current: &current, RunsOwned: l.Owners != nil}
	var offered []groupmember.Protocol
	for version := versionOfProtocol(l.Group.Protocol); version >= assign.V0; version-- {
		offered = append(offered, groupmember.Protocol{Name: protocolPrefix + protocols()[version], Metadata: metadata.Encode(version)})
	}
	join(offered...)
}

func (l *loop) applyAssignment(a assign.Assignment, generation int32, version assign.Version, memberID string) {
	before, _ := l.watch()
	l.rebalancing = false
	l.mismatch = a.ConfigMismatch
	l.eager = version == assign.V0
	l.refusedSince = time.Time{}
	var problem error
	if a.ConfigMismatch {
		a.ConfigOffset = l.assignment.ConfigOffset
		a.Delay = l.Group.HeartbeatInterval
		problem = fmt.Errorf("the leader %s cannot read the config topic", a.LeaderURL)
	}
	l.assignment = a
	if l.eager {
		clear(l.owned)
	}
	for _, id := range a.Revoked {
		delete(l.owned, id)
	}
	for _, id := range a.Jobs {
		l.owned[id] = true
	}
	// The coordinator repeats an assignment if a follower joins again with nothing new to report.
	if generation != before.generation {
		l.rejoinTimer = nil
		if a.Delay > 0 {
			l.rejoinTimer = time.After(a.Delay)
		}
		l.Log.Info("joined the group", "generation", generation, "leader", a.LeaderURL, "added", len(a.Jobs), "revoked", len(a.Revoked), "jobs", len(l.owned))
	}
	term := 0
	var round roundResult
	if a.Leader == memberID {
		if before.term == 0 {
			l.terms++
		}
		term = l.terms
		round = l.finishRound(generation)
	} else {
		l.assignor.forget()
	}
	l.update(func(v *view) {
		v.stable = len(a.Revoked) == 0
		v.problem = problem
		v.term = term
		v.owners = round.owners
		v.withoutOwners = round.withoutOwners
		if term > 0 && !round.revokes && !a.ConfigMismatch {
			v.stoppedOffset = a.ConfigOffset
		}
		v.leaderURL = a.LeaderURL
		v.generation = generation
		v.signed = version == assign.V2 || (l.Group != nil && l.Group.RequireSignatures)
		v.configOffset = a.ConfigOffset
	})
	select {
	case <-l.ready:
	default:
		close(l.ready)
	}
	if len(a.Revoked) > 0 {
		l.rejoin("jobs were revoked")
	}
}

// finishRound corrects the statuses that no worker is left to correct, and returns the round's result.
func (l *loop) finishRound(generation int32) roundResult {
	round := l.assignor.result()
	for _, id := range round.waiting {
		l.statuses.Abandon(id, generation)
	}
	if snapshot := l.configs.Snapshot(); !l.mismatch && snapshot.JobsVersion <= l.assignment.ConfigOffset {
		l.statuses.Prune(snapshot)
	}
	return round
}

// stepDown ends a term in which another producer has fenced this leader's. The rebalance shows
// which worker is the leader.
func (l *loop) stepDown(term int) {
	if v, _ := l.watch(); v.term == term {
		l.rejoin("the leader's producer was fenced")
		l.update(func(v *view) { v.term = 0 })
	}
}
