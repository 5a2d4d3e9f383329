package sharestate

import (
	"strconv"
	"strings"

	"barnabas/internal/protocol/kafka"
)

// CoordinatorKey returns the key as FindCoordinator names it: group:topicId:partition. Its
// hash selects the partition of __share_group_state.
func (k Key) CoordinatorKey() string {
	return k.Group + ":" + k.TopicID.String() + ":" + strconv.Itoa(int(k.Partition))
}

// ParseCoordinatorKey is the inverse of CoordinatorKey. It splits at the last two colons,
// because a group id may contain colons (KAFKA-20183).
func ParseCoordinatorKey(text string) (Key, bool) {
	parts := strings.Split(text, ":")
	n := len(parts)
	if n < 3 {
		return Key{}, false
	}
	group := strings.Join(parts[:n-2], ":")
	topic, badTopic := kafka.ParseUUID(parts[n-2])
	partition, badPartition := strconv.ParseInt(parts[n-1], 10, 32)
	if badTopic != nil || badPartition != nil || strings.TrimSpace(group) == "" {
		return Key{}, false
	}
	return Key{Group: group, TopicID: topic, Partition: int32(partition)}, true
}
