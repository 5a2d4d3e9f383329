package groups

import (
	"context"
	"encoding/json"
	"errors"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops/whyclient"
	"barnabas/internal/services/console/backend"
)

// Why holds a group's recent rebalances, newest first.
type Why struct {
	Rebalances []whyclient.Rebalance `json:"rebalances"`
	// Stuck lists the partitions whose committed offset the coordinator has seen stand still.
	Stuck []StuckPartition `json:"stuck"`
	// Unavailable says why the coordinator gave no report.
	Unavailable string `json:"unavailable"`
}

// StuckPartition is a partition as the coordinator reports it.
type StuckPartition struct {
	Topic        string  `json:"topic"`
	Partition    int32   `json:"partition"`
	Stuck        bool    `json:"stuck"`
	StillSeconds float64 `json:"stillSeconds"`
}

// why first reads the group and its offsets as the user, because the admin listener knows no ACLs.
func why(r *backend.Request) (any, error) {
	d, err := description(r)
	if err != nil {
		return nil, err
	}
	out := Why{Rebalances: []whyclient.Rebalance{}, Stuck: []StuckPartition{}}
	if d.Coordinator < 0 {
		out.Unavailable = "Only classic and consumer groups have a history of rebalances."
		return out, nil
	}
	visible, err := r.Admin.ListConsumerGroupOffsets(r.Context(), d.GroupID)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), 2*stepTimeout)
	defer cancel()
	page, err := whyclient.New(ctx, r.Conn, whyclient.ConsoleAccess(r.AdminTLS, r.AdminAuthorization)).GroupAt(d.Coordinator, d.GroupID)
	var report struct {
		Rebalances []whyclient.Rebalance `json:"rebalances"`
		Partitions []StuckPartition      `json:"partitions"`
	}
	if err == nil {
		err = json.Unmarshal(page, &report)
	}
	switch {
	case errors.Is(err, whyclient.ErrNotBarnabas):
		out.Unavailable = "Only a Barnabas coordinator reports why a group rebalanced. Apache Kafka logs it on the coordinator."
	case errors.Is(err, client.ErrClusterAuthorization):
		out.Unavailable = "Finding the coordinator's admin listener needs the operation DescribeConfigs on the cluster."
	case err != nil:
		out.Unavailable = "The coordinator gave no report: " + err.Error() + "."
	}
	out.Rebalances = append(out.Rebalances, report.Rebalances...)
	for _, p := range report.Partitions {
		at := client.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		if _, ok := visible[at]; ok && p.Stuck && isAssigned(d.Members, at) && len(out.Stuck) < maxPartitions {
			out.Stuck = append(out.Stuck, p)
		}
	}
	return out, nil
}
