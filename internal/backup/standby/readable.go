package standby

import (
	"context"
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// The follower lets clients read a topic by setting kafka.RestoreReadableKey (invariant 10). It does so when each
// partition has been loaded up to a point that has all its records, so that nobody takes a part of the first load for
// the whole. The controller deletes the key when it resets a partition. A reader therefore gets retriable errors
// until the reload has ended, also if the follower is killed in between. A topic that gets more partitions stays
// readable, because they are only behind, as any partition can be.
//
// These topics stay closed:
//
//   - One that holds the state of a service or a Streams application. A program that was started too early would load
//     it, and act on it while the original still runs at the source.
//   - One whose records the backup does not copy, because it would look empty.
//   - One that a group of the backup would process here, because it is not closed. See groups_follow.go.
//   - One that the standby may protect less than the source does. See readable_acls.go.
//   - One that a source with an authorizer has deleted. The point's ACLs may then be meant for a new topic of that name.

// readability is what a session has done with kafka.RestoreReadableKey of a topic.
type readability int8

const (
	// readabilityUnknown lasts until the session has written the key. It does not trust a description, because the
	// broker may not have applied the last change of an earlier session yet.
	readabilityUnknown readability = iota
	openToReaders
	closedToReaders
)

// readers opens and closes the topics of a round to readers.
type readers struct {
	round  *round
	groups *groupFollower
	// allowed are the current topics that clients may read once they are loaded.
	allowed []*topic
}

// closeDeleted comes before the point's ACLs are applied.
func (x *readers) closeDeleted(ctx context.Context) error {
	r := x.round
	if r.leavesReaders || !r.point.Access.Authorizer {
		return nil
	}
	deleted := slices.DeleteFunc(deletedAtSource(r.topics, r.point), func(t *topic) bool { return !r.selects(t.Name) })
	return x.set(ctx, deleted, closedToReaders)
}

// closeForbidden comes before the point's records are imported.
func (x *readers) closeForbidden(ctx context.Context) error {
	r := x.round
	if r.leavesReaders {
		return nil
	}
	isInternal := archive.InternalTopics(r.point)
	ofOpenGroups := x.groups.unreadableTopics()
	var forbidden, candidates []*topic
	for _, t := range r.current {
		if saved := r.point.Topics[t.source]; saved.Kind != state.Copied || isInternal(saved) || ofOpenGroups[t.Name] {
			forbidden = append(forbidden, t)
		} else {
			candidates = append(candidates, t)
		}
	}
	unprotected, err := r.protection.findUnprotected(ctx, r, candidates)
	if err != nil {
		return err
	}
	for _, t := range candidates {
		if unprotected[t] {
			forbidden = append(forbidden, t)
		} else {
			x.allowed = append(x.allowed, t)
		}
	}
	return x.set(ctx, forbidden, closedToReaders)
}

// openLoaded comes after the log starts are raised, so that a reader begins where it would at the source.
func (x *readers) openLoaded(ctx context.Context) error {
	var loaded []*topic
	for _, t := range x.allowed {
		partitions := t.partitions[:x.round.point.Topics[t.source].Partitions]
		for _, p := range partitions {
			p.wasLoaded = p.wasLoaded || p.hasAllOf(x.round.pointPartition(p))
		}
		if !slices.ContainsFunc(partitions, func(p *partition) bool { return !p.wasLoaded }) {
			loaded = append(loaded, t)
		}
	}
	return x.set(ctx, loaded, openToReaders)
}

// hasAllOf reports whether the partition has all that a follower can import of the source's log at a point.
func (p *partition) hasAllOf(saved state.Partition) bool {
	reachedEnd := max(p.next, saved.Start) >= saved.FinishedEnd()
	return reachedEnd && saved.Missing() == 0 && !p.awaitsReload
}

// topicsPerChange keeps a request far below the controller's limit for one batch of records.
const topicsPerChange = 500

// set writes the key of those topics for which the session has not written that state yet.
func (x *readers) set(ctx context.Context, topics []*topic, wanted readability) error {
	change := client.Unset(kafka.RestoreReadableKey)
	if wanted == openToReaders {
		change = client.Set(kafka.RestoreReadableKey, "true")
	}
	pending := slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return t.readability == wanted })
	for some := range slices.Chunk(pending, topicsPerChange) {
		if err := x.round.confirmFollowed(ctx, some...); err != nil {
			return err
		}
		changes := client.ConfigChanges{}
		for _, t := range some {
			changes[client.TopicConfigs(t.Name)] = []client.ConfigChange{change}
		}
		if err := x.round.cluster.Admin.AlterConfigs(ctx, changes); err != nil {
			return fmt.Errorf("change %s: %w", kafka.RestoreReadableKey, err)
		}
		for _, t := range some {
			t.readability = wanted
		}
	}
	return nil
}
