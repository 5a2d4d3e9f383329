package quorum

import (
	"strings"
	"time"

	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// wireListener is the shape that all endpoint types of kmsg share.
type wireListener = struct {
	Name        string
	Host        string
	Port        uint16
	UnknownTags kmsg.Tags
}

func toListeners[L ~wireListener](endpoints []raft.Endpoint) (out []L) {
	for _, e := range endpoints {
		out = append(out, L{Name: e.Listener, Host: e.Host, Port: e.Port})
	}
	return out
}

func fromListeners[L ~wireListener](listeners []L) (out []raft.Endpoint) {
	for _, l := range listeners {
		w := wireListener(l)
		out = append(out, raft.Endpoint{Listener: strings.Clone(w.Name), Host: strings.Clone(w.Host), Port: w.Port})
	}
	return out
}

func replicaKey(id int32, directory [16]byte) raft.ReplicaKey {
	return raft.ReplicaKey{ID: kafka.BrokerID(id), Directory: directory}
}

func position(offset int64, epoch int32) raft.Position {
	return raft.Position{Offset: kafka.Offset(offset), Epoch: kafka.LeaderEpoch(epoch)}
}

// encodeRequest builds the Kafka request at the highest version that kmsg has. Fields of
// both old and new versions are set, because the transport may lower it.
func encodeRequest(r raft.Request, clusterID string) kmsg.Request {
	var out kmsg.Request
	id := int32(r.From.ID)
	directory := r.From.Directory
	epoch := int32(r.Epoch)
	switch r.Kind {
	case raft.Vote:
		out = &kmsg.VoteRequest{ClusterID: &clusterID, VoterID: int32(r.To.ID), Topics: []kmsg.VoteRequestTopic{{
			Topic: metalog.TopicName, Partitions: []kmsg.VoteRequestTopicPartition{{
				CandidateEpoch: epoch, CandidateID: id, CandidateDirectoryID: directory, VoterDirectoryID: r.To.Directory,
				LastOffsetEpoch: int32(r.Position.Epoch), LastOffset: int64(r.Position.Offset), PreVote: r.PreVote,
			}}}}}
	case raft.BeginEpoch:
		out = &kmsg.BeginQuorumEpochRequest{ClusterID: &clusterID, VoterID: int32(r.To.ID),
			LeaderEndpoints: toListeners[kmsg.BeginQuorumEpochRequestLeaderEndpoint](r.From.Endpoints),
			Topics: []kmsg.BeginQuorumEpochRequestTopic{{Topic: metalog.TopicName, Partitions: []kmsg.BeginQuorumEpochRequestTopicPartition{{
				VoterDirectoryID: r.To.Directory, LeaderID: id, LeaderEpoch: epoch,
			}}}}}
	case raft.EndEpoch:
		out = encodeEndEpoch(r, clusterID)
	case raft.Fetch:
		out = encodeFetch(r, clusterID)
	case raft.FetchSnapshot:
		out = &kmsg.FetchSnapshotRequest{ClusterID: &clusterID, ReplicaID: id, MaxBytes: int32(r.MaxBytes), Topics: []kmsg.FetchSnapshotRequestTopic{{
			Topic: metalog.TopicName, Partitions: []kmsg.FetchSnapshotRequestTopicPartition{{
				CurrentLeaderEpoch: epoch, Position: r.SnapshotAt, ReplicaDirectoryID: directory,
				SnapshotID: kmsg.FetchSnapshotRequestTopicPartitionSnapshotID{EndOffset: int64(r.Position.Offset), Epoch: int32(r.Position.Epoch)},
			}}}}}
	case raft.AddVoter:
		out = &kmsg.AddRaftVoterRequest{ClusterID: &clusterID, TimeoutMillis: int32(r.Wait.Milliseconds()), VoterID: id, VoterDirectoryID: directory,
			Listeners: toListeners[kmsg.AddRaftVoterRequestListener](r.From.Endpoints), AckWhenCommitted: r.AckWhenCommitted}
	case raft.RemoveVoter:
		out = &kmsg.RemoveRaftVoterRequest{ClusterID: &clusterID, VoterID: id, VoterDirectoryID: directory}
	case raft.UpdateVoter:
		out = &kmsg.UpdateRaftVoterRequest{ClusterID: &clusterID, CurrentLeaderEpoch: epoch, VoterID: id, VoterDirectoryID: directory,
			Listeners: toListeners[kmsg.UpdateRaftVoterRequestListener](r.From.Endpoints),
			KRaftVersionFeature: kmsg.UpdateRaftVoterRequestKRaftVersionFeature{
				MinSupportedVersion: r.From.MinKRaftVersion, MaxSupportedVersion: r.From.MaxKRaftVersion,
			}}
	case raft.APIVersions:
		// Version 4 is the first that lists features whose lowest level is 0.
		return &kmsg.ApiVersionsRequest{Version: 4, ClientSoftwareName: "barnabas", ClientSoftwareVersion: "quorum", NodeID: -1}
	}
	out.SetVersion(out.MaxVersion())
	return out
}

func encodeEndEpoch(r raft.Request, clusterID string) kmsg.Request {
	p := kmsg.EndQuorumEpochRequestTopicPartition{LeaderID: int32(r.From.ID), LeaderEpoch: int32(r.Epoch)}
	for _, k := range r.Successors {
		p.PreferredSuccessors = append(p.PreferredSuccessors, int32(k.ID))
		p.PreferredCandidates = append(p.PreferredCandidates,
			kmsg.EndQuorumEpochRequestTopicPartitionPreferredCandidate{CandidateID: int32(k.ID), CandidateDirectoryID: k.Directory})
	}
	return &kmsg.EndQuorumEpochRequest{
		ClusterID:       &clusterID,
		LeaderEndpoints: toListeners[kmsg.EndQuorumEpochRequestLeaderEndpoint](r.From.Endpoints),
		Topics:          []kmsg.EndQuorumEpochRequestTopic{{Topic: metalog.TopicName, Partitions: []kmsg.EndQuorumEpochRequestTopicPartition{p}}},
	}
}

func encodeFetch(r raft.Request, clusterID string) kmsg.Request {
	p := kmsg.NewFetchRequestTopicPartition()
	p.CurrentLeaderEpoch = int32(r.Epoch)
	p.FetchOffset = int64(r.Position.Offset)
	p.LastFetchedEpoch = int32(r.Position.Epoch)
	p.PartitionMaxBytes = int32(r.MaxBytes)
	p.ReplicaDirectoryID = r.From.Directory
	p.HighWatermark = int64(r.HighWatermark)
	req := kmsg.NewPtrFetchRequest()
	req.ClusterID = &clusterID
	req.ReplicaID = int32(r.From.ID)
	req.ReplicaState.ID = int32(r.From.ID)
	req.MaxWaitMillis = int32(r.Wait.Milliseconds())
	req.MaxBytes = int32(r.MaxBytes)
	req.Topics = []kmsg.FetchRequestTopic{{Topic: metalog.TopicName, TopicID: kafka.MetadataTopicID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}

// decodeRequest translates a request for the machine. It reports false unless the request
// is one of the quorum's and, if it names partitions, names exactly the metadata partition.
func decodeRequest(msg kmsg.Request) (r raft.Request, clusterID *string, ok bool) {
	r = raft.Request{From: raft.Voter{ReplicaKey: raft.NoReplica()}, To: raft.NoReplica(), Epoch: kafka.NoLeaderEpoch}
	switch m := msg.(type) {
	case *kmsg.VoteRequest:
		ok = decodeVote(m, &r)
		clusterID = m.ClusterID
	case *kmsg.BeginQuorumEpochRequest:
		ok = decodeBeginEpoch(m, &r)
		clusterID = m.ClusterID
	case *kmsg.EndQuorumEpochRequest:
		ok = decodeEndEpoch(m, &r)
		clusterID = m.ClusterID
	case *kmsg.FetchRequest:
		ok = decodeFetch(m, &r)
		clusterID = m.ClusterID
	case *kmsg.FetchSnapshotRequest:
		ok = decodeFetchSnapshot(m, &r)
		clusterID = m.ClusterID
	case *kmsg.AddRaftVoterRequest:
		r.Kind = raft.AddVoter
		r.Wait = time.Duration(m.TimeoutMillis) * time.Millisecond
		r.AckWhenCommitted = m.AckWhenCommitted || m.Version < 1
		r.From = raft.Voter{ReplicaKey: replicaKey(m.VoterID, m.VoterDirectoryID), Endpoints: fromListeners(m.Listeners)}
		ok = true
		clusterID = m.ClusterID
	case *kmsg.RemoveRaftVoterRequest:
		r.Kind = raft.RemoveVoter
		r.From.ReplicaKey = replicaKey(m.VoterID, m.VoterDirectoryID)
		ok = true
		clusterID = m.ClusterID
	case *kmsg.UpdateRaftVoterRequest:
		r.Kind = raft.UpdateVoter
		r.Epoch = kafka.LeaderEpoch(m.CurrentLeaderEpoch)
		r.From = raft.Voter{ReplicaKey: replicaKey(m.VoterID, m.VoterDirectoryID), Endpoints: fromListeners(m.Listeners),
			MinKRaftVersion: m.KRaftVersionFeature.MinSupportedVersion, MaxKRaftVersion: m.KRaftVersionFeature.MaxSupportedVersion}
		ok = true
		clusterID = m.ClusterID
	}
	return r, clusterID, ok
}

func decodeVote(m *kmsg.VoteRequest, r *raft.Request) bool {
	if len(m.Topics) != 1 || m.Topics[0].Topic != metalog.TopicName || len(m.Topics[0].Partitions) != 1 {
		return false
	}
	p := &m.Topics[0].Partitions[0]
	r.Kind = raft.Vote
	r.Epoch = kafka.LeaderEpoch(p.CandidateEpoch)
	r.PreVote = p.PreVote
	r.SkippedPreVote = m.Version < 2
	r.From.ReplicaKey = replicaKey(p.CandidateID, p.CandidateDirectoryID)
	r.Position = position(p.LastOffset, p.LastOffsetEpoch)
	if m.Version >= 1 {
		r.To = replicaKey(m.VoterID, p.VoterDirectoryID)
	}
	return p.Partition == 0
}

func decodeBeginEpoch(m *kmsg.BeginQuorumEpochRequest, r *raft.Request) bool {
	if len(m.Topics) != 1 || m.Topics[0].Topic != metalog.TopicName || len(m.Topics[0].Partitions) != 1 {
		return false
	}
	p := &m.Topics[0].Partitions[0]
	r.Kind = raft.BeginEpoch
	r.Epoch = kafka.LeaderEpoch(p.LeaderEpoch)
	r.From.ID = kafka.BrokerID(p.LeaderID)
	r.From.Endpoints = fromListeners(m.LeaderEndpoints)
	if m.Version >= 1 {
		r.To = replicaKey(m.VoterID, p.VoterDirectoryID)
	}
	return p.Partition == 0
}

func decodeEndEpoch(m *kmsg.EndQuorumEpochRequest, r *raft.Request) bool {
	if len(m.Topics) != 1 || m.Topics[0].Topic != metalog.TopicName || len(m.Topics[0].Partitions) != 1 {
		return false
	}
	p := &m.Topics[0].Partitions[0]
	r.Kind = raft.EndEpoch
	r.Epoch = kafka.LeaderEpoch(p.LeaderEpoch)
	r.From.ID = kafka.BrokerID(p.LeaderID)
	r.From.Endpoints = fromListeners(m.LeaderEndpoints)
	for _, c := range p.PreferredCandidates {
		r.Successors = append(r.Successors, replicaKey(c.CandidateID, c.CandidateDirectoryID))
	}
	if len(r.Successors) == 0 {
		for _, id := range p.PreferredSuccessors {
			r.Successors = append(r.Successors, raft.ReplicaKey{ID: kafka.BrokerID(id)})
		}
	}
	return p.Partition == 0
}

func decodeFetch(m *kmsg.FetchRequest, r *raft.Request) bool {
	if len(m.Topics) != 1 || len(m.Topics[0].Partitions) != 1 {
		return false
	}
	t := &m.Topics[0]
	p := &m.Topics[0].Partitions[0]
	id := m.ReplicaID
	if m.Version >= 15 {
		id = m.ReplicaState.ID
	}
	r.Kind = raft.Fetch
	r.Epoch = kafka.LeaderEpoch(p.CurrentLeaderEpoch)
	r.From.ReplicaKey = replicaKey(id, p.ReplicaDirectoryID)
	r.Position = position(p.FetchOffset, p.LastFetchedEpoch)
	r.HighWatermark = kafka.Offset(p.HighWatermark)
	r.Wait = time.Duration(m.MaxWaitMillis) * time.Millisecond
	r.MaxBytes = int(m.MaxBytes)
	if m.Version < 13 {
		return t.Topic == metalog.TopicName && p.Partition == 0
	}
	return t.TopicID == kafka.MetadataTopicID && p.Partition == 0
}

func decodeFetchSnapshot(m *kmsg.FetchSnapshotRequest, r *raft.Request) bool {
	if len(m.Topics) != 1 || m.Topics[0].Topic != metalog.TopicName || len(m.Topics[0].Partitions) != 1 {
		return false
	}
	p := &m.Topics[0].Partitions[0]
	r.Kind = raft.FetchSnapshot
	r.Epoch = kafka.LeaderEpoch(p.CurrentLeaderEpoch)
	r.From.ReplicaKey = replicaKey(m.ReplicaID, p.ReplicaDirectoryID)
	r.Position = position(p.SnapshotID.EndOffset, p.SnapshotID.Epoch)
	r.SnapshotAt = p.Position
	r.MaxBytes = int(m.MaxBytes)
	return p.Partition == 0
}
