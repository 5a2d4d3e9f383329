package release

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

const (
	shareGroup    = "workers"
	shareMemberID = "AAAAAAAAAAAAAAAAAAAAAQ"
)

// deliveries has the delivery count of each acquired offset.
type deliveries map[int64]int16

// shareSession is the share session of the group's only member, for partition 0 of the topic jobs.
type shareSession struct {
	t     *testing.T
	cl    *kgo.Client
	topic [16]byte
	epoch int32
}

// beginShareGroup leaves the start offset at 2. Above it 3 and 7 are acknowledged, 4 is archived,
// 5 is available after two deliveries, and 2, 6, 8 and 9 are in flight, 2 for the second time.
func beginShareGroup(t *testing.T, cl *kgo.Client) {
	beat := kmsg.NewPtrShareGroupHeartbeatRequest()
	beat.GroupID = shareGroup
	beat.MemberID = shareMemberID
	beat.SubscribedTopicNames = []string{"jobs"}
	testwait.NoError(t, "the member's assignment", func() error {
		resp, err := beat.RequestWith(t.Context(), cl)
		if err != nil {
			return err
		}
		beat.MemberEpoch = resp.MemberEpoch
		if resp.Assignment == nil || len(resp.Assignment.TopicPartitions) == 0 {
			return fmt.Errorf("the member has no assignment: %+v", resp)
		}
		return nil
	})
	s := newShareSession(t, cl)
	testwait.NoError(t, "the share group's first start offset", func() error { // the first fetch chooses the start offset
		s.fetch()
		return expectShareOffset(t, cl, 0, 0)
	})
	produceJobs(t, cl, 10)
	s.expect(deliveries{0: 1, 1: 1, 2: 1, 3: 1, 4: 1, 5: 1, 6: 1, 7: 1, 8: 1, 9: 1})
	s.acknowledge(kgo.AckAccept, 0, 1, 3, 7)
	s.acknowledge(kgo.AckReject, 4)
	s.acknowledge(kgo.AckRelease, 2, 5)
	s.expect(deliveries{2: 2, 5: 2})
	s.acknowledge(kgo.AckRelease, 5)
}

// continueShareGroup gets exactly the unfinished records. A delivery that was in flight is not
// counted, because acquisitions are not stored.
func continueShareGroup(t *testing.T, cl *kgo.Client) {
	described, err := kadm.NewClient(cl).DescribeShareGroups(t.Context(), shareGroup)
	check(t, err)
	beat := kmsg.NewPtrShareGroupHeartbeatRequest()
	beat.GroupID = shareGroup
	beat.MemberID = shareMemberID
	beat.MemberEpoch = described[shareGroup].Members[0].MemberEpoch
	resp, err := beat.RequestWith(t.Context(), cl)
	check(t, err)
	if resp.ErrorCode != 0 || resp.MemberEpoch != beat.MemberEpoch {
		t.Fatalf("a heartbeat with the epoch %d gets %+v", beat.MemberEpoch, resp)
	}
	s := newShareSession(t, cl)
	s.expect(deliveries{2: 2, 5: 3, 6: 1, 8: 1, 9: 1})
	s.acknowledge(kgo.AckAccept, 2, 5, 6, 8, 9)
	produceJobs(t, cl, 1)
	s.expect(deliveries{10: 1})
	testwait.NoError(t, "the share group's start offset", func() error { return expectShareOffset(t, cl, 10, 1) })
}

func produceJobs(t *testing.T, cl *kgo.Client, count int) {
	for range count {
		check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs", Value: []byte("job"), Timestamp: future}).FirstErr())
	}
}

func expectShareOffset(t *testing.T, cl *kgo.Client, start, lag int64) error {
	groups, err := kadm.NewClient(cl).DescribeShareGroupOffsets(t.Context(), shareGroup)
	if o, found := groups[shareGroup].Offsets["jobs"][0]; !found || o.StartOffset != start || o.Lag != lag {
		return errors.Join(err, fmt.Errorf("got %+v; want the start offset %d and the lag %d", groups, start, lag))
	}
	return nil
}

func newShareSession(t *testing.T, cl *kgo.Client) *shareSession {
	topics, err := kadm.NewClient(cl).ListTopics(t.Context(), "jobs")
	check(t, err)
	return &shareSession{t: t, cl: cl, topic: topics["jobs"].ID}
}

// fetch sends one ShareFetch, and returns what it has acquired.
func (s *shareSession) fetch() deliveries {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID = new(shareGroup)
	req.MemberID = new(shareMemberID)
	req.ShareSessionEpoch = s.epoch
	req.MaxWaitMillis = 100
	req.MinBytes = 1
	req.MaxBytes = 1 << 20
	req.MaxRecords = 100
	req.BatchSize = 100
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: s.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: 0}}}}
	resp, err := req.RequestWith(s.t.Context(), s.cl.SeedBrokers()[0])
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(resp.ErrorCode))
	s.epoch++
	acquired := deliveries{}
	for _, topic := range resp.Topics {
		for _, records := range topic.Partitions[0].AcquiredRecords {
			for offset := records.FirstOffset; offset <= records.LastOffset; offset++ {
				acquired[offset] = records.DeliveryCount
			}
		}
	}
	return acquired
}

// expect fetches until it has the last of the wanted records. It must have got no other.
func (s *shareSession) expect(want deliveries) {
	s.t.Helper()
	last := slices.Max(slices.Collect(maps.Keys(want)))
	got := deliveries{}
	testwait.NoError(s.t, "the deliveries", func() error {
		maps.Copy(got, s.fetch())
		if got[last] == 0 {
			return fmt.Errorf("only %v are delivered; want %v", got, want)
		}
		return nil
	})
	if !maps.Equal(got, want) {
		s.t.Fatalf("%v are delivered; want %v", got, want)
	}
}

func (s *shareSession) acknowledge(status kgo.AckStatus, offsets ...int64) {
	var partition kmsg.ShareAcknowledgeRequestTopicPartition
	for _, offset := range offsets {
		partition.AcknowledgementBatches = append(partition.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{int8(status)},
		})
	}
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID = new(shareGroup)
	req.MemberID = new(shareMemberID)
	req.ShareSessionEpoch = s.epoch
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: s.topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(s.t.Context(), s.cl.SeedBrokers()[0])
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(resp.ErrorCode))
	check(s.t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	s.epoch++
}

// shareGroup describes the members and the start offsets of a share group.
func (r *reader) shareGroup(group string) error {
	described, err := r.admin.DescribeShareGroups(r.ctx, group)
	g := described[group]
	if err := errors.Join(err, g.Err); err != nil {
		return err
	}
	for _, m := range g.Members {
		r.add("group %s epoch %d/%d member %s epoch %d client %s assignor %s subscription %v assignment %v", group, g.GroupEpoch, g.AssignmentEpoch,
			m.MemberID, m.MemberEpoch, m.ClientID, g.Assignor, m.SubscribedTopicNames, m.Assignment.Sorted())
	}
	groups, err := r.admin.DescribeShareGroupOffsets(r.ctx, group)
	offsets := groups[group].Offsets
	err = errors.Join(err, groups[group].Err)
	for _, topic := range slices.Sorted(maps.Keys(offsets)) {
		for _, partition := range slices.Sorted(maps.Keys(offsets[topic])) {
			o := offsets[topic][partition]
			r.add("group %s start offset %s-%d %d lag %d", group, topic, partition, o.StartOffset, o.Lag)
			err = errors.Join(err, o.Err)
			if o.Lag < 0 {
				err = errors.Join(err, fmt.Errorf("the lag of %s is not known yet", group))
			}
		}
	}
	return err
}
