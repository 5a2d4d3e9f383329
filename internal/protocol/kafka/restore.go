package kafka

// Keys of a topic's configuration that only CreateTopics accepts, and that are not stored. With
// them a restore creates the topic that its copied segments belong to.
const (
	RestoreTopicIDKey     = "barnabas.restore.topic.id"
	RestoreLeaderEpochKey = "barnabas.restore.leader.epoch"
)

// MaxRestoreLeaderEpoch is the highest first leader epoch. It leaves a billion elections.
const MaxRestoreLeaderEpoch LeaderEpoch = 1 << 30
