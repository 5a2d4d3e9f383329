package backup

import (
	"errors"
	"log/slog"
	"regexp"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/remotelog/bucket"
)

// The defaults of Options.
const (
	DefaultInterval      = 5 * time.Second
	DefaultRetention     = 14 * 24 * time.Hour
	DefaultCheckInterval = 5 * time.Minute
)

// ErrOtherCluster is the error that a later round cannot overcome.
var ErrOtherCluster = errors.New("the prefix holds the backups of another cluster")

// Options are the inputs of the backup of one cluster.
type Options struct {
	Cluster *inspect.Cluster
	Bucket  *bucket.Bucket
	Scope   Scope
	// Expected are the parts of Scope.Include that the user has listed, by their text. Each should match a topic.
	Expected map[string]*regexp.Regexp
	// ConnectConfigs includes the records of Connect's configuration and status topics, which can hold passwords.
	ConnectConfigs bool
	// AllowDenied has the settings whose denial is a warning, and leaves a point complete.
	AllowDenied []Setting
	// Retention is how long restore points are kept, and Interval the time from the beginning of a
	// round of Run to the next. Zero stands for the default.
	Retention, Interval time.Duration
	// CheckInterval is the least time between two listings in which Run looks for missing objects. Zero
	// stands for the default. CheckBytesPerDay is how much of the stored batches it reads back, and may be zero.
	CheckInterval    time.Duration
	CheckBytesPerDay int64
	// Log gets events: standing by, truncations, losses, damage, and failures of the upkeep. The results and
	// errors of rounds go to the caller instead. It may be nil.
	Log *slog.Logger
}

// Setting names a kind of state that belongs to no topic, and that a managed service may withhold from all users.
type Setting string

// The kinds of settings.
const (
	ACLs         Setting = "acls"
	Quotas       Setting = "quotas"
	Users        Setting = "users"
	Defaults     Setting = "defaults"
	GroupConfigs Setting = "group.configs"
)

// AllSettings returns the kinds of settings.
func AllSettings() []Setting { return []Setting{ACLs, Quotas, Users, Defaults, GroupConfigs} }

// Scope chooses the topics whose records are copied: those that match Include and not Exclude. The
// expressions are used as they are, so the caller anchors them. Exclude may be nil.
type Scope struct{ Include, Exclude *regexp.Regexp }

// Result is the outcome of a round. The caller must not change it.
type Result struct {
	// Point is the newest restore point. If Written is false, nothing has changed since an earlier
	// round wrote it.
	Point   state.Point
	Written bool
	// Unprotected has the copied topics with records that the point does not protect.
	Unprotected map[state.ID]Exposure
	// Warnings do not make the point incomplete. Each round repeats those that still apply.
	Warnings []string
}

// Exposure is the records that a restore point does not protect.
type Exposure struct {
	Offsets int64
	// Oldest is the time of the oldest of them in any partition, or zero if that is unknown.
	Oldest time.Time
}

// Status is the state of a Runner.
type Status struct {
	// ClusterID is empty until the cluster has responded.
	ClusterID string
	// Standby is set while another instance writes the journal.
	Standby bool
	// Err is the failure of the last round, or nil. UpkeepErr is that of the last merging or expiry.
	Err, UpkeepErr error
	// LastRound is when the last successful round began, and LastComplete the last whose point lacks
	// nothing. An idle round counts too, and so does the journal's newest point at the start.
	LastRound, LastComplete time.Time
	// Point is the newest restore point. Its Number is 0 if there is none.
	Point state.Header
	// Topics and Partitions count those whose records are copied.
	Topics, Partitions int
	// ClusterTopics counts the topics that the backup can see, chosen or not, without the internal ones.
	ClusterTopics int
	// Unprotected is Result.Unprotected of the last successful round, by the topics' names.
	Unprotected map[string]Exposure
	// OldestTransaction is a time before the oldest open transaction began, or zero if none is open.
	OldestTransaction time.Time
	Warnings          []string
	// LostInRetention counts the offsets of the newest point's lost ranges, and LastLoss is when the last
	// of those was noticed. Both outlast a restart.
	LostInRetention int64
	LastLoss        time.Time
	// LostRanges are those ranges, in no order. The slice is replaced, never changed.
	LostRanges []state.LostRange
	// These count since New: successful and failed rounds, written points, bytes of copied batches,
	// offsets that retention deleted before they were copied, and truncated or replaced logs.
	Rounds, Failures, Points, CopiedBytes, Lost, Truncations int64
	// Damage is the result of the last check, and Repaired counts the offsets that were copied again since New.
	Damage   Damage
	Repaired int64
	// Journal has the requests and bytes of the store, and the oldest point. Its counters begin at
	// zero again after a failure of the store.
	Journal journal.Stats
}
