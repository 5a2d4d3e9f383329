package kafka

import "strconv"

// Keys of a topic's configuration that only CreateTopics accepts, and that are not stored. With
// them a restore creates the topic that its copied segments belong to.
const (
	RestoreTopicIDKey     = "barnabas.restore.topic.id"
	RestoreLeaderEpochKey = "barnabas.restore.leader.epoch"
)

// MaxRestoreLeaderEpoch is the highest first leader epoch. It leaves a billion elections.
const MaxRestoreLeaderEpoch LeaderEpoch = 1 << 30

// RestoreInProgressKey is the key that holds a topic for a restore. It is stored, can be set only by
// CreateTopics, and is removed like any other key. A held topic takes imports and no other writes.
// It serves no reader without RestoreReadableKey.
const RestoreInProgressKey = "barnabas.restore.in.progress"

// RestoreFollowsKey marks a held topic as that of a standby. Its value is the id of the source's topic.
// Brokers compact such a topic, and its partitions can be emptied to load them again.
const RestoreFollowsKey = "barnabas.restore.follows"

// RestoreReadableKey lets clients read a followed topic. The standby's follower sets it when the topic is loaded,
// and the controller deletes it when it resets a partition. It has no effect on any other topic.
const RestoreReadableKey = "barnabas.restore.readable"

// RestoreFirstEpochPrefix begins each RestoreFirstEpochKey.
const RestoreFirstEpochPrefix = "barnabas.restore.first.epoch."

// RestoreFirstEpochKey returns the topic key that has the first valid leader epoch of a partition. Setting it to
// the next leader epoch resets a partition of a followed topic: the controller begins that epoch, and each
// replica empties a log from before it. The key stays for the topic's life, and is never described.
func RestoreFirstEpochKey(partition int32) string {
	return RestoreFirstEpochPrefix + strconv.Itoa(int(partition))
}

// RestoreEndPrefix begins each RestoreEndKey.
const RestoreEndPrefix = "barnabas.restore.end."

// RestoreEndKey returns the topic key that says where the imported records of a partition end, and which offset its
// first new record gets (offsetgap.End). It can be set only while the topic is held, and takes effect with the
// release. The key stays for the topic's life, and is never described.
func RestoreEndKey(partition int32) string {
	return RestoreEndPrefix + strconv.Itoa(int(partition))
}

// StandbyStateTopic is the compacted topic in which a standby keeps its state. It describes only its own
// cluster, so it is not backed up.
const StandbyStateTopic = "__barnabas_standby"

// StandbyPointsTopic is the topic in which a standby keeps what a promotion would otherwise read from the backup. It
// has records and ACLs of other topics, so its use needs ALTER on the cluster too. It is not backed up.
const StandbyPointsTopic = "__barnabas_standby_points"

// IsStandbyTopic reports whether a topic is one in which a standby keeps its own data.
func IsStandbyTopic(name string) bool { return name == StandbyStateTopic || name == StandbyPointsTopic }

// StandbyKey is a key of StandbyStateTopic. While it is true, brokers create no topic automatically, because
// such a topic would block the source's topic of that name.
const StandbyKey = "barnabas.standby"

// StandbyGroupKey is the group key with which a standby marks the groups of its backup. It is never backed up.
const StandbyGroupKey = "barnabas.standby.group"

// The values of StandbyGroupKey.
const (
	// GroupFollowed takes no member, and only ImportClientID changes its offsets.
	GroupFollowed = "followed"
	// GroupPromoted is open, except that only ImportClientID changes its offsets in followed topics.
	GroupPromoted = "promoted"
)

// ProducerIDFloorKey is the cluster-wide broker key that has the lowest producer id to issue. A restore raises it
// above the ids of its source.
const ProducerIDFloorKey = "barnabas.producer.id.floor"

// MaxProducerIDFloor is the highest value of ProducerIDFloorKey. It leaves half of all ids.
const MaxProducerIDFloor ProducerID = 1 << 62

// RestoreGapsKey is the key in which a restore records the offsets that it has left unused (package
// offsetgap). DescribeConfigs lists it only if the request names it. It is no setting, so tools that copy
// or reconcile the configurations of topics should not see it.
const RestoreGapsKey = "barnabas.restore.gaps"

// ImportClientID is the client id that makes a Produce request an import, whose batches keep their offsets.
const ImportClientID = "__barnabas_import"

// FeatureImport is the feature by which a broker declares that it serves imports. It is listed only in
// ApiVersions responses to ImportClientID, and is never registered or finalized.
const FeatureImport = "barnabas.import"

// ImportLevel is the level of FeatureImport at which a broker takes imports, serves empty batches so that every common
// client gets past them, serves the readers of a standby, and honors all keys of this file. A restore refuses a broker
// below it.
const ImportLevel = 4
