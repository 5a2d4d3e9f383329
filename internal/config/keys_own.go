package config

import "barnabas/internal/protocol/kafka"

// ownKeys are the keys of a node that Apache Kafka 4.4 does not have.
func ownKeys() []Key {
	return []Key{
		{"barnabas.admin.listener", String, defaultAdminListener, nil, Medium, ReadOnly, Honoured, public, nil},
		{"barnabas.admin.remote.debug.enable", Boolean, "true", nil, Low, ReadOnly, Honoured, public, nil},
		{"barnabas.admin.security.file", String, "", nil, Medium, ReadOnly, Honoured, public, nil},
		{"barnabas.audit.file", String, "", nil, Medium, ReadOnly, Honoured, public, nil},
		{"barnabas.audit.file.bytes", Long, "104857600", atLeast(-1), Low, ReadOnly, Honoured, public, nil},
		{"barnabas.clock.guard.enable", Boolean, "true", nil, Low, ReadOnly, Honoured, public, nil},
		{"barnabas.fast.failover.enable", Boolean, "true", nil, Medium, ReadOnly, Honoured, public, nil},
		{"barnabas.jaas.file", String, null, nil, Medium, ReadOnly, Honoured, public, nil},
		{"barnabas.log.dir.private.enable", Boolean, "true", nil, Low, ReadOnly, Honoured, public, nil},
		{"barnabas.oauthbearer.allowed.urls", List, "", nil, Medium, ReadOnly, Honoured, public, nil},
		{"barnabas.offsets.added.partitions.enable", Boolean, "true", nil, Low, ReadOnly, Honoured, public, nil},
		{kafka.ProducerIDFloorKey, Long, "0", between(0, float64(kafka.MaxProducerIDFloor)), Low, ClusterWide, Honoured, public, nil},
		{acceptedLossesKey, List, "", nil, Low, ReadOnly, Honoured, public, nil},
		{"barnabas.scrub.bytes.per.second", Long, "16777216", atLeast(1024), Low, ReadOnly, Honoured, public, nil},
		{"barnabas.scrub.enable", Boolean, "true", nil, Medium, ReadOnly, Honoured, public, nil},
		{"barnabas.scrub.interval.ms", Long, "86400000", atLeast(10), Low, ReadOnly, Honoured, public, nil},
		{"barnabas.share.auto.offset.reset", String, "earliest", offsetReset(), Medium, ClusterWide, Honoured, public, nil},
		{"barnabas.share.isolation.level", String, "read_committed", oneOf("read_committed", "read_uncommitted"), Medium, ClusterWide, Honoured, public, nil},
		{soleReplicaSyncKey, Boolean, "true", nil, Medium, ReadOnly, Honoured, public, nil},
		{backoffBoundKey, Int, "60000", between(0, 3600000), Medium, ClusterWide, Honoured, public, nil},
	}
}

// backoffKeys are the group keys of KIP-1395, which Apache Kafka 4.4 does not have.
func backoffKeys() []Key {
	return link([]linkedKey{
		{backoffModeKey, String, "exponential", oneOfFold("off", "fixed", "exponential"), nil, Medium, Honoured, public},
		{backoffKey, Int, "2000", atLeast(0), nil, Medium, Honoured, public},
		{maxBackoffKey, Int, "60000", atLeast(0), from(backoffBoundKey), Medium, Honoured, public},
	})
}

// ownGroupKeys are the group keys of Barnabas. They are internal, so an ordinary group is described as
// by Apache Kafka.
func ownGroupKeys() []Key {
	return link([]linkedKey{
		{kafka.StandbyGroupKey, String, "", oneOf("", kafka.GroupFollowed, kafka.GroupPromoted), nil, Low, Honoured, internal},
	})
}

// ownTopicKeys are the topic keys of Barnabas. They are internal, so an ordinary topic is described as
// by Apache Kafka.
func ownTopicKeys() []Key {
	return link([]linkedKey{
		{kafka.RestoreFollowsKey, String, "", nil, nil, Low, Honoured, internal},
		{kafka.RestoreGapsKey, String, "", nil, nil, Low, Honoured, internal},
		{kafka.RestoreInProgressKey, Boolean, "false", nil, nil, Low, Honoured, internal},
		{kafka.StandbyKey, Boolean, "false", nil, nil, Low, Honoured, internal},
		{kafka.RestoreReadableKey, Boolean, "false", nil, nil, Low, Honoured, internal},
	})
}

// defaultAdminListener is loopback: metrics, health and profiles are not for
// everyone.
const defaultAdminListener = "127.0.0.1:9095"

// pluginKeys are keys of Apache's configuration files that its plugins read, so
// that KafkaConfig does not declare them.
func pluginKeys() []Key {
	return []Key{
		{"super.users", String, null, nil, Medium, ReadOnly, Honoured, public, nil},
		{"allow.everyone.if.no.acl.found", Boolean, "false", nil, Medium, ReadOnly, Honoured, public, nil},
		{"metrics.jmx.include", String, null, nil, Low, ReadOnly, meaningless, public, nil},
		{"metrics.jmx.exclude", String, null, nil, Low, ReadOnly, meaningless, public, nil},
	}
}

// dynamicOnlyKeys can be set on a running broker only and are shown only then
// (class QuotaConfig).
func dynamicOnlyKeys() []Key {
	const unlimited = "9223372036854775807"
	return []Key{
		{"follower.replication.throttled.rate", Long, unlimited, atLeast(0), Medium, ClusterWide, Honoured, public, nil},
		{"leader.replication.throttled.rate", Long, unlimited, atLeast(0), Medium, ClusterWide, Honoured, public, nil},
		{"replica.alter.log.dirs.io.max.bytes.per.second", Long, unlimited, atLeast(0), Medium, ClusterWide, Honoured, public, nil},
	}
}

// clientMetricsKeys are the keys of a client-metrics resource (class
// ClientMetricsConfigs).
func clientMetricsKeys() []Key {
	return []Key{
		{"interval.ms", Int, "300000", nil, Medium, ClusterWide, Honoured, public, nil},
		{"match", List, "", nil, Medium, ClusterWide, Honoured, public, nil},
		{"metrics", List, "", nil, Medium, ClusterWide, Honoured, public, nil},
	}
}
