package reassignments

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/services/console/backend"
)

// brokerTimeout bounds the request for a broker's throttle, which is otherwise left out.
const brokerTimeout = 3 * time.Second

// Running is a running reassignment.
type Running struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"` // with those being added and removed
	Adding    []int32 `json:"adding"`
	Removing  []int32 `json:"removing"`
	// Bytes is the size of the largest replica, for each replica being added.
	Bytes  int64 `json:"bytes"`
	Copied int64 `json:"copied"`
}

// Broker is a live broker.
type Broker struct {
	ID int32 `json:"id"`
	// Throttle is its replication throttle in bytes per second, or 0.
	Throttle int64 `json:"throttle"`
	// Removable is set if the console or "barnabas cluster rebalance" has set the throttle.
	Removable bool `json:"removable"`
}

// Status is a page of running reassignments, with figures of all.
type Status struct {
	Rows    []Running `json:"rows"`
	Total   int       `json:"total"`
	Bytes   int64     `json:"bytes"`
	Copied  int64     `json:"copied"`
	Brokers []Broker  `json:"brokers"`
	// Unpreferred counts the partitions whose preferred replica is in sync and does not lead.
	Unpreferred int `json:"unpreferred"`
}

func status(r *backend.Request) (any, error) {
	running, err := r.Admin.ListPartitionReassignments(r.Context())
	if err != nil {
		return nil, err
	}
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	out := Status{Brokers: throttles(r, metadata.Brokers)}
	var moving []kmsg.MetadataResponseTopic
	for _, t := range metadata.Topics {
		one := kmsg.MetadataResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			if _, ok := running[client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}]; ok {
				one.Partitions = append(one.Partitions, p)
			} else if (&balance.Partition{Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR}).NeedsElection() {
				out.Unpreferred++
			}
		}
		if len(one.Partitions) > 0 {
			moving = append(moving, one)
		}
	}
	sizes := replicaSizes(r, moving, out.Brokers)
	rows := []Running{}
	for p, move := range running {
		row := Running{Topic: p.Topic, Partition: p.Partition, Replicas: move.Replicas, Adding: append([]int32{}, move.Adding...), Removing: append([]int32{}, move.Removing...)}
		largest := slices.Max(slices.AppendSeq([]int64{0}, maps.Values(sizes[p])))
		for _, id := range move.Adding {
			row.Bytes = row.Bytes + largest
			row.Copied = row.Copied + sizes[p][id]
		}
		rows = append(rows, row)
		out.Bytes = out.Bytes + row.Bytes
		out.Copied = out.Copied + row.Copied
	}
	sorting.SortFunc(rows, func(a, b Running) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	page, err := backend.Page(r, rows)
	out.Rows = page.Rows
	out.Total = page.Total
	return out, err
}

// replicaSizes returns the bytes of replicas by broker. A broker that does not respond has none.
func replicaSizes(r *backend.Request, topics []kmsg.MetadataResponseTopic, brokers []Broker) map[client.TopicPartition]map[int32]int64 {
	if len(topics) == 0 {
		return nil
	}
	var ids []int32
	for _, b := range brokers {
		ids = append(ids, b.ID)
	}
	byBroker, _ := r.LogDirs(r.Context(), topics, ids...)
	sizes := map[client.TopicPartition]map[int32]int64{}
	for broker, dirs := range byBroker {
		for _, dir := range dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					key := client.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					if sizes[key] == nil {
						sizes[key] = map[int32]int64{}
					}
					sizes[key][broker] = max(sizes[key][broker], p.Size)
				}
			}
		}
	}
	return sizes
}

// throttles shows no throttle for a broker whose configuration cannot be read.
func throttles(r *backend.Request, live []kmsg.MetadataResponseBroker) []Broker {
	ctx, cancel := context.WithTimeout(r.Context(), brokerTimeout)
	defer cancel()
	brokers := make([]Broker, len(live))
	ids := make([]int32, len(live))
	for i, b := range live {
		brokers[i].ID = b.NodeID
		ids[i] = b.NodeID
	}
	balance.Nodes(func(id int32) kmsg.Requestor { return r.Conn.ToNode(id) }).Each(ids, func(id int32, broker kmsg.Requestor) {
		name := strconv.Itoa(int(id))
		settings, _ := balance.ReadSettings(ctx, broker, kmsg.ConfigResourceTypeBroker, []string{name}, balance.LeaderRateKey, balance.FollowerRateKey)
		for _, key := range []string{balance.LeaderRateKey, balance.FollowerRateKey} {
			if s := settings[name][key]; s.Source == kmsg.ConfigSourceDynamicBrokerConfig || s.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig {
				b := &brokers[slices.Index(ids, id)]
				b.Throttle, _ = strconv.ParseInt(s.Value, 10, 64)
				b.Removable = s.Source == kmsg.ConfigSourceDynamicBrokerConfig && balance.IsOwnRate(s.Value)
			}
		}
	})
	return brokers
}
