package restore

import (
	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Promotion describes the standby that a restore continues. Package standby has brought its topics to the
// restore point, except for the records after open transactions.
type Promotion struct {
	// Topics has the names of the target's topics that the restore may take over, each with the id of
	// the point's topic. One that is not held any more counts as finished.
	Topics map[string]state.ID
	// Deleted has the ids of the topics that the source has deleted, and that the standby still has.
	Deleted map[state.ID]bool
	// Omits reports whether an ACL of the point must not be restored.
	Omits func(client.ACL) bool
	// Confine returns what the standby may get in place of the ACLs that it lacks, and warnings about the differences.
	Confine func(missing, present []client.ACL) (allowed []client.ACL, warnings []string)
	// DrainedShares has the positions of share groups that have finished all records, and so start at the log end.
	DrainedShares map[state.PositionKey]bool
	// SourceHasStopped is set if the source is known to have nothing that the point lacks. No schema
	// id is reserved then, and the plan does not warn of offsets that are issued again.
	SourceHasStopped bool
}

// Rules returns all that a promotion does differently from another restore. Options.Generation must be set too.
func (p Promotion) Rules() Rules {
	return Rules{
		held:             p.Topics,
		holdKeys:         []string{kafka.RestoreFollowsKey, kafka.RestoreReadableKey},
		nameTaken:        "The standby has a topic %s of its own, which a client may have created. Stop its clients and delete it, so that the promotion loads the source's. Or leave it out with --exclude.",
		recordsAreLoaded: true,
		sourceHasStopped: p.SourceHasStopped,
		cannotGoBack:     true,
		// A promotion also ends the following, and earlier ones may have taken all topics.
		allowsNoTopic: true,
		// The groups are closed, so any position in a held topic was set by the follower or an interrupted promotion,
		// which may have used another point.
		replacesPositions: true,
		groupsAreClosed:   true,
		drainedShares:     p.DrainedShares,
		omitsACL:          p.Omits,
		confineACLs:       p.Confine,
		// If the source revoked an ACL later, the standby would delete it too, but would keep a literal copy of it.
		keepsACLPatterns:   true,
		settingsWithTopics: true,
		hasNoNextRun:       true,
		// An operator who removes a deleted topic from the standby confirms the deletion.
		deletions: &deletionRules{
			counted: p.Deleted,
			loss:    "%d of the cluster's %d topics were deleted after %s, and are not promoted. If that was an accident, promote them with --deleted first.",
		},
	}
}
