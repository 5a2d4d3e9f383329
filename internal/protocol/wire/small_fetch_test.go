package wire

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// usualFetch is a request of a consumer or a follower within the limits of SmallFetch.
func usualFetch(r *rand.Rand, version int16) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.Version = version
	q.MaxWaitMillis = r.Int32()
	q.MinBytes = r.Int32()
	q.MaxBytes = r.Int32()
	q.IsolationLevel = int8(r.IntN(2))
	q.SessionID = r.Int32()
	q.SessionEpoch = random(r, -1, r.Int32())
	q.Rack = random(r, "", "a", strings.Repeat("r", smallFetchRack))
	follower := r.IntN(2) == 0
	if follower {
		q.ReplicaID = r.Int32()
		q.ClusterID = random(r, nil, new(""), new("kitkitkitkitkitkitkitA"), new(strings.Repeat("c", smallFetchClusterID)))
		if version >= fetchReplicaState {
			q.ReplicaState.ID = r.Int32()
			q.ReplicaState.Epoch = r.Int64()
		}
	}
	for range r.IntN(smallFetchTopics + 1) {
		t := kmsg.NewFetchRequestTopic()
		t.TopicID[r.IntN(16)] = byte(r.Uint32())
		for range 1 + r.IntN(smallFetchPartitions/smallFetchTopics) {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition = r.Int32()
			p.CurrentLeaderEpoch = r.Int32()
			p.LastFetchedEpoch = -r.Int32()
			p.PartitionMaxBytes = r.Int32()
			p.FetchOffset = r.Int64()
			p.LogStartOffset = -r.Int64()
			if follower && version >= fetchHighWatermark {
				p.HighWatermark = r.Int64()
			}
			t.Partitions = append(t.Partitions, p)
		}
		q.Topics = append(q.Topics, t)
	}
	return q
}

// checkSmallFetch holds invariant 4, and reports whether f took the body.
func checkSmallFetch(t *testing.T, s *Served, f *SmallFetch, version int16, body []byte) bool {
	t.Helper()
	if !f.Decode(version, body) {
		return false
	}
	h := &RequestHeader{Key: int16(kmsg.Fetch), Version: version}
	if _, err := s.Measure(h, body); err != nil {
		t.Fatalf("version %d, % x: accepted, but %v", version, body, err)
	}
	want, err := Decode(h, body)
	if err != nil || !reflect.DeepEqual(want, &f.Request) {
		t.Fatalf("version %d, % x:\n got %+v\nwant %+v (%v)", version, body, &f.Request, want, err)
	}
	return true
}

func TestSmallFetchDecodesAsTheCodecDoes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	s := allServed()
	f := new(SmallFetch)
	for version := int16(fetchTopicIDs); version <= fetchHighWatermark; version++ {
		for range 12 {
			body := usualFetch(r, version).AppendTo(nil)
			if !checkSmallFetch(t, s, f, version, body) {
				t.Fatalf("version %d, % x: not accepted", version, body)
			}
			for i, was := range body {
				if f.Decode(version, body[:i]) {
					t.Fatalf("version %d: accepted %d of %d bytes", version, i, len(body))
				}
				for _, body[i] = range []byte{0, 1, 2, 9, 10, 0x80, 0xff, was} {
					checkSmallFetch(t, s, f, version, body)
				}
			}
		}
	}
}

func TestSmallFetchLeavesOtherRequestsToTheCodec(t *testing.T) {
	one := func(partitions int) kmsg.FetchRequestTopic {
		return kmsg.FetchRequestTopic{Partitions: make([]kmsg.FetchRequestTopicPartition, partitions)}
	}
	for name, change := range map[string]func(*kmsg.FetchRequest){
		"topic names": func(q *kmsg.FetchRequest) { q.Version = 12 },
		"many topics": func(q *kmsg.FetchRequest) { q.Topics = []kmsg.FetchRequestTopic{one(1), one(1), one(1), one(1)} },
		"partitions":  func(q *kmsg.FetchRequest) { q.Topics = []kmsg.FetchRequestTopic{one(5), one(4)} },
		"forgotten":   func(q *kmsg.FetchRequest) { q.ForgottenTopics = make([]kmsg.FetchRequestForgottenTopic, 1) },
		"long id":     func(q *kmsg.FetchRequest) { q.ClusterID = new(strings.Repeat("c", smallFetchClusterID+1)) },
		"unknown tag": func(q *kmsg.FetchRequest) { q.UnknownTags.Set(7, nil) },
	} {
		q := kmsg.NewPtrFetchRequest()
		q.Version = 18
		change(q)
		if new(SmallFetch).Decode(q.Version, q.AppendTo(nil)) {
			t.Errorf("%s: accepted", name)
		}
	}
}

func FuzzSmallFetch(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	s := allServed()
	for version := int16(fetchTopicIDs); version <= fetchHighWatermark; version++ {
		for range 4 {
			f.Add(version, usualFetch(r, version).AppendTo(nil))
		}
	}
	f.Fuzz(func(t *testing.T, version int16, body []byte) { checkSmallFetch(t, s, new(SmallFetch), version, body) })
}
