package apiv3

import (
	"cmp"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

type lagData struct {
	resource
	partitionKey
	memberKey
	Current int64 `json:"current_offset"`
	End     int64 `json:"log_end_offset"`
	Lag     int64 `json:"lag"`
}

type lagSummary struct {
	resource
	GroupID       string  `json:"consumer_group_id"`
	ConsumerID    string  `json:"max_lag_consumer_id"`
	InstanceID    *string `json:"max_lag_instance_id"`
	ClientID      string  `json:"max_lag_client_id"`
	Topic         string  `json:"max_lag_topic_name"`
	Partition     int32   `json:"max_lag_partition_id"`
	Max           int64   `json:"max_lag"`
	Total         int64   `json:"total_lag"`
	Consumer      link    `json:"max_lag_consumer"`
	PartitionLink link    `json:"max_lag_partition"`
}

func (c call) lagPlace(group string, p client.TopicPartition) place {
	return c.groupPlace(group).child("lags", "lag", p.Topic).child("partitions", "partition", p.Partition)
}

// lags returns the lag of each partition that has a committed offset, the greatest first. The end
// of a partition is its last stable offset.
func (c call) lags() (found []lagData, err error) {
	group, members, err := c.members()
	if err != nil {
		return nil, err
	}
	committed, err := c.Admin.ListConsumerGroupOffsets(c.Context(), group)
	partitions := selected(c, committed)
	if err != nil || len(partitions) == 0 {
		return nil, err
	}
	owners := map[client.TopicPartition]client.MemberDescription{}
	for _, m := range members {
		for _, p := range m.Assignment {
			owners[p] = m
		}
	}
	ends, err := c.Admin.ListOffsets(c.Context(), client.LatestOffset.ReadCommitted(), partitions...)
	for _, p := range partitions {
		if end, known := ends[p]; known {
			found = append(found, lagData{
				resource:     c.resource("KafkaConsumerLag", c.lagPlace(group, p)),
				partitionKey: partitionKey(p),
				memberKey:    keyOf(group, owners[p]),
				Current:      committed[p].Offset,
				End:          end,
				Lag:          max(end-committed[p].Offset, 0),
			})
		}
	}
	sorting.SortStableFunc(found, func(a, b lagData) int { return cmp.Compare(b.Lag, a.Lag) })
	return found, backend.IgnoreUnknownTopics(err)
}

func (c call) getLagSummary() (any, error) {
	lags, err := c.lags()
	if err == nil && len(lags) == 0 {
		err = httpd.Errorf(404, "The group has no committed offsets.")
	}
	if err != nil {
		return nil, err
	}
	worst := lags[0]
	total := int64(0)
	for _, l := range lags {
		total += l.Lag
	}
	consumer := c.groupPlace(worst.GroupID).part("consumers")
	if worst.ConsumerID != "" {
		consumer = c.memberPlace(worst.GroupID, worst.ConsumerID)
	}
	return lagSummary{
		resource:      c.resource("KafkaConsumerGroupLagSummary", c.groupPlace(worst.GroupID).part("lag-summary")),
		GroupID:       worst.GroupID,
		ConsumerID:    worst.ConsumerID,
		InstanceID:    worst.InstanceID,
		ClientID:      worst.ClientID,
		Topic:         worst.Topic,
		Partition:     worst.Partition,
		Max:           worst.Lag,
		Total:         total,
		Consumer:      consumer.link(),
		PartitionLink: c.partitionPlace(worst.Topic, worst.Partition).link(),
	}, nil
}
