package oracle

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestLiveShareGroupMovesBetweenApacheAndOurs moves the partition's leader, the share coordinator
// and the group coordinator one at a time through all eight placements, and back. One consumer
// stays in the group throughout and leaves records unfinished at each move.
func TestLiveShareGroupMovesBetweenApacheAndOurs(t *testing.T) {
	c := startCoordinatorPair(t)
	q := startMixedQueue(c)
	roles := []string{"t", "__share_group_state", "__consumer_offsets"}
	leaders := []*kit.Node{c.apache, c.apache, c.apache}
	for _, topic := range roles {
		c.lead(topic, 0, c.apache)
	}
	q.work()
	member := q.member()
	for _, role := range []int{0, 1, 0, 2, 0, 1, 0, 0, 1, 0, 2, 0, 1, 0} {
		leaders[role] = c.Node(3 - leaders[role].ID)
		c.lead(roles[role], 0, leaders[role])
		t.Logf("leader %d, share coordinator %d, group coordinator %d", leaders[0].ID, leaders[1].ID, leaders[2].ID)
		q.work()
		if got := q.member(); got != member {
			t.Fatalf("the member is %+v, and was %+v", got, member)
		}
	}
	q.drain()
	_, err := c.WaitEqualReplicas()
	c.check(err)
}

const mixedQueueGroup = "queue"

// mixedQueue is a share consumer of t-0, with what the brokers have confirmed to it.
type mixedQueue struct {
	*coordinatorPair
	consumer, producer *kgo.Client
	end                int64
	finished           map[int64]bool  // accepted or rejected, and confirmed
	unsure             map[int64]bool  // accepted or rejected, without a confirmation
	released           map[int64]int32 // the delivery count at the last confirmed release
	holdFrom           int64           // some records from here on are released and not finished

	mu     sync.Mutex
	ackErr error // guarded by mu
}

func startMixedQueue(c *coordinatorPair) *mixedQueue {
	q := &mixedQueue{coordinatorPair: c, producer: c.client(), finished: map[int64]bool{}, unsure: map[int64]bool{}, released: map[int64]int32{}}
	c.configureGroup(mixedQueueGroup, map[string]string{"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "10"})
	q.consumer = c.client(kgo.ShareGroup(mixedQueueGroup), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			q.mu.Lock()
			defer q.mu.Unlock()
			for _, r := range results {
				q.ackErr = errors.Join(q.ackErr, r.Err)
			}
		}))
	c.check(c.Await("the state topic", func() error {
		_, err := c.Leader("__share_group_state", 0)
		return err
	}))
	return q
}

// configureGroup sets keys of a group and waits until both brokers have them.
func (c *coordinatorPair) configureGroup(group string, values map[string]string) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for name, value := range values {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	awaitCode(c, c.apache, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}, nil,
		func(r *kmsg.IncrementalAlterConfigsResponse) int16 { return r.Resources[0].ErrorCode })
	describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: resource.ResourceType, ResourceName: group}}}
	for _, n := range c.Nodes {
		c.check(c.Await("the group's configuration", func() error {
			resp, err := kit.Request[*kmsg.DescribeConfigsResponse](n.Address(), describe)
			if err != nil {
				return err
			}
			for _, got := range resp.Resources[0].Configs {
				if want, ok := values[got.Name]; ok && *got.Value != want {
					return fmt.Errorf("node %d has %s=%s", n.ID, got.Name, *got.Value)
				}
			}
			return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
		}))
	}
}

// work writes a batch and finishes all records but one in its middle, which it releases. That
// record keeps the start offset below finished ones while the next role moves.
func (q *mixedQueue) work() {
	var batch []*kgo.Record
	for i := range int64(10) {
		batch = append(batch, &kgo.Record{Value: fmt.Append(nil, q.end+i)})
	}
	q.check(q.producer.ProduceSync(testwait.Context(q.t), batch...).FirstErr())
	q.holdFrom = q.end
	q.end += 10
	q.consumeUntil(q.end - 1)
	q.awaitLag(1)
}

// drain finishes the last record too.
func (q *mixedQueue) drain() {
	q.holdFrom = q.end
	q.consumeUntil(q.end)
	q.awaitLag(0)
}

func (q *mixedQueue) consumeUntil(count int64) {
	q.check(q.Await("the records", func() error {
		q.poll()
		if got := int64(len(q.finished) + len(q.unsure)); got < count {
			return fmt.Errorf("%d of %d are finished", got, count)
		}
		return nil
	}))
}

func (q *mixedQueue) poll() {
	ctx, cancel := context.WithTimeout(q.t.Context(), 300*time.Millisecond)
	defer cancel()
	records := q.consumer.PollFetches(ctx).Records()
	for _, r := range records {
		if q.finished[r.Offset] || r.DeliveryCount() <= q.released[r.Offset] || string(r.Value) != fmt.Sprint(r.Offset) {
			q.t.Fatalf("offset %d has %q in delivery %d; finished: %t; released in delivery %d", r.Offset, r.Value, r.DeliveryCount(), q.finished[r.Offset], q.released[r.Offset])
		}
		delete(q.unsure, r.Offset)
		r.Ack(q.outcome(r.Offset))
	}
	q.check(q.consumer.FlushAcks(testwait.Context(q.t)))
	confirmed := q.takeAckError() == nil
	for _, r := range records {
		isRelease := q.outcome(r.Offset) == kgo.AckRelease
		switch {
		case confirmed && isRelease:
			q.released[r.Offset] = r.DeliveryCount()
		case confirmed:
			q.finished[r.Offset] = true
		case !isRelease:
			q.unsure[r.Offset] = true
		}
	}
}

func (q *mixedQueue) outcome(offset int64) kgo.AckStatus {
	switch {
	case offset%10 == 3 && offset >= q.holdFrom:
		return kgo.AckRelease
	case offset%10 == 7:
		return kgo.AckReject
	}
	return kgo.AckAccept
}

func (q *mixedQueue) takeAckError() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	err := q.ackErr
	q.ackErr = nil
	return err
}

// awaitLag waits until the stored state says that want records are unfinished.
func (q *mixedQueue) awaitLag(want int64) {
	q.check(q.Await("the lag", func() error {
		if len(q.unsure) > 0 {
			q.poll() // they may come back
		}
		req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
			GroupID: mixedQueueGroup, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}},
		}}}
		resp, err := req.RequestWith(testwait.Context(q.t), q.producer)
		if err != nil {
			return err
		}
		if g := resp.Groups[0]; len(g.Topics) != 1 || g.Topics[0].Partitions[0].Lag != want {
			return fmt.Errorf("got %+v, want a lag of %d", g, want)
		}
		return nil
	}))
}

// member returns the id and the epoch of the group's only member, once that is stable and has both partitions.
func (q *mixedQueue) member() (id string) {
	q.check(q.Await("the member", func() error {
		groups, err := kadm.NewClient(q.producer).DescribeShareGroups(testwait.Context(q.t), mixedQueueGroup)
		g := groups[mixedQueueGroup]
		if err != nil || g.Err != nil || len(g.Members) != 1 || len(g.Members[0].Assignment["t"]) != 2 {
			return errors.Join(err, fmt.Errorf("got %+v", g))
		}
		id = fmt.Sprintf("%s at epoch %d of %d", g.Members[0].MemberID, g.Members[0].MemberEpoch, g.GroupEpoch)
		return nil
	}))
	return id
}
