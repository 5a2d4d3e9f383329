package standby

import (
	"log/slog"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/lostrecords"
	"barnabas/internal/backup/state"
	"barnabas/internal/remotelog/bucket"
)

// The defaults of Options.
const (
	DefaultInterval         = 2 * time.Second
	DefaultDeletedRetention = 24 * time.Hour
)

// Options are the inputs of a Follower.
type Options struct {
	// Cluster is the standby, and Backup the store of "barnabas backup".
	Cluster *inspect.Cluster
	Backup  *bucket.Bucket
	// Interval is the time between two looks for a new restore point.
	Interval time.Duration
	// DeletedRetention is how long a topic stays after its deletion at the source.
	DeletedRetention time.Duration
	// Replicas, unless zero, replaces the replication factor of each topic.
	Replicas int
	// Configs replace the settings of each topic.
	Configs map[string]string
	// SkipACLs leaves the standby's ACLs alone.
	SkipACLs bool
	// ReadWithoutACLs lets clients read topics that no ACL protects on the standby, although the source has an authorizer.
	ReadWithoutACLs bool
	Log             *slog.Logger
}

// Phase is what a Follower is doing.
type Phase string

// The phases of a Follower.
const (
	// Starting lasts until the follower knows which other phase applies.
	Starting Phase = "starting"
	// Following means that it applies restore points, or tries to.
	Following Phase = "following"
	// Waiting means that another follower or a promotion writes to the standby.
	Waiting Phase = "waiting"
	// Promoted means that the whole cluster was promoted, so that nothing is followed again.
	Promoted Phase = "promoted"
)

// Status is the state of a Follower. Its slices are replaced, and never changed in place.
type Status struct {
	Phase Phase
	// SourceID is the id of the cluster that the backup is of. It is empty until the backup has been read.
	SourceID string
	// Newest is the newest point that the follower has seen, and Applied the last one that it has applied.
	Newest, Applied state.Header
	// CompleteUpTo is when the newest point began that is a cut, and that was applied without a failure.
	// The standby has what was acknowledged before that time, except records after an open transaction.
	// It is zero until there is such a point.
	CompleteUpTo time.Time
	// Topics and Partitions count what is followed, and PromotedTopics the topics that were promoted by name.
	Topics, Partitions, PromotedTopics int
	// Deleted has the topics that the source has deleted and the standby still has, by name.
	Deleted []DeletedTopic
	// ImportedBytes and Reloads count the batches that this process has imported, and the partitions
	// that it has emptied to load them again.
	ImportedBytes, Reloads int64
	// SourceOnly is about the records that the source has taken under promoted names. It is zero before a promotion.
	SourceOnly lostrecords.Count
	// Failures say in sentences what the last attempt could not apply, although it went on with the rest.
	// Warnings name what is deliberately different on the standby.
	Failures, Warnings []string
	// Err is why the last attempt failed as a whole, or nil.
	Err error
}

// DeletedTopic is a topic that the source has deleted.
type DeletedTopic struct {
	Name string
	// Noticed is when the backup noticed the deletion, and Until when the standby removes the topic at the latest.
	Noticed, Until time.Time
	// NameInUse is set if the source has a new topic of that name, which is not followed while this one stays.
	NameInUse bool
}
