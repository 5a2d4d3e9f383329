package wire

import (
	"encoding/binary"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The most that a SmallFetch holds. In a fetch session a request names only the partitions
// whose offset has changed, which are few unless the client is catching up.
const (
	smallFetchTopics     = 3
	smallFetchPartitions = 8
	smallFetchRack       = 64 // bytes
	smallFetchClusterID  = 64 // bytes
)

// The Fetch versions that moved the replica id into a tagged field, and that added the
// follower's high watermark as one.
const (
	fetchReplicaState  = 15
	fetchHighWatermark = 18
)

// SmallFetch is reusable memory for the most frequent request: a Fetch for a few partitions.
type SmallFetch struct {
	Request    kmsg.FetchRequest
	topics     [smallFetchTopics]kmsg.FetchRequestTopic
	partitions [smallFetchPartitions]kmsg.FetchRequestTopicPartition
	clusterID  string
}

// Decode does the work of Measure and Decode in one pass and without allocating. It takes a
// request that names topics by id, forgets none, and has no tagged fields but a follower's. For
// any other body, valid or not, it returns false. The result shares no memory with body.
func (f *SmallFetch) Decode(version int16, body []byte) bool {
	q := &f.Request
	if version < fetchTopicIDs || version > fetchHighWatermark {
		return false
	}
	*q = kmsg.FetchRequest{Version: version, ReplicaID: -1, ReplicaState: kmsg.FetchRequestReplicaState{ID: -1, Epoch: -1}, Rack: q.Rack}
	if version < fetchReplicaState {
		if len(body) < 4 {
			return false
		}
		q.ReplicaID = int32At(body)
		body = body[4:]
	}
	if len(body) < 22 || body[21] < 1 || body[21] > smallFetchTopics+1 {
		return false
	}
	q.MaxWaitMillis = int32At(body)
	q.MinBytes = int32At(body[4:])
	q.MaxBytes = int32At(body[8:])
	q.IsolationLevel = int8(body[12])
	q.SessionID = int32At(body[13:])
	q.SessionEpoch = int32At(body[17:])
	if n := body[21] - 1; n > 0 {
		q.Topics = f.topics[:n:n]
	}
	body = body[22:]
	free := f.partitions[:]
	for i := range q.Topics {
		if len(body) < 17 || body[16] < 2 || int(body[16]) > len(free)+1 {
			return false
		}
		t := &q.Topics[i]
		n := body[16] - 1
		*t = kmsg.FetchRequestTopic{TopicID: [16]byte(body), Partitions: free[:n:n]}
		body = body[17:]
		free = free[n:]
		for j := range t.Partitions {
			body = decodeFetchPartition(&t.Partitions[j], version, body)
		}
		if len(body) == 0 || body[0] != 0 {
			return false
		}
		body = body[1:]
	}
	return f.decodeEnd(body)
}

// decodeFetchPartition returns the bytes after the partition, or nil.
func decodeFetchPartition(p *kmsg.FetchRequestTopicPartition, version int16, b []byte) []byte {
	if len(b) < 33 {
		return nil
	}
	*p = kmsg.FetchRequestTopicPartition{
		Partition: int32At(b), CurrentLeaderEpoch: int32At(b[4:]), FetchOffset: int64At(b[8:]), LastFetchedEpoch: int32At(b[16:]),
		LogStartOffset: int64At(b[20:]), PartitionMaxBytes: int32At(b[28:]), HighWatermark: math.MaxInt64,
	}
	b = b[32:]
	switch {
	case b[0] == 0:
		return b[1:]
	case version >= fetchHighWatermark && len(b) >= 11 && string(b[:3]) == "\x01\x01\x08": // one field, tag 1, 8 bytes
		p.HighWatermark = int64At(b[3:])
		return b[11:]
	}
	return nil
}

// decodeEnd reads the empty list of forgotten topics, the rack and the tagged fields.
func (f *SmallFetch) decodeEnd(b []byte) bool {
	q := &f.Request
	if len(b) < 2 || b[0] != 1 || b[1] < 1 || b[1] > smallFetchRack+1 || len(b) < int(b[1])+2 {
		return false
	}
	if rack := b[2 : 1+b[1]]; string(rack) != q.Rack {
		q.Rack = string(rack)
	}
	b = b[1+b[1]:]
	return f.decodeTags(b[0], b[1:])
}

// decodeTags reads the cluster id and the replica state of a follower, if the request has them.
func (f *SmallFetch) decodeTags(count byte, b []byte) bool {
	q := &f.Request
	// Tag 0, the size of the field, and the length of the string plus one, which is the same number.
	if count > 0 && len(b) >= 3 && b[0] == 0 && b[1] == b[2] && b[1] >= 1 && b[1] <= smallFetchClusterID+1 && len(b) >= 2+int(b[1]) {
		if id := b[3 : 2+b[1]]; string(id) != f.clusterID {
			f.clusterID = string(id)
		}
		q.ClusterID = &f.clusterID
		b = b[2+b[1]:]
		count--
	}
	if count > 0 && q.Version >= fetchReplicaState && len(b) >= 15 && string(b[:2]) == "\x01\x0d" && b[14] == 0 { // tag 1, 13 bytes
		q.ReplicaState.ID = int32At(b[2:])
		q.ReplicaState.Epoch = int64At(b[6:])
		count--
	}
	return count == 0
}

func int32At(b []byte) int32 { return int32(binary.BigEndian.Uint32(b)) }
func int64At(b []byte) int64 { return int64(binary.BigEndian.Uint64(b)) }
