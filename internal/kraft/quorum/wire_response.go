package quorum

import (
	"fmt"

	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"

	"barnabas/internal/base/ptr"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// wireNode is the shape that the node endpoints of most quorum responses share.
type wireNode = struct {
	NodeID      int32
	Host        string
	Port        uint16
	UnknownTags kmsg.Tags
}

// leaderNodes is the leader's endpoint on the listener that the request came to.
func leaderNodes[N ~wireNode](r raft.Response, listener string) []N {
	e, ok := raft.FindEndpoint(r.LeaderEndpoints, listener)
	if !ok {
		return nil
	}
	return []N{{NodeID: int32(r.LeaderID), Host: e.Host, Port: e.Port}}
}

// leaderResponse is a response that names an epoch and its leader.
func leaderResponse[N ~wireNode](code int16, leader, epoch int32, nodes []N, listener string) raft.Response {
	r := raft.ErrorResponse(kafka.ErrorCode(code))
	r.Epoch = kafka.LeaderEpoch(epoch)
	r.LeaderID = kafka.BrokerID(leader)
	for _, n := range nodes {
		if w := wireNode(n); w.NodeID == leader && w.Host != "" {
			r.LeaderEndpoints = []raft.Endpoint{{Listener: listener, Host: w.Host, Port: w.Port}}
		}
	}
	return r
}

// ErrorResponse is the response to a request of Handle that has a top-level error only.
func ErrorResponse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	var text *string
	switch code {
	case kafka.ErrInconsistentClusterID:
		text = new("The cluster id of the request is not that of this cluster.")
	case kafka.ErrClusterAuthorizationFailed:
		text = new("Cluster authorization failed.")
	}
	resp := req.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.VoteResponse:
		r.ErrorCode = int16(code)
	case *kmsg.BeginQuorumEpochResponse:
		r.ErrorCode = int16(code)
	case *kmsg.EndQuorumEpochResponse:
		r.ErrorCode = int16(code)
	case *kmsg.FetchResponse:
		r.ErrorCode = int16(code)
		if r.Version < 7 {
			r.Topics = refusedPartitions(req.(*kmsg.FetchRequest), code)
		}
	case *kmsg.FetchSnapshotResponse:
		r.ErrorCode = int16(code)
	case *kmsg.DescribeQuorumResponse:
		r.ErrorCode = int16(code)
		r.ErrorMessage = text
	case *kmsg.AddRaftVoterResponse:
		r.ErrorCode = int16(code)
		r.ErrorMessage = text
	case *kmsg.RemoveRaftVoterResponse:
		r.ErrorCode = int16(code)
		r.ErrorMessage = text
	case *kmsg.UpdateRaftVoterResponse:
		r.ErrorCode = int16(code)
	default:
		panic(fmt.Sprintf("BUG: quorum: %T is not a request of the quorum", req))
	}
	return resp
}

// refusedPartitions carries an error in the versions of Fetch that have no top-level one.
func refusedPartitions(req *kmsg.FetchRequest, code kafka.ErrorCode) (out []kmsg.FetchResponseTopic) {
	for _, asked := range req.Topics {
		t := kmsg.FetchResponseTopic{Topic: asked.Topic}
		for _, partition := range asked.Partitions {
			p := kmsg.NewFetchResponseTopicPartition()
			p.Partition = partition.Partition
			p.ErrorCode = int16(code)
			p.HighWatermark = -1
			t.Partitions = append(t.Partitions, p)
		}
		out = append(out, t)
	}
	return out
}

// encodeResponse builds the Kafka response to a request that decodeRequest accepted.
func encodeResponse(req kmsg.Request, r raft.Response, listener string) kmsg.Response {
	code := int16(r.Err)
	leader := int32(r.LeaderID)
	epoch := int32(r.Epoch)
	var text *string
	if r.Message != "" {
		text = &r.Message
	}
	resp := req.ResponseKind()
	switch m := resp.(type) {
	case *kmsg.VoteResponse:
		m.NodeEndpoints = leaderNodes[kmsg.VoteResponseNodeEndpoint](r, listener)
		m.Topics = []kmsg.VoteResponseTopic{{Topic: metalog.TopicName, Partitions: []kmsg.VoteResponseTopicPartition{
			{ErrorCode: code, LeaderID: leader, LeaderEpoch: epoch, VoteGranted: r.Granted}}}}
	case *kmsg.BeginQuorumEpochResponse:
		m.NodeEndpoints = leaderNodes[kmsg.BeginQuorumEpochResponseNodeEndpoint](r, listener)
		m.Topics = []kmsg.BeginQuorumEpochResponseTopic{{Topic: metalog.TopicName, Partitions: []kmsg.BeginQuorumEpochResponseTopicPartition{
			{ErrorCode: code, LeaderID: leader, LeaderEpoch: epoch}}}}
	case *kmsg.EndQuorumEpochResponse:
		m.NodeEndpoints = leaderNodes[kmsg.EndQuorumEpochResponseNodeEndpoint](r, listener)
		m.Topics = []kmsg.EndQuorumEpochResponseTopic{{Topic: metalog.TopicName, Partitions: []kmsg.EndQuorumEpochResponseTopicPartition{
			{ErrorCode: code, LeaderID: leader, LeaderEpoch: epoch}}}}
	case *kmsg.FetchResponse:
		encodeFetchResponse(m, r, listener)
	case *kmsg.FetchSnapshotResponse:
		p := kmsg.NewFetchSnapshotResponseTopicPartition()
		p.ErrorCode = code
		p.CurrentLeader.LeaderID = leader
		p.CurrentLeader.LeaderEpoch = epoch
		if r.Err == kafka.ErrNone {
			p.SnapshotID.EndOffset = int64(r.Snapshot.Offset)
			p.SnapshotID.Epoch = int32(r.Snapshot.Epoch)
			p.Position = r.SnapshotAt
			p.Size = r.SnapshotSize
			p.Bytes = r.Bytes
		}
		m.NodeEndpoints = leaderNodes[kmsg.FetchSnapshotResponseNodeEndpoint](r, listener)
		m.Topics = []kmsg.FetchSnapshotResponseTopic{{Topic: metalog.TopicName, Partitions: []kmsg.FetchSnapshotResponseTopicPartition{p}}}
	case *kmsg.AddRaftVoterResponse:
		m.ErrorCode = code
		m.ErrorMessage = text
	case *kmsg.RemoveRaftVoterResponse:
		m.ErrorCode = code
		m.ErrorMessage = text
	case *kmsg.UpdateRaftVoterResponse:
		e, _ := raft.FindEndpoint(r.LeaderEndpoints, listener)
		m.ErrorCode = code
		m.CurrentLeader = kmsg.UpdateRaftVoterResponseCurrentLeader{LeaderID: leader, LeaderEpoch: epoch, Host: e.Host, Port: int32(e.Port)}
	}
	return resp
}

func encodeFetchResponse(m *kmsg.FetchResponse, r raft.Response, listener string) {
	p := kmsg.NewFetchResponseTopicPartition()
	p.ErrorCode = int16(r.Err)
	p.HighWatermark = int64(r.HighWatermark)
	p.RecordBatches = r.Bytes
	if p.RecordBatches == nil {
		p.RecordBatches = []byte{}
	}
	p.CurrentLeader.LeaderID = int32(r.LeaderID)
	p.CurrentLeader.LeaderEpoch = int32(r.Epoch)
	p.DivergingEpoch.EndOffset = int64(r.Diverging.Offset)
	p.DivergingEpoch.Epoch = int32(r.Diverging.Epoch)
	p.SnapshotID.EndOffset = int64(r.Snapshot.Offset)
	p.SnapshotID.Epoch = int32(r.Snapshot.Epoch)
	m.Topics = []kmsg.FetchResponseTopic{{Topic: metalog.TopicName, TopicID: kafka.MetadataTopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}}}
	if e, ok := raft.FindEndpoint(r.LeaderEndpoints, listener); ok && m.Version >= 16 {
		m.Brokers = []kmsg.FetchResponseBroker{{NodeID: int32(r.LeaderID), Host: e.Host, Port: int32(e.Port)}}
	}
}

// decodeResponse translates a response for the machine. One without exactly one partition
// becomes its top-level error, or UNKNOWN_SERVER_ERROR if it has none.
func decodeResponse(msg kmsg.Response, listener string) raft.Response {
	var code int16
	switch m := msg.(type) {
	case *kmsg.VoteResponse:
		code = m.ErrorCode
		if code == 0 && len(m.Topics) == 1 && len(m.Topics[0].Partitions) == 1 {
			p := &m.Topics[0].Partitions[0]
			r := leaderResponse(p.ErrorCode, p.LeaderID, p.LeaderEpoch, m.NodeEndpoints, listener)
			r.Granted = p.VoteGranted
			return r
		}
	case *kmsg.BeginQuorumEpochResponse:
		code = m.ErrorCode
		if code == 0 && len(m.Topics) == 1 && len(m.Topics[0].Partitions) == 1 {
			p := &m.Topics[0].Partitions[0]
			return leaderResponse(p.ErrorCode, p.LeaderID, p.LeaderEpoch, m.NodeEndpoints, listener)
		}
	case *kmsg.EndQuorumEpochResponse:
		code = m.ErrorCode
		if code == 0 && len(m.Topics) == 1 && len(m.Topics[0].Partitions) == 1 {
			p := &m.Topics[0].Partitions[0]
			return leaderResponse(p.ErrorCode, p.LeaderID, p.LeaderEpoch, m.NodeEndpoints, listener)
		}
	case *kmsg.FetchResponse:
		code = m.ErrorCode
		if code == 0 && len(m.Topics) == 1 && len(m.Topics[0].Partitions) == 1 {
			return decodeFetchResponse(m, listener)
		}
	case *kmsg.FetchSnapshotResponse:
		code = m.ErrorCode
		if code == 0 && len(m.Topics) == 1 && len(m.Topics[0].Partitions) == 1 {
			p := &m.Topics[0].Partitions[0]
			r := leaderResponse(p.ErrorCode, p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch, m.NodeEndpoints, listener)
			r.Snapshot = position(p.SnapshotID.EndOffset, p.SnapshotID.Epoch)
			r.SnapshotAt = p.Position
			r.SnapshotSize = p.Size
			r.Bytes = p.Bytes
			return r
		}
	case *kmsg.AddRaftVoterResponse:
		return changeResponse(m.ErrorCode, m.ErrorMessage)
	case *kmsg.RemoveRaftVoterResponse:
		return changeResponse(m.ErrorCode, m.ErrorMessage)
	case *kmsg.UpdateRaftVoterResponse:
		l := &m.CurrentLeader
		return leaderResponse(m.ErrorCode, l.LeaderID, l.LeaderEpoch, []wireNode{{NodeID: l.LeaderID, Host: l.Host, Port: uint16(l.Port)}}, listener)
	case *kmsg.ApiVersionsResponse:
		r := raft.ErrorResponse(kafka.ErrorCode(m.ErrorCode))
		for _, f := range m.SupportedFeatures {
			if f.Name == kafka.FeatureKRaftVersion {
				r.MinKRaftVersion = f.MinVersion
				r.MaxKRaftVersion = f.MaxVersion
			}
		}
		return r
	}
	if code == 0 {
		return raft.ErrorResponse(kafka.ErrUnknownServerError)
	}
	return raft.ErrorResponse(kafka.ErrorCode(code))
}

func decodeFetchResponse(m *kmsg.FetchResponse, listener string) raft.Response {
	p := &m.Topics[0].Partitions[0]
	var nodes []wireNode
	for _, b := range m.Brokers {
		nodes = append(nodes, wireNode{NodeID: b.NodeID, Host: b.Host, Port: uint16(b.Port)})
	}
	r := leaderResponse(p.ErrorCode, p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch, nodes, listener)
	r.HighWatermark = kafka.Offset(p.HighWatermark)
	r.Bytes = p.RecordBatches
	r.LogStart = kafka.Offset(p.LogStartOffset)
	r.Diverging = position(p.DivergingEpoch.EndOffset, p.DivergingEpoch.Epoch)
	r.Snapshot = position(p.SnapshotID.EndOffset, p.SnapshotID.Epoch)
	return r
}

func changeResponse(code int16, text *string) raft.Response {
	r := raft.ErrorResponse(kafka.ErrorCode(code))
	r.Message = ptr.Value(text)
	return r
}
