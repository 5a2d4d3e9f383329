package isr

import "barnabas/internal/protocol/kafka"

// HighWatermark is the offset below which records are committed.
func (l *Leader) HighWatermark() kafka.Offset { return l.highWatermark }

// ISR is the committed in-sync set. The caller does not change it.
func (l *Leader) ISR() []kafka.BrokerID { return l.isr }

// PartitionEpoch is that of the last registration that the leader knows.
func (l *Leader) PartitionEpoch() kafka.PartitionEpoch { return l.partitionEpoch }
