package source

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// Errors of single partitions.
var (
	// ErrChanged means that the topic was deleted, the leader is another, or the log no longer has the offset.
	ErrChanged = errors.New("the partition has changed during the round")
	// ErrBacklog means that the time of a Fetch ended before the range did.
	ErrBacklog  = errors.New("it has a backlog")
	ErrNoLeader = errors.New("it has no leader")
)

// Source reads one cluster.
type Source struct {
	cluster *inspect.Cluster
	// replica is the replica id of its Fetch and ListOffsets requests.
	replica int32
	// topics has the leaders of the topics of the last listing.
	topics map[state.ID]*routes
	// failing has the partitions for which a kind of request was still failing at the end of a call. Later calls try
	// such a partition once and do not retry it until it has succeeded, so that it does not delay every step.
	failing map[failure]bool
	// stuck has the transactional ids whose markers were still missing when the last AwaitMarkers ended. The next one
	// does not wait for them again.
	stuck map[string]bool
}

type routes struct {
	name    string
	leaders []leader
	// err is set if the topic is deleted or hidden.
	err error
}

type leader struct {
	broker int32
	epoch  kafka.LeaderEpoch
}

type failure struct {
	partition state.PartitionID
	request   kmsg.Key
}

// New returns a Source that shares the connections of a cluster.
func New(cluster *inspect.Cluster) *Source {
	return &Source{cluster: cluster, replica: int32(kafka.NoBroker), failing: map[failure]bool{}}
}

// debugReplica is the replica id of Apache Kafka's tools that compare replicas.
const debugReplica = -2

// NewForHeldTopics returns a Source that also reads the topics of a standby that are closed to consumers. It needs no
// other permissions. Its latest offsets are the log ends, and not the high watermarks.
func NewForHeldTopics(cluster *inspect.Cluster) *Source {
	s := New(cluster)
	s.replica = debugReplica
	return s
}

// Listing is the topics of a cluster, by name.
type Listing struct {
	ClusterID string
	Topics    map[string]inspect.Topic
	// Refused has the topics that were asked for by name and may exist, but were not described.
	Refused map[string]error
}

// List returns all topics that the client may describe. The other methods know only these.
func (s *Source) List(ctx context.Context) (Listing, error) {
	metadata, err := s.cluster.Conn.Metadata(ctx, nil)
	if err != nil {
		return Listing{}, err
	}
	s.topics = make(map[state.ID]*routes, len(metadata.Topics))
	listing, err := s.learn(metadata)
	maps.DeleteFunc(s.failing, func(f failure, _ bool) bool { return s.topics[f.partition.Topic] == nil })
	return listing, err
}

// LookUp describes topics by name. One that is neither in Topics nor in Refused does not exist.
func (s *Source) LookUp(ctx context.Context, names []string) (Listing, error) {
	metadata, err := s.cluster.Conn.Metadata(ctx, names)
	if err != nil {
		return Listing{}, err
	}
	return s.learn(metadata)
}

func (s *Source) learn(metadata *kmsg.MetadataResponse) (Listing, error) {
	listing := Listing{Topics: make(map[string]inspect.Topic, len(metadata.Topics)), Refused: map[string]error{}}
	if metadata.ClusterID != nil {
		listing.ClusterID = *metadata.ClusterID
	}
	for _, t := range metadata.Topics {
		if err := adminconn.ResponseError(t.ErrorCode, nil); err != nil {
			if !errors.Is(err, client.ErrUnknownTopic) {
				listing.Refused[*t.Topic] = err
			}
			continue
		}
		if kafka.UUID(t.TopicID).IsZero() {
			return Listing{}, fmt.Errorf("the cluster is too old: a backup needs Apache Kafka 3.0 or later, or Redpanda 25.3 or later, and the brokers report no id for topic %s. "+
				"Upgrade them, and raise Apache Kafka's inter.broker.protocol.version if it is set", *t.Topic)
		}
		listing.Topics[*t.Topic] = inspect.TopicOf(t)
		r := &routes{name: *t.Topic, leaders: make([]leader, len(t.Partitions))}
		for _, p := range t.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(r.leaders) {
				r.leaders[p.Partition] = leader{broker: p.Leader, epoch: kafka.LeaderEpoch(p.LeaderEpoch)}
			}
		}
		s.topics[t.TopicID] = r
	}
	return listing, nil
}
