package client_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

var b1 = client.TopicPartition{Topic: "b", Partition: 1}

// startWithRecords starts a node with the topics a and b of two partitions each. Partition a-0 has
// the values 0 to 3.
func startWithRecords(t *testing.T) *kafkatest.Node {
	node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 2), kafkatest.Topic("b", 2))...)
	write(t, node, "a", "0", "1", "2", "3")
	return node
}

func expectEqual(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: %+v, want %+v", what, got, want)
	}
}

// committers are all ways to commit offsets to a group without members.
var committers = map[string]func(p *tap, group string, offsets client.Offsets) error{
	"CommitSync": func(p *tap, group string, offsets client.Offsets) error {
		return p.consumer("group.id", group).CommitSync(testwait.Context(p.t), offsets)
	},
	"CommitAsync": func(p *tap, group string, offsets client.Offsets) error {
		result := errors.New("the callback did not run")
		consumer := p.consumer("group.id", group)
		consumer.CommitAsync(offsets, func(_ client.Offsets, err error) { result = err })
		noFailure(p.t, consumer.Close())
		return result
	},
	"Admin": func(p *tap, group string, offsets client.Offsets) error {
		return p.admin().AlterConsumerGroupOffsets(testwait.Context(p.t), group, offsets)
	},
	"Transaction": func(p *tap, group string, offsets client.Offsets) error {
		ctx := testwait.Context(p.t)
		producer := p.producer("transactional.id", group)
		noFailure(p.t, producer.InitTransactions(ctx))
		return producer.InTransaction(ctx, func() error {
			return producer.SendOffsetsToTransaction(ctx, offsets, client.GroupMetadata{GroupID: group, GenerationID: -1})
		})
	},
}

func TestOffsetsAreStoredWholeAndEveryRejectionIsReported(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	offsets := client.Offsets{
		a0: {Offset: 0, LeaderEpoch: new(int32(0))},
		a1: {Offset: 1 << 40, Metadata: "second"},
		b0: {Offset: 3, LeaderEpoch: new(int32(7)), Metadata: "third"},
		b1: {Offset: 4},
	}
	noFailure(t, committers["Admin"](p, "first", offsets)) // CommitAsync does not wait for a coordinator to start
	for name, commit := range committers {
		noFailure(t, commit(p, name, offsets))
		consumer := p.consumer("group.id", name)
		// Only a read that names the partitions waits for a transaction's markers, so it comes first.
		for _, named := range [][]client.TopicPartition{{a0, a1, b0, b1}, nil} {
			got, err := consumer.Committed(testwait.Context(t), named...)
			noFailure(t, err)
			expectEqual(t, name+", read by Committed", got, offsets)
		}
		got, err := p.admin().ListConsumerGroupOffsets(testwait.Context(t), name)
		noFailure(t, err)
		expectEqual(t, name+", read by Admin", got, offsets)

		for rejected := range offsets {
			some := client.Offsets{a0: client.At(9), a1: client.At(9), b0: client.At(9), b1: client.At(9)}
			some[rejected] = client.OffsetAndMetadata{Offset: 9, Metadata: string(make([]byte, 5000))}
			failsWith(t, commit(p, name, some), kerr.OffsetMetadataTooLarge)
		}
	}
	failsWith(t, p.consumer("group.id", "g").CommitSync(testwait.Context(t), client.Offsets{a0: client.At(-1)}), client.ErrIllegalState)
}

// rejectCommit responds to a commit with an error for its first partition.
func rejectCommit(err *kerr.Error) tapHandler {
	return responding(func(r *kmsg.OffsetCommitResponse) {
		r.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: "a", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: err.Code}}}}
	})
}

func TestARetriedCommitNeverOverwritesALaterOne(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	consumer := p.consumer("group.id", "g")
	noFailure(t, consumer.CommitSync(ctx, client.Offsets{a0: client.At(0)}))
	p.once(kmsg.OffsetCommit, func(request kmsg.Request, forward func() kmsg.Response) kmsg.Response {
		abandoned, cancel := context.WithCancel(ctx)
		cancel()
		_ = consumer.CommitSync(abandoned, client.Offsets{a0: client.At(2)}) // it gives up its place in the queue
		consumer.CommitAsync(client.Offsets{a0: client.At(3)}, nil)
		return rejectCommit(kerr.CoordinatorLoadInProgress)(request, forward)
	})
	noFailure(t, consumer.CommitSync(ctx, client.Offsets{a0: client.At(1)}))
	got, err := consumer.Committed(ctx, a0)
	noFailure(t, err)
	expectEqual(t, "the committed offset", got[a0].Offset, int64(3))
}

func TestNothingIsCommittedWithoutAutoCommit(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	member := with(p.node, "group.id", "g", "auto.commit.interval.ms", "1", "max.poll.records", "1", "heartbeat.interval.ms", "20")
	for _, consumer := range []*client.Consumer{
		openConsumer(t, and(member, "enable.auto.commit", "false"), p.options()...),
		openConsumer(t, member, p.options(kgo.ConsumerGroup("g"), kgo.DisableAutoCommit())...),
	} {
		noFailure(t, consumer.Assign(a0))
		same(t, poll(t, consumer, 4), "0", "1", "2", "3")
		noFailure(t, consumer.Assign(a1), consumer.Unsubscribe(), consumer.Subscribe([]string{"a"}, client.RebalanceListener{}))
		same(t, poll(t, consumer, 2), "0", "1")
		noFailure(t, consumer.EnforceRebalance(""))
		same(t, poll(t, consumer, 1), "0")
		noFailure(t, consumer.Close())
	}
	expectEqual(t, "commits", len(sent[*kmsg.OffsetCommitRequest](p)), 0)
}

func TestAutoCommitCoversAPartitionThatIsGivenUp(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	consumer := p.consumer("group.id", "g", "auto.commit.interval.ms", "1")
	noFailure(t, consumer.Assign(a0))
	same(t, poll(t, consumer, 4), "0", "1", "2", "3")
	testwait.Until(t, "an automatic commit is due", consumer.AutoCommitIsDue)
	noFailure(t, consumer.Assign(a1), consumer.Close())
	expectEqual(t, "after Assign", committed(t, p.node, "g")["a-0"], int64(4))

	for _, end := range []func(*client.Consumer) error{(*client.Consumer).Close, (*client.Consumer).Unsubscribe} {
		consumer := p.consumer("group.id", "rejected")
		noFailure(t, consumer.Assign(a0))
		poll(t, consumer, 1)
		p.handle(kmsg.OffsetCommit, rejectCommit(kerr.GroupAuthorizationFailed))
		failsWith(t, end(consumer), client.ErrGroupAuthorization)
		expectEqual(t, "the assignment", consumer.Assignment(), []client.TopicPartition{})
	}
}

// spoilOffsets changes the one group of an OffsetFetch response.
func spoilOffsets(change func(*kmsg.OffsetFetchResponseGroup)) tapHandler {
	return altering(func(r *kmsg.OffsetFetchResponse) {
		for i := range r.Groups {
			change(&r.Groups[i])
		}
	})
}

func failOffsetOfPartition(err *kerr.Error) tapHandler {
	return spoilOffsets(func(g *kmsg.OffsetFetchResponseGroup) {
		g.Topics = []kmsg.OffsetFetchResponseGroupTopic{{Topic: "a", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1, ErrorCode: err.Code}}}}
	})
}

func failOffsetsOfGroup(err *kerr.Error) tapHandler {
	return spoilOffsets(func(g *kmsg.OffsetFetchResponseGroup) {
		g.ErrorCode = err.Code
		g.Topics = nil
	})
}

func listNoOffset(code int16) tapHandler {
	return responding(func(r *kmsg.ListOffsetsResponse) {
		r.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: -1, ErrorCode: code}}}}
	})
}

func TestAFailedLookUpIsNeverTakenForAMissingOffset(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	admin := p.admin()
	_, err := admin.DeleteRecords(ctx, map[client.TopicPartition]int64{a0: 1})
	noFailure(t, err, admin.AlterConsumerGroupOffsets(ctx, "g", client.Offsets{a0: client.At(2)}))
	expectStart := func(what string, consumer *client.Consumer, want int64) {
		t.Helper()
		noFailure(t, consumer.Assign(a0))
		at, err := consumer.Position(ctx, a0)
		if err != nil && !client.IsRetriable(err) {
			at, err = consumer.Position(ctx, a0)
		}
		noFailure(t, err)
		expectEqual(t, what, at, want)
	}
	member := []string{"group.id", "g", "enable.auto.commit", "false", "auto.offset.reset", "latest"}
	for name, spoil := range map[string]tapHandler{
		"a loading group":      failOffsetsOfGroup(kerr.CoordinatorLoadInProgress),
		"a pending offset":     failOffsetOfPartition(kerr.UnstableOffsetCommit),
		"an omitted partition": spoilOffsets(func(g *kmsg.OffsetFetchResponseGroup) { g.Topics = nil }),
	} {
		p.once(kmsg.OffsetFetch, spoil)
		expectStart(name, p.consumer(member...), 2)
	}
	for want, spoil := range map[error]tapHandler{
		client.ErrGroupAuthorization: failOffsetsOfGroup(kerr.GroupAuthorizationFailed),
		client.ErrTopicAuthorization: failOffsetOfPartition(kerr.TopicAuthorizationFailed),
	} {
		consumer := p.consumer(member...)
		p.once(kmsg.OffsetFetch, spoil)
		expectStart(want.Error(), consumer, 2)
		p.handle(kmsg.OffsetFetch, spoil)
		_, err := consumer.Committed(ctx, a0)
		failsWith(t, err, want)
		failsWith(t, consumer.Rewind(ctx), want)
		_, err = admin.ListConsumerGroupOffsets(ctx, "g")
		failsWith(t, err, want)
	}

	omitted := responding(func(*kmsg.ListOffsetsResponse) {})
	for i, spoil := range []tapHandler{omitted, listNoOffset(kerr.NotLeaderForPartition.Code), listNoOffset(0)} {
		p.once(kmsg.ListOffsets, spoil)
		expectStart(fmt.Sprint("failure ", i, " of ListOffsets"), p.consumer(), 1)
	}
	for _, spoil := range []tapHandler{omitted, listNoOffset(kerr.NotLeaderForPartition.Code)} {
		p.once(kmsg.ListOffsets, spoil)
		ends, err := p.consumer().EndOffsets(ctx, a0)
		noFailure(t, err)
		expectEqual(t, "the end", ends[a0], int64(4))
	}
	expectEqual(t, "the leader epoch of ListOffsets", lastSent[*kmsg.ListOffsetsRequest](p).Topics[0].Partitions[0].CurrentLeaderEpoch, int32(0))
	p.once(kmsg.ListOffsets, omitted)
	_, err = admin.ListOffsets(ctx, client.LatestOffset, a0)
	failsWith(t, err, kerr.UnknownServerError)
}

func TestOffsetZeroIsAnOffset(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	consumer := p.consumer()
	for _, at := range []time.Time{time.UnixMilli(-1), time.UnixMilli(1)} {
		found, err := consumer.OffsetsForTimes(ctx, map[client.TopicPartition]time.Time{a0: at})
		if first, ok := found[a0]; err != nil || !ok || first.Offset != 0 {
			t.Errorf("from %v: %v, %v", at, found, err)
		}
	}
	starts, err := p.admin().ListOffsets(ctx, client.EarliestOffset, a0)
	noFailure(t, err)
	expectEqual(t, "the start", starts, map[client.TopicPartition]int64{a0: 0})
}

func TestRewindWithoutACommitReturnsToTheLastSeek(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	consumer := p.consumer("max.poll.records", "1")
	noFailure(t, consumer.Assign(a0))
	for _, step := range []struct {
		seek func() error
		want int64
	}{
		{seek: func() error { return nil }, want: 0},
		{seek: func() error { return consumer.Seek(a0, 2) }, want: 2},
		{seek: func() error { return consumer.SeekToBeginning(ctx) }, want: 0},
	} {
		noFailure(t, step.seek())
		poll(t, consumer, 1)
		noFailure(t, consumer.Rewind(ctx))
		same(t, poll(t, consumer, 1), fmt.Sprint(step.want))
	}
}

func TestACommittedOffsetIsCheckedForTruncation(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	noFailure(t, p.admin().AlterConsumerGroupOffsets(ctx, "g", client.Offsets{a0: {Offset: 3, LeaderEpoch: new(int32(0))}}))
	// The clients see a leader of epoch 1 that has only two records of epoch 0.
	p.handle(kmsg.Metadata, altering(func(r *kmsg.MetadataResponse) {
		for _, topic := range r.Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].LeaderEpoch = 1
			}
		}
	}))
	var askedEpoch atomic.Int32
	p.handle(kmsg.OffsetForLeaderEpoch, func(request kmsg.Request, _ func() kmsg.Response) kmsg.Response {
		askedEpoch.Store(request.(*kmsg.OffsetForLeaderEpochRequest).Topics[0].Partitions[0].LeaderEpoch)
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{
			{Topic: "a", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: 2}}}}}
	})
	consumer := p.consumer("group.id", "g", "enable.auto.commit", "false")
	noFailure(t, consumer.Assign(a0))
	testwait.Until(t, "the position is where the logs diverge", func() bool {
		at, err := consumer.Position(ctx, a0)
		noFailure(t, err)
		return at == 2
	})
	expectEqual(t, "the epoch whose end was asked for", askedEpoch.Load(), int32(0))
}
