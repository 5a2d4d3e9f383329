package fetcher

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// fetchVersion is the version of Fetch between brokers at a metadata.version.
func fetchVersion(v kafka.MetadataVersion) int16 {
	switch {
	case v >= 27: // 4.1-IV1: the follower's high watermark
		return 18
	case v >= 21: // 3.9-IV0
		return 17
	case v >= 19: // 3.7-IV4
		return 16
	case v >= 10: // 3.5-IV1: the follower's broker epoch
		return 15
	case v >= 9: // 3.5-IV0
		return 14
	}
	return 13
}

// session is the follower's side of a fetch session (KIP-227), and the memory that its
// requests reuse.
type session struct {
	id    int32
	epoch int32 // of the next request; 0 asks for a new session and closes the one named by id

	request    kmsg.FetchRequest
	partitions []kmsg.FetchRequestTopicPartition // of all topics of the request
	named      []*partition
}

// advance follows a response without an error. A leader whose session cache is full
// responds with id 0, and then every request is a full one.
func (s *session) advance(id int32) {
	switch {
	case id == 0:
		s.id = 0
		s.epoch = 0
	case s.epoch == math.MaxInt32:
		s.epoch = 1
	default:
		s.id = id
		s.epoch++
	}
}

// restart makes the next request a full one. It also follows a response whose offsets were
// not adopted, because within a session the leader does not repeat them.
func (s *session) restart() { s.epoch = 0 }

func (f *Fetcher) buildFetch(brokerEpoch kafka.BrokerEpoch, wait time.Duration) *kmsg.FetchRequest {
	o := &f.pool.o
	s := &f.session
	f.round++
	f.pool.requests.Add(1)
	q := &s.request
	*q = kmsg.FetchRequest{Topics: q.Topics[:0]}
	q.Default()
	q.Version = fetchVersion(o.Cluster.MetadataVersion())
	if q.Version >= 15 {
		q.ReplicaState.ID = int32(o.Self)
		q.ReplicaState.Epoch = int64(brokerEpoch)
	} else {
		q.ReplicaID = int32(o.Self)
	}
	if o.ClusterID != "" {
		q.ClusterID = &o.ClusterID
	}
	q.MaxWaitMillis = int32(wait.Milliseconds())
	q.MinBytes = o.Config.MinBytes
	q.MaxBytes = o.Config.MaxBytes
	q.SessionID = s.id
	q.SessionEpoch = s.epoch

	f.collectChanges(q)
	if s.epoch == 0 {
		q.ForgottenTopics = nil
		s.named = s.named[:0]
		for _, p := range f.partitions {
			if p.state == fetching {
				s.named = append(s.named, p)
			}
		}
	}
	f.namePartitions(q)
	return q
}

// collectChanges lists in session.named the partitions that the leader must hear of, and
// has it forget those that are not fetched now. A new high watermark alone is not reported.
func (f *Fetcher) collectChanges(q *kmsg.FetchRequest) {
	s := &f.session
	s.named = s.named[:0]
	for _, p := range f.changed {
		p.isChanged = false
		switch {
		case p.state != fetching && p.inSession:
			p.inSession = false
			forget(q, p.key)
		case p.state != fetching:
		case p.resend || p.at.LogEnd != p.sent.LogEnd || p.at.LogStart != p.sent.LogStart || p.at.LastEpoch != p.sent.LastEpoch:
			s.named = append(s.named, p)
		}
		if p.assignment == nil {
			f.counts[p.state]--
			delete(f.partitions, p.key)
		}
	}
	clear(f.changed)
	f.changed = f.changed[:0]
}

func forget(q *kmsg.FetchRequest, k key) {
	if n := len(q.ForgottenTopics); n == 0 || q.ForgottenTopics[n-1].TopicID != k.topic {
		q.ForgottenTopics = append(q.ForgottenTopics, kmsg.FetchRequestForgottenTopic{TopicID: k.topic})
	}
	t := &q.ForgottenTopics[len(q.ForgottenTopics)-1]
	t.Partitions = append(t.Partitions, k.partition)
}

// namePartitions writes session.named into the request. The partitions that were served
// longest ago come first: the leader fills a response in request order, and only its first
// batch may exceed the limits.
func (f *Fetcher) namePartitions(q *kmsg.FetchRequest) {
	s := &f.session
	sorting.SortFunc(s.named, func(a, b *partition) int {
		return cmp.Or(cmp.Compare(a.servedIn, b.servedIn), compareKeys(a, b))
	})
	s.partitions = slices.Grow(s.partitions[:0], len(s.named))
	first := 0
	for i, p := range s.named {
		p.inSession = true
		p.resend = false
		p.sent = p.at
		out := kmsg.NewFetchRequestTopicPartition()
		out.Partition = p.key.partition
		out.CurrentLeaderEpoch = int32(p.LeaderEpoch)
		out.FetchOffset = int64(p.at.LogEnd)
		out.LastFetchedEpoch = int32(p.at.LastEpoch)
		out.LogStartOffset = int64(p.at.LogStart)
		out.PartitionMaxBytes = f.pool.o.Config.PartitionMaxBytes
		if q.Version >= 18 {
			out.HighWatermark = int64(p.at.HighWatermark)
		}
		s.partitions = append(s.partitions, out)
		if next := i + 1; next == len(s.named) || s.named[next].key.topic != p.key.topic {
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{TopicID: p.key.topic, Partitions: s.partitions[first:next:next]})
			first = next
		}
	}
	clear(s.named)
}

func compareKeys(a, b *partition) int {
	return cmp.Or(bytes.Compare(a.key.topic[:], b.key.topic[:]), cmp.Compare(a.key.partition, b.key.partition))
}
