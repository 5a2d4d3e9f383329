package config

import "time"

// Streams holds the keys of streams groups (KIP-1071) that no group can override.
type Streams struct {
	MaxSize int `key:"group.streams.max.size"`
}

// StreamsGroup is the configuration of one streams group.
type StreamsGroup struct {
	SessionTimeout        time.Duration `key:"streams.session.timeout.ms"`
	HeartbeatInterval     time.Duration `key:"streams.heartbeat.interval.ms"`
	AssignmentInterval    time.Duration `key:"streams.assignment.interval.ms"`
	InitialRebalanceDelay time.Duration `key:"streams.initial.rebalance.delay.ms"`
	TaskOffsetInterval    time.Duration `key:"streams.task.offset.interval.ms"`
	StandbyReplicas       int           `key:"streams.num.standby.replicas"`
	RackAwareTags         []string      `key:"streams.rack.aware.assignment.tags"`
	AcceptableRecoveryLag int64         `key:"streams.acceptable.recovery.lag"`
}

// StreamsGroup resolves the configuration of a streams group from what is set on it.
func (b *Broker) StreamsGroup(overrides map[string]string) StreamsGroup {
	var g StreamsGroup
	fill(&g, b.groupValues(overrides))
	return g
}
