package balance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance/plan"
	"barnabas/internal/protocol/adminconn"
)

// metadataLag is how long a broker's metadata may take to show what the controller has done.
const metadataLag = 10 * time.Second

// finish checks that the reassignments ended at their targets, since a cancelled one ends too,
// and elects the preferred leaders.
func (u *run) finish(ctx context.Context, elect func(*Partition) bool) error {
	var s *State
	var missed []plan.Move
	for start := time.Now(); ; {
		if err := u.retry(ctx, func() (err error) { s, err = u.readTopics(ctx, nil); return err }); err != nil {
			return err
		}
		missed = slices.DeleteFunc(slices.Clone(u.ended), func(m plan.Move) bool {
			p := s.Partition(partitionOf(m))
			return p == nil || slices.Equal(p.Replicas, m.Target)
		})
		if len(missed) == 0 || time.Since(start) > metadataLag {
			break
		}
		if !retry.Sleep(ctx, maxPause/4) {
			return ctx.Err()
		}
	}
	u.result.Moved = len(u.ended) - len(missed)
	for _, m := range missed {
		u.result.Failed = append(u.result.Failed, fmt.Sprintf("%s: its reassignment was cancelled or changed by someone else", m.Partition))
	}
	moved := map[client.TopicPartition]bool{}
	for _, m := range u.ended {
		moved[partitionOf(m)] = true
	}
	var misled []client.TopicPartition
	for i := range s.Partitions {
		if p := &s.Partitions[i]; p.NeedsElection() && (moved[p.TopicPartition] || elect(p)) {
			misled = append(misled, p.TopicPartition)
		}
	}
	for chunk := range slices.Chunk(misled, changesPerRequest) {
		if err := u.retry(ctx, func() error { return u.elect(ctx, chunk) }); err != nil {
			return err
		}
	}
	return nil
}

// NeedsElection reports whether the preferred replica could lead and does not.
func (p *Partition) NeedsElection() bool {
	return p.Leader >= 0 && !p.Moving() && len(p.Replicas) > 0 && p.Leader != p.Replicas[0] && slices.Contains(p.ISR, p.Replicas[0])
}

func (u *run) elect(ctx context.Context, partitions []client.TopicPartition) error {
	elected, err := u.Admin.ElectLeaders(ctx, client.PreferredElection, partitions...)
	for _, changed := range elected {
		if changed {
			u.result.Elected++
		}
	}
	for _, err := range adminconn.SplitErrors(err) {
		if !errors.Is(err, kerr.PreferredLeaderNotAvailable) && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return err
		}
	}
	return nil
}

// removeThrottles removes the throttles of this package from the topics of s and from the live
// brokers. What another run is using stays.
func (r *Runner) removeThrottles(ctx context.Context, s *State) error {
	return r.retry(ctx, func() error {
		running, err := r.Admin.ListPartitionReassignments(ctx)
		if err != nil {
			return err
		}
		if err := r.releaseReplicas(ctx, s.Topics(), running); err != nil {
			return err
		}
		if own, err := r.ownReassignments(ctx, running); err != nil || len(own) > 0 {
			return err
		}
		now, err := ReadState(ctx, r.anyBroker(), []string{})
		if err != nil {
			return err
		}
		for id := range r.rated {
			if !now.IsLive(id) {
				r.warnOnce("Broker %d is down and keeps its throttle rate. Run barnabas cluster rebalance --cancel when it is back.", id)
			}
		}
		_, err = r.setRates(ctx, now.LiveIDs(), "")
		return err
	})
}

// ownReassignments returns the running reassignments that a Runner has started.
func (r *Runner) ownReassignments(ctx context.Context, running reassignments) (own []client.TopicPartition, err error) {
	var topics []string
	for tp := range running {
		topics = append(topics, tp.Topic)
	}
	sorting.Sort(topics)
	existing, err := r.readLists(ctx, slices.Compact(topics))
	for tp := range existing.throttled() {
		if _, ok := running[tp]; ok {
			own = append(own, tp)
		}
	}
	return own, err
}

// Cancel cancels the reassignments that runs have started, removes their throttles, and returns
// how many it cancelled. Partitions that have moved stay where they are. A reassignment whose
// cancellation would delete a needed copy keeps running, and the error names it.
func (r *Runner) Cancel(ctx context.Context) (cancelled int, err error) {
	var s *State
	var refused []Risk
	err = r.retry(ctx, func() error {
		running, err := r.Admin.ListPartitionReassignments(ctx)
		if err != nil {
			return err
		}
		own, err := r.ownReassignments(ctx, running)
		if err != nil {
			return err
		}
		refused, err = r.refusals(ctx, Cancellations(running, own))
		if err != nil {
			return err
		}
		own = slices.DeleteFunc(own, func(tp client.TopicPartition) bool {
			return slices.ContainsFunc(refused, func(risk Risk) bool { return risk.Partition == tp })
		})
		failures := adminconn.SplitErrors(r.Admin.CancelPartitionReassignments(ctx, own...))
		for _, err := range failures {
			if !errors.Is(err, kerr.NoReassignmentInProgress) {
				return err
			}
		}
		cancelled += len(own) - len(failures)
		s, err = ReadState(ctx, r.anyBroker(), nil)
		return err
	})
	if err != nil {
		return cancelled, err
	}
	if err := r.removeThrottles(ctx, s); err != nil || len(refused) == 0 {
		return cancelled, err
	}
	return cancelled, fmt.Errorf("moves that were cancelled: %d; moves that keep running: %d, such as %w", cancelled, len(refused), &refused[0])
}
