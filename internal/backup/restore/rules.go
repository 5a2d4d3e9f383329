package restore

import (
	"barnabas/client"
	"barnabas/internal/backup/state"
)

// Rules say what is wanted where a restore has a choice. The zero value is a restore into new topics, and
// Promotion.Rules returns those that finish the topics of a standby.
type Rules struct {
	// held has the names of the target's topics that the restore takes over, each with the id of the point's topic.
	held map[string]state.ID
	// holdKeys are the keys that a release removes from a topic, besides importer.TopicKey.
	holdKeys []string
	// nameTaken, unless empty, is the format of the problem about a name that another topic has.
	nameTaken string
	// recordsAreLoaded is set if the target has nearly all records, so that their size and age are not measured.
	recordsAreLoaded bool
	// sourceHasStopped is set if the source is known to have nothing that the point lacks.
	sourceHasStopped bool
	// cannotGoBack is set if an earlier point is no remedy.
	cannotGoBack bool
	// allowsNoTopic is set if a restore without any topic has a purpose.
	allowsNoTopic bool

	// replacesPositions lets the planned positions in held topics replace those of the target.
	replacesPositions bool
	// groupsAreClosed is set if the target's groups take positions only from an importer.Admin.
	groupsAreClosed bool
	// drainedShares has the positions of share groups that start at the log end.
	drainedShares map[state.PositionKey]bool

	// omitsACL, unless nil, reports whether an ACL of the point must not be restored.
	omitsACL func(client.ACL) bool
	// confineACLs, unless nil, replaces the ACLs that the target lacks by those that it may get, and explains that.
	confineACLs func(missing, present []client.ACL) (allowed []client.ACL, warnings []string)
	// keepsACLPatterns restores the prefixes and wildcards that apply to selected topics, and no literal copies.
	keepsACLPatterns bool
	// settingsWithTopics restores the cluster's defaults and the readers' configurations with selected topics too.
	settingsWithTopics bool
	// hasNoNextRun makes it an error if the target fails to check a default, because no run would try again.
	hasNoNextRun bool

	// deletions, unless nil, replaces the report of the topics that were deleted before the point.
	deletions *deletionRules
}

// deletionRules leave it to the caller to name the deleted topics, so that only a mass deletion is reported.
type deletionRules struct {
	// counted has the deleted topics that count toward a mass deletion.
	counted map[state.ID]bool
	// loss is the format of its report. It takes the numbers of the deleted and of all topics, and a time.
	loss string
}

func (r Rules) omits(acl client.ACL) bool { return r.omitsACL != nil && r.omitsACL(acl) }
