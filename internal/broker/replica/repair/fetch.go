package repair

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
)

const (
	repairFetchBytes   = 1 << 20
	repairFetchWait    = 500 * time.Millisecond
	repairFetchTimeout = 10 * time.Second
	// toolReplicaID is the replica id with which Kafka's tools read from any replica.
	toolReplicaID kafka.BrokerID = -2
	// metadataVersionReplicaEpoch (3.5-IV1) is the level from which a follower sends its broker epoch.
	metadataVersionReplicaEpoch kafka.MetadataVersion = 10
)

var errNoCommittedRecords = errors.New("it has no committed records there")

// peerReplica is another replica of a partition as the source of a repair. It fetches with the
// replica id of Kafka's tools, which leaders and followers serve up to their high watermark
// without counting the fetch as replication.
type peerReplica struct {
	service        *Service
	p              Partition
	id             kafka.BrokerID
	leader, inSync bool
	pace           func(int) error

	client *peer.Client
	buffer []byte
	// asFollower says that the broker lacks READ on the topic. It then fetches from the leader as
	// the follower that it is, which holds the high watermark back until its next regular fetch.
	asFollower bool
	// emptyBelow is set by a response without records: the replica has none from the fetch offset up to here.
	emptyBelow kafka.Offset
	// settled is repair.hasWaited.
	settled bool
}

type peerReplicas []*peerReplica

// peersOf lists the other replicas of a partition: the leader, the rest of the ISR, the others.
func (s *Service) peersOf(p Partition, pace func(int) error) (peers peerReplicas) {
	reg := s.opts.Image().Topics.Partition(p.ID().ID, p.ID().Partition)
	if reg == nil {
		return nil
	}
	for _, id := range reg.Replicas {
		if id != s.opts.Self {
			peers = append(peers, &peerReplica{service: s, p: p, id: id, leader: id == reg.Leader, inSync: slices.Contains(reg.ISR, id), pace: pace})
		}
	}
	rank := func(r *peerReplica) int { return slices.Index([]bool{r.leader, r.inSync, true}, true) }
	sorting.SortStableFunc(peers, func(a, b *peerReplica) int { return cmp.Compare(rank(a), rank(b)) })
	return peers
}

func (peers peerReplicas) close() {
	for _, r := range peers {
		if r.client != nil {
			r.client.Close()
		}
	}
}

// InSync implements scrub.Source.
func (r *peerReplica) InSync() bool { return r.inSync }

// Fetch implements scrub.Source.
func (r *peerReplica) Fetch(from kafka.Offset) ([]byte, error) { return r.fetchAs(toolReplicaID, from) }

// fetchAs is Fetch with a replica id, which decides how far the replica's log is read.
func (r *peerReplica) fetchAs(replicaID kafka.BrokerID, from kafka.Offset) ([]byte, error) {
	records, err := r.fetch(replicaID, from)
	if errors.Is(err, kafka.ErrTopicAuthorizationFailed) && r.leader && !r.asFollower {
		r.asFollower = true
		records, err = r.fetch(replicaID, from)
	}
	if errors.Is(err, kafka.ErrOffsetOutOfRange) || errors.Is(err, errNoCommittedRecords) {
		return nil, err
	}
	if err != nil {
		return nil, errors.New(err.Error()) // whatever it wraps, it is not an error of the local disk
	}
	return records, r.pace(len(records))
}

func (r *peerReplica) fetch(replicaID kafka.BrokerID, from kafka.Offset) ([]byte, error) {
	s := r.service
	if b := s.opts.Image().Cluster.Broker(r.id); b == nil || b.Fenced {
		return nil, errors.New("it is offline")
	}
	role := r.p.Role()
	if role.Log == nil {
		return nil, errors.New("the local replica has stopped")
	}
	if r.asFollower && from >= role.Log.Snapshot().HighWatermark() {
		return nil, errors.New("the records are not committed yet") // the fetch would acknowledge others
	}
	response, err := r.exchange(r.request(role, replicaID, from))
	if err != nil {
		return nil, err
	}
	a, ok := response.(*kmsg.FetchResponse)
	switch {
	case ok && a.ErrorCode != 0:
		return nil, kafka.ErrorCode(a.ErrorCode)
	case !ok || len(a.Topics) != 1 || len(a.Topics[0].Partitions) != 1:
		return nil, errors.New("the response lacks the partition")
	}
	in := &a.Topics[0].Partitions[0]
	switch {
	case in.ErrorCode != 0:
		return nil, kafka.ErrorCode(in.ErrorCode)
	case len(in.RecordBatches) == 0:
		r.emptyBelow = from
		// A throttled follower and a slow read of remote storage get no records either.
		if r.settled && !r.asFollower && !role.Log.Snapshot().Tiered() {
			r.emptyBelow = max(from, kafka.Offset(in.HighWatermark))
		}
		return nil, errNoCommittedRecords
	}
	return in.RecordBatches, nil
}

// exchange sends a request to the replica's broker and waits for the response.
func (r *peerReplica) exchange(request *kmsg.FetchRequest) (kmsg.Response, error) {
	s := r.service
	if s.opts.Simulation != nil {
		return s.opts.Simulation.Exchange(r.id, request)
	}
	if r.client == nil {
		address, ok := s.opts.Address(r.id)
		if !ok {
			return nil, peer.ErrNoAddress
		}
		r.client = peer.NewClient(address, s.opts.Peer)
	}
	ctx, cancel := context.WithTimeout(context.Background(), repairFetchTimeout)
	defer cancel()
	go func() {
		select {
		case <-s.opts.Stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	return r.client.DoInto(ctx, request, &r.buffer)
}

func (r *peerReplica) request(role Role, replicaID kafka.BrokerID, from kafka.Offset) *kmsg.FetchRequest {
	s := r.service
	q := kmsg.NewPtrFetchRequest()
	q.Version = 13
	q.ReplicaID = int32(replicaID)
	q.SessionEpoch = -1
	q.MaxWaitMillis = int32(repairFetchWait.Milliseconds())
	q.MinBytes = 1
	q.MaxBytes = repairFetchBytes
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition = r.p.ID().Partition
	part.FetchOffset = int64(from)
	part.PartitionMaxBytes = repairFetchBytes
	part.CurrentLeaderEpoch = int32(role.LeaderEpoch)
	if r.asFollower {
		q.ReplicaID = int32(s.opts.Self)
		part.LogStartOffset = int64(role.Log.Snapshot().LogStart())
		if s.opts.Image().Features.MetadataVersion >= metadataVersionReplicaEpoch {
			q.ReplicaState.Epoch = int64(s.opts.BrokerEpoch())
			q.Version = 15
			q.ReplicaState.ID = int32(s.opts.Self)
		}
	}
	q.Topics = []kmsg.FetchRequestTopic{{TopicID: r.p.ID().ID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	return q
}
