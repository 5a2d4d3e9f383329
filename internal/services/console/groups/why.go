package groups

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"barnabas/client"
	"barnabas/internal/base/phrase"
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
	// Shares lists the partitions of a share group.
	Shares []SharePartition `json:"shares"`
	// SharesGap says why some leaders' figures are missing from Shares.
	SharesGap string `json:"sharesGap"`
}

// SharePartition is a partition of a share group as its leader reports it. The figures are null
// unless the leader has the partition in memory.
type SharePartition struct {
	Topic       string   `json:"topic"`
	Partition   int32    `json:"partition"`
	InFlight    *int64   `json:"inFlight"`
	Locked      *int64   `json:"locked"`
	Redelivered *int64   `json:"redelivered"`
	Findings    []string `json:"findings"`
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
	leaders, err := leaders(r)
	if err != nil {
		return nil, err
	}
	d, err := description(r, leaders)
	if err != nil {
		return nil, err
	}
	out := Why{Rebalances: []whyclient.Rebalance{}, Stuck: []StuckPartition{}, Shares: []SharePartition{}}
	if d.Coordinator < 0 {
		out.Unavailable = "The cluster does not describe groups of this type."
		return out, nil
	}
	var visible client.Offsets
	if d.Type != shareType {
		visible, err = r.Admin.ListConsumerGroupOffsets(r.Context(), d.GroupID)
		if err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), 2*stepTimeout)
	defer cancel()
	page, err := whyclient.New(ctx, r.Conn, whyclient.ConsoleAccess(r.AdminTLS, r.AdminAuthorization)).GroupAt(d.Coordinator, d.GroupID)
	var report struct {
		Rebalances []whyclient.Rebalance      `json:"rebalances"`
		Partitions []StuckPartition           `json:"partitions"`
		Shares     []whyclient.SharePartition `json:"shares"`
	}
	if page != nil {
		if err != nil {
			out.SharesGap = "A leader gave no report: " + phrase.PlainTimeout(err.Error()) + "."
		}
		err = json.Unmarshal(page, &report)
	}
	switch {
	case errors.Is(err, whyclient.ErrNotBarnabas) && d.Type == shareType:
		out.Unavailable = "Only Barnabas brokers report the records in flight and the rebalances of a share group."
	case errors.Is(err, whyclient.ErrNotBarnabas):
		out.Unavailable = "Only a Barnabas coordinator reports why a group rebalanced. Apache Kafka logs it on the coordinator."
	case errors.Is(err, client.ErrClusterAuthorization):
		out.Unavailable = "Finding the coordinator's admin listener needs the operation DescribeConfigs on the cluster."
	case err != nil:
		out.Unavailable = "The coordinator gave no report: " + phrase.PlainTimeout(err.Error()) + "."
	}
	out.Shares = visibleShares(report.Shares, leaders)
	out.Rebalances = append(out.Rebalances, report.Rebalances...)
	for _, p := range report.Partitions {
		at := client.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		if _, ok := visible[at]; ok && p.Stuck && isAssigned(d.Members, at) && len(out.Stuck) < maxPartitions {
			out.Stuck = append(out.Stuck, p)
		}
	}
	return out, nil
}

// visibleShares keeps the partitions of the topics that the user may describe.
func visibleShares(reported []whyclient.SharePartition, leaders map[client.TopicPartition]int32) []SharePartition {
	shares := []SharePartition{}
	now := time.Now()
	for _, p := range reported {
		if _, visible := leaders[client.TopicPartition{Topic: p.Topic, Partition: p.Partition}]; !visible || len(shares) == maxPartitions {
			continue
		}
		share := SharePartition{Topic: p.Topic, Partition: p.Partition, Findings: append([]string{}, p.Findings(now)...)}
		if s := p.State; s != nil && s.Loaded {
			share.InFlight = &s.InFlight
			share.Locked = &s.Acquired
			share.Redelivered = &s.Redeliveries
		}
		shares = append(shares, share)
	}
	return shares
}
