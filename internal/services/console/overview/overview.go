// Package overview serves the state of a cluster: brokers, replicas, the quorum and throughput, for
// which it uses only the Kafka protocol, and the status of the backup and standby services. It judges
// nothing: the health of the cluster is what package doctor reports.
package overview

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/backup/status"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// maxMapped bounds the partitions of the replica map.
const maxMapped = 240

// Routes returns the area's routes.
func Routes() []backend.Route {
	return []backend.Route{
		{Method: "GET", Path: "/api/overview", Summary: "Brokers and the replica map", Response: cluster{}, Handle: describeCluster,
			Params: []httpd.Param{{Name: "q", Type: "string", Description: "Maps only the topics whose name contains this."}}},
		{Method: "GET", Path: "/api/health", Summary: "The findings of doctor", Response: health{}, Handle: describeHealth},
		{Method: "GET", Path: "/api/quorum", Summary: "The controller quorum", Response: quorum{}, Handle: describeQuorum},
		{Method: "GET", Path: "/api/throughput", Summary: "Recent write rates", Response: throughput{}, Handle: describeThroughput},
		{Method: "GET", Path: "/api/backup", Summary: "The status of the backup service", Response: backupStatus{}, Handle: describeBackup},
		{Method: "GET", Path: "/api/standby", Summary: "The status of the standby service", Response: status.StandbyReport{}, Handle: describeStandby},
		{Method: "GET", Path: "/api/brokers/{id}/configs", Summary: "A broker's configuration", Response: []backend.Setting{}, Handle: brokerConfigs},
		{Method: "GET", Path: "/api/brokers/{id}/log-dirs", Summary: "A broker's log directories", Response: []logDir{}, Handle: brokerLogDirs},
	}
}

type cluster struct {
	ID         string    `json:"id"`
	Brokers    []*broker `json:"brokers"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	// Offline partitions have no leader. UnderReplicated ones have a leader and a replica that is out of sync.
	Offline         int `json:"offline"`
	UnderReplicated int `json:"underReplicated"`
	// Map holds at most maxMapped of the Matching partitions.
	Map      []placement `json:"map"`
	Matching int         `json:"matching"`
}

type broker struct {
	ID        int32  `json:"id"`
	Address   string `json:"address"`
	Rack      string `json:"rack"`
	Online    bool   `json:"online"`
	Leaders   int    `json:"leaders"`
	Replicas  int    `json:"replicas"`
	OutOfSync int    `json:"outOfSync"`
}

type placement struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"inSync"`
}

func describeCluster(r *backend.Request) (any, error) {
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	c := summarize(metadata)
	c.Map, c.Matching = mapReplicas(metadata.Topics, strings.ToLower(r.Query("q")))
	locateBrokers(r, c)
	return c, nil
}

func newBroker(id int32, host string, port int32, rack *string) *broker {
	b := &broker{ID: id, Address: net.JoinHostPort(host, strconv.Itoa(int(port)))}
	b.Rack = ptr.Value(rack)
	return b
}

// summarize counts partitions and replicas. A broker that is down appears if it has a replica.
func summarize(metadata *kmsg.MetadataResponse) *cluster {
	c := &cluster{Topics: len(metadata.Topics)}
	c.ID = ptr.Value(metadata.ClusterID)
	brokers := map[int32]*broker{}
	for _, b := range metadata.Brokers {
		brokers[b.NodeID] = newBroker(b.NodeID, b.Host, b.Port, b.Rack)
		brokers[b.NodeID].Online = true
	}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			c.Partitions++
			if p.Leader < 0 {
				c.Offline++
			} else if len(p.ISR) < len(p.Replicas) {
				c.UnderReplicated++
			}
			for _, id := range p.Replicas {
				if brokers[id] == nil {
					brokers[id] = &broker{ID: id}
				}
				b := brokers[id]
				b.Replicas++
				if id == p.Leader {
					b.Leaders++
				} else if !slices.Contains(p.ISR, id) {
					b.OutOfSync++
				}
			}
		}
	}
	c.Brokers = slices.AppendSeq([]*broker{}, maps.Values(brokers))
	sorting.SortFunc(c.Brokers, func(a, b *broker) int { return cmp.Compare(a.ID, b.ID) })
	return c
}

// mapReplicas chooses the partitions to draw: offline ones, then under-replicated ones, then the
// others, each with the users' topics first. The result is in the order of the names.
func mapReplicas(topics []kmsg.MetadataResponseTopic, filter string) (chosen []placement, matching int) {
	var byRank [6][]placement
	for _, t := range topics {
		if !strings.Contains(strings.ToLower(*t.Topic), filter) {
			continue
		}
		for _, p := range t.Partitions {
			rank := 4
			if p.Leader < 0 {
				rank = 0
			} else if len(p.ISR) < len(p.Replicas) {
				rank = 2
			}
			if adminops.IsInternal(t) {
				rank++
			}
			matching++
			if len(byRank[rank]) < maxMapped {
				byRank[rank] = append(byRank[rank], placement{
					Topic:     *t.Topic,
					Partition: p.Partition,
					Leader:    p.Leader,
					Replicas:  append([]int32{}, p.Replicas...),
					InSync:    append([]int32{}, p.ISR...),
				})
			}
		}
	}
	chosen = append([]placement{}, slices.Concat(byRank[:]...)...)
	chosen = chosen[:min(len(chosen), maxMapped)]
	sorting.SortFunc(chosen, func(a, b placement) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return chosen, matching
}

// lastSeen holds the brokers of a session's last overview.
type lastSeen struct {
	mu      sync.Mutex
	brokers map[int32]broker
}

// locateBrokers adds the address and rack of brokers that are down, which metadata leaves out. Before
// KIP-1073 a cluster does not report them at all, so only those that the session has seen have them.
func locateBrokers(r *backend.Request, c *cluster) {
	seen := backend.State[lastSeen](r.Session)
	seen.mu.Lock()
	before := seen.brokers
	seen.mu.Unlock()
	now := map[int32]broker{}
	for _, b := range c.Brokers {
		if !b.Online {
			known := before[b.ID]
			if known.Address == "" {
				known = registeredBrokers(r)[b.ID]
			}
			b.Address = known.Address
			b.Rack = known.Rack
		}
		now[b.ID] = *b
	}
	seen.mu.Lock()
	defer seen.mu.Unlock()
	seen.brokers = now
}

func registeredBrokers(r *backend.Request) map[int32]broker {
	brokers, _ := backend.Cached(r, "registered brokers", 30*time.Second, func(ctx context.Context) (map[int32]broker, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		brokers := map[int32]broker{}
		if described, err := r.Conn.DescribeClusterWithFenced(ctx); err == nil {
			for _, b := range described.Brokers {
				brokers[b.NodeID] = *newBroker(b.NodeID, b.Host, b.Port, b.Rack)
			}
		}
		return brokers, nil
	})
	return brokers
}
