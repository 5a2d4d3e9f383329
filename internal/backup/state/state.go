package state

import (
	"maps"
	"slices"
	"strings"
	"time"

	"barnabas/internal/protocol/kafka"
)

// Point is a restore point: one cut through a cluster.
type Point struct {
	Header
	*State
}

// Header is what a listing shows of a restore point.
type Header struct {
	Number int64 `json:"number"`
	// The point has what was acknowledged before Began, and nothing that was written after Ended.
	// Both are by the backup's clock.
	Began time.Time `json:"began"`
	Ended time.Time `json:"ended"`
	// IdleUntil is when the last round began that found no change since the point before. It is zero
	// if there was no such round, or the backup has been restarted since.
	IdleUntil time.Time `json:"idleUntil,omitzero"`
	// Lacks says what could not be read. A point without any is complete.
	Lacks []string `json:"lacks,omitempty"`
	// Notes are events of this round that leave the point complete, such as a truncation.
	Notes []string `json:"notes,omitempty"`
}

// MaxPause is the time after which "barnabas backup" writes a point although nothing has changed. Without
// that, a reader could not tell an idle cluster from a backup that has stopped. It is well below the
// minute after which a second instance takes over.
const MaxPause = 30 * time.Second

// LacksCut is the prefix of the entry in Header.Lacks which says that the round has not read all partitions to their
// ends.
const LacksCut = "the newest positions and transactions"

// These begin the entries of Header.Lacks about records that the backup has no permission for. A topic's name and a
// colon follow the last two.
const (
	LacksHiddenTopics = "the topics that the principal may not describe"
	LacksHiddenTopic  = "any topic with a name such as "
	LacksRecords      = "the records of topic "
)

// IsCut reports whether the point's round has read to its end each partition that the backup may read.
// The point can still lack what the backup has no permission for.
func (h Header) IsCut() bool {
	return !slices.ContainsFunc(h.Lacks, func(lack string) bool { return strings.HasPrefix(lack, LacksCut) })
}

// State is a cluster at a restore point. The values of its maps are replaced, and never changed in place.
type State struct {
	Cluster    Cluster
	Topics     map[ID]Topic
	Partitions map[PartitionID]Partition
	// Segments has the ids of the finished remote segments of each partition of a Tiered topic.
	Segments map[PartitionID][]ID
	// Groups has the groups that have a configuration or FirstEnds.
	Groups    map[string]Group
	Positions map[PositionKey]Position
	Access    Access
	// Deleted has the topics that only earlier points have.
	Deleted map[ID]Deleted
	// Lost has the ranges that were never copied, oldest first, for the backup's retention.
	Lost map[PartitionID][]LostRange
}

// New returns an empty state whose maps can be written.
func New() *State { return new(State).Clone() }

// Clone returns a state with maps of its own, which can be written. It shares their values.
func (s *State) Clone() *State {
	return &State{
		Cluster:    s.Cluster,
		Topics:     cloneTable(s.Topics),
		Partitions: cloneTable(s.Partitions),
		Segments:   cloneTable(s.Segments),
		Groups:     cloneTable(s.Groups),
		Positions:  cloneTable(s.Positions),
		Access:     s.Access,
		Deleted:    cloneTable(s.Deleted),
		Lost:       cloneTable(s.Lost),
	}
}

func cloneTable[K comparable, V any](table map[K]V) map[K]V {
	if table == nil {
		return map[K]V{}
	}
	return maps.Clone(table)
}

// TopicNamed returns the topic that has a name. It does not look at deleted topics.
func (s *State) TopicNamed(name string) (ID, Topic, bool) {
	for id, topic := range s.Topics {
		if topic.Name == name {
			return id, topic, true
		}
	}
	return ID{}, Topic{}, false
}

// Cluster is what a point knows of the cluster as a whole.
type Cluster struct {
	ID string `json:"id"`
	// InternalTopics identify a cluster whose successor was formatted with the same cluster id.
	InternalTopics []ID `json:"internalTopicIds,omitempty"`
	// Defaults are the dynamic defaults of all brokers. Withheld names those that are secret.
	Defaults map[string]string `json:"defaults,omitempty"`
	Withheld []string          `json:"withheld,omitempty"`
	// Brokers has the settings of the broker with the lowest id.
	Brokers BrokerSettings `json:"brokers,omitzero"`
	// MayRepeat is set if the groups' offsets were read with OffsetFetch, and not from __consumer_offsets. They may
	// then be older than the transactions, so an exactly-once application may repeat records after a restore.
	MayRepeat bool `json:"mayRepeat,omitempty"`
	// Undecided is that of the last cut. It is nil in the points of 0.4, which did not check it.
	Undecided *Undecided `json:"undecided,omitempty"`
	// Chosen is set by "barnabas backup", whose user chooses the topics. The points of "cluster backup", a command of
	// 0.3 to 0.5, lack it. They have the records of compacted topics, and only name the remote segments of tiered ones.
	Chosen bool `json:"chosen,omitempty"`
	// IntervalMs is the time between rounds. It is set only by a backup that keeps to MaxPause.
	IntervalMs int64 `json:"intervalMs,omitempty"`
	// Skipped names the topics that have committed offsets and are not in the state, in order.
	Skipped []string `json:"skipped,omitempty"`
	// LastCopy is the highest number that a copy has had.
	LastCopy Copy `json:"lastCopy,omitempty"`
}

// Kind says where the records of a topic are.
type Kind string

// The kinds of topics.
const (
	Copied      Kind = "copied"      // in the backup
	Tiered      Kind = "tiered"      // in remote segments; only in points without Cluster.Chosen
	Unprotected Kind = "unprotected" // only on the brokers
	// Followed is __consumer_offsets, whose records become Positions. It is not restored as a topic.
	Followed Kind = "followed"
)

// Role is what a compacted topic holds. It is empty for ordinary records.
type Role string

// The roles of topics.
const (
	Schemas        Role = "schemas"
	ConnectOffsets Role = "connect-offsets"
	ConnectConfigs Role = "connect-configs"
	ConnectStatus  Role = "connect-status"
)

// Topic is a topic at a restore point.
type Topic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
	Replicas   int    `json:"replicationFactor"`
	// LeaderEpoch is the highest of the partitions of a Tiered topic.
	LeaderEpoch kafka.LeaderEpoch `json:"leaderEpoch,omitempty"`
	// Configs are set on the topic. Inherited has the values of KeptKeys and TunedKeys that come from the brokers.
	Configs   map[string]string `json:"configs,omitempty"`
	Inherited map[string]string `json:"inherited,omitempty"`
	Kind      Kind              `json:"records"`
	// Reason says why the records are unprotected, or for a tiered topic why its new records are.
	Reason string `json:"reason,omitempty"`
	Role   Role   `json:"role,omitempty"`
}

// KeptKeys returns the keys that decide which records a topic keeps. Other defaults of the new
// cluster must not delete what a restore brings back.
func KeptKeys() []string { return []string{"cleanup.policy", "retention.bytes", "retention.ms"} }

// TunedKey is a key whose inherited value a point has only if it is not Apache Kafka's default. The source's
// operator or vendor has then chosen it, and its applications may depend on it.
type TunedKey struct {
	Name, Default string
	// OfCompaction is set if it decides what compaction removes, which also matters before the cluster's
	// dynamic defaults are restored. Any other key is left to those, if it comes from them.
	OfCompaction bool
}

// TunedKeys returns the keys of that kind.
func TunedKeys() []TunedKey {
	return []TunedKey{
		{Name: "compression.type", Default: "producer"},
		{Name: "delete.retention.ms", Default: "86400000", OfCompaction: true},
		{Name: "max.compaction.lag.ms", Default: "9223372036854775807", OfCompaction: true},
		{Name: "max.message.bytes", Default: "1048588"},
		{Name: "message.timestamp.after.max.ms", Default: "3600000"},
		{Name: "message.timestamp.type", Default: "CreateTime"},
		{Name: "min.compaction.lag.ms", Default: "0", OfCompaction: true},
	}
}

// Deleted is a topic that has been deleted, or is no longer visible to the backup.
type Deleted struct {
	Name string `json:"name"`
	// LastPoint is the newest point that has it, and Noticed the time of the next.
	LastPoint int64     `json:"lastPoint"`
	Noticed   time.Time `json:"noticed"`
}

// Group is what a point has of a group besides its positions.
type Group struct {
	Configs map[string]string `json:"configs,omitempty"`
	// FirstEnds has the end of each partition of a topic before the group's first known commit in that topic. It has
	// only topics with a partition in which the group has no offset; see State.UnwantedEnds.
	FirstEnds map[ID][]kafka.Offset `json:"firstEnds,omitempty"`
}

// PositionKey names a position. Share distinguishes a share group's start offset from a committed offset.
type PositionKey struct {
	Group     string `json:"group"`
	Topic     ID     `json:"topic"`
	Partition int32  `json:"partition"`
	Share     bool   `json:"share,omitempty"`
}

// Position is a committed offset, or a start offset of a share group.
type Position struct {
	Offset   kafka.Offset `json:"offset"`
	Metadata string       `json:"metadata,omitempty"`
}

// NoStart is the offset of a share group's partition whose start offset is unknown.
const NoStart kafka.Offset = -1

// Access is who may do what in a cluster.
type Access struct {
	// Authorizer is set if the cluster has one, and ACLsUnknown if its ACLs could not be read.
	Authorizer  bool    `json:"authorizer,omitempty"`
	ACLsUnknown bool    `json:"aclsUnknown,omitempty"`
	ACLs        []ACL   `json:"acls,omitempty"`
	Quotas      []Quota `json:"quotas,omitempty"`
	// Users are the names of the SCRAM users. Their credentials cannot be exported.
	Users []string `json:"scramUsers,omitempty"`
}

// ACL has the fields of client.ACL.
type ACL struct {
	ResourceType string `json:"resourceType"`
	ResourceName string `json:"resourceName"`
	PatternType  string `json:"patternType"`
	Principal    string `json:"principal"`
	Host         string `json:"host"`
	Operation    string `json:"operation"`
	Permission   string `json:"permission"`
}

// Quota is the quotas of one entity. A nil name is the default of its type.
type Quota struct {
	Entity map[string]*string `json:"entity"`
	Values map[string]float64 `json:"values"`
}
