package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
)

// memberOf subscribes a consumer with the given properties to topic a. It polls one record at a time,
// and commits automatically only when it gives up partitions.
func (p *tap) memberOf(properties client.Properties, listener client.RebalanceListener, pairs ...string) *client.Consumer {
	p.t.Helper()
	properties = and(properties, "max.poll.records", "1", "auto.commit.interval.ms", "3600000", "fetch.max.wait.ms", "20")
	consumer := openConsumer(p.t, and(properties, pairs...), p.options()...)
	noFailure(p.t, consumer.Subscribe([]string{"a"}, listener))
	return consumer
}

// evict makes the next heartbeat fail with a code, and waits until the member has noticed.
func (p *tap) evict(consumer *client.Consumer, code *kerr.Error) {
	p.t.Helper()
	p.once(kmsg.Heartbeat, responding(func(r *kmsg.HeartbeatResponse) { r.ErrorCode = code.Code }))
	p.once(kmsg.ConsumerGroupHeartbeat, responding(func(r *kmsg.ConsumerGroupHeartbeatResponse) { r.ErrorCode = code.Code }))
	testwait.Until(p.t, "commits fail", func() bool { return errors.Is(consumer.CommitSync(testwait.Context(p.t), client.Offsets{}), code) })
}

func TestAnEvictedMemberCommitsNothingAndStartsAgainFromTheCommittedOffset(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		node := startWithRecords(t)
		properties := member(node.Addr())
		codes := []*kerr.Error{kerr.IllegalGeneration}
		if properties["group.protocol"] == "consumer" {
			codes = []*kerr.Error{kerr.FencedMemberEpoch, kerr.UnknownMemberID}
		}
		p := newTap(t, node)
		var h heard
		listener := h.listener()
		listener.Assigned = nil
		consumer := p.memberOf(properties, listener)
		same(t, poll(t, consumer, 2), "0", "1")
		for _, code := range codes {
			identity := consumer.GroupMetadata()
			p.evict(consumer, code)
			expectEqual(t, "the identity for transactions", consumer.GroupMetadata(), identity)
			failsWith(t, consumer.CommitSync(testwait.Context(t), nil), client.ErrCommitFailed)
			same(t, poll(t, consumer, 2), "0", "1")
		}
		p.evict(consumer, codes[0])
		noFailure(t, consumer.Close())
		expectEqual(t, "the listener", h.all()+" ", strings.Repeat("lost[a-0 a-1] ", len(codes)+1))
		expectEqual(t, "commits", len(sent[*kmsg.OffsetCommitRequest](p)), 0)

		var withoutLost heard
		consumer = p.memberOf(properties, client.RebalanceListener{Revoked: withoutLost.hear("revoked")})
		poll(t, consumer, 1)
		p.evict(consumer, codes[0])
		noFailure(t, consumer.Close())
		expectEqual(t, "a listener without Lost", withoutLost.all(), "revoked[a-0 a-1]")
	})
}

func TestAMemberThatIsEvictedWhileItJoinsLosesItsPartitions(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	var h heard
	consumer := p.memberOf(with(p.node, "group.id", "g", "enable.auto.commit", "false",
		"partition.assignment.strategy", "CooperativeStickyAssignor"), client.RebalanceListener{Lost: h.hear("lost"), Revoked: h.hear("revoked")})
	poll(t, consumer, 1)
	p.once(kmsg.SyncGroup, responding(func(r *kmsg.SyncGroupResponse) { r.ErrorCode = kerr.IllegalGeneration.Code }))
	noFailure(t, consumer.EnforceRebalance(""))
	pollUntil(t, "the listener is called", func() bool { return h.all() != "" }, consumer)
	expectEqual(t, "the listener", h.all(), "lost[a-0 a-1]")
}

func TestPartitionsChangeOwnersWithoutAGapOrARepetition(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		p := newTap(t, startWithRecords(t))
		ctx := testwait.Context(t)
		properties := member(p.node.Addr())
		writeTo(t, properties, a1, "0", "1", "2", "3")
		var consumers []*client.Consumer
		read := map[int32]string{}
		total := 0
		// The members return only as many records as the test allows, so that the others are fetched
		// but not processed when a partition moves.
		readUntil := func(what string, limit int, holds func() bool) {
			t.Helper()
			testwait.Until(t, what, func() bool {
				owners := 0
				for _, c := range consumers {
					if total >= limit {
						noFailure(t, c.Pause(c.Assignment()...))
					} else {
						noFailure(t, c.Resume(c.Assignment()...))
					}
					records, err := c.TryPoll()
					noFailure(t, err)
					for r := range records.All() {
						read[r.Partition] += string(r.Value)
						total++
					}
				}
				for _, c := range consumers {
					owners += len(c.Assignment())
				}
				if owners > 2 {
					t.Fatal("a partition has two owners")
				}
				return total >= limit && holds()
			})
		}
		join := func() {
			var c *client.Consumer
			c = p.memberOf(properties, client.RebalanceListener{
				Assigned: func(_ context.Context, added []client.TopicPartition) error { return c.Pause(added...) },
				Revoked: func(_ context.Context, gone []client.TopicPartition) error {
					clear(gone) // the listener owns the slice
					return nil
				},
			})
			consumers = append(consumers, c)
		}
		shared := func() bool {
			return !slices.ContainsFunc(consumers, func(c *client.Consumer) bool { return len(c.Assignment()) != 2/len(consumers) })
		}
		join()
		readUntil("one member has read", 3, shared)
		join()
		readUntil("two members share the topic", 3, shared)
		readUntil("both have read", 5, shared)
		noFailure(t, consumers[0].Close())
		consumers = consumers[1:]
		readUntil("the second member has read the rest", 8, shared)
		expectEqual(t, "the records", read, map[int32]string{0: "0123", 1: "0123"})
		noFailure(t, consumers[0].CommitSync(ctx, nil))
		expectEqual(t, "the offsets", committed(t, p.node, "g"), map[string]int64{"a-0": 4, "a-1": 4})
	})
}

func TestACommitInRevokedPrecedesTheLeaveAndItsErrorIsReturned(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		p := newTap(t, startWithRecords(t))
		mine := errors.New("mine")
		var consumer *client.Consumer
		consumer = p.memberOf(member(p.node.Addr()), client.RebalanceListener{Revoked: func(context.Context, []client.TopicPartition) error {
			for offset := range int64(20) { // they take longer than a leave
				consumer.CommitAsync(client.Offsets{a0: client.At(offset + 1)}, nil)
			}
			return mine
		}}, "enable.auto.commit", "false")
		poll(t, consumer, 1)
		failsWith(t, consumer.Close(), mine)
		expectEqual(t, "the offset", committed(t, p.node, "g")["a-0"], int64(20))
	})
}

func TestEveryRequestOfAMemberCarriesItsWholeIdentity(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	ctx := testwait.Context(t)
	consumer := p.memberOf(with(p.node, "group.id", "g", "group.instance.id", "one", "heartbeat.interval.ms", "20"), client.RebalanceListener{})
	release := p.hold(kmsg.JoinGroup)
	_, err := consumer.TryPoll()
	noFailure(t, err)
	failsWith(t, consumer.CommitSync(ctx, client.Offsets{a0: client.At(3)}), client.ErrRebalanceInProgress)
	release()
	poll(t, consumer, 1)
	beats := len(sent[*kmsg.HeartbeatRequest](p))
	testwait.Until(t, "a heartbeat is sent", func() bool { return len(sent[*kmsg.HeartbeatRequest](p)) > beats+1 })
	me := consumer.GroupMetadata()
	producer := p.producer("transactional.id", "t")
	noFailure(t, consumer.CommitSync(ctx, nil), producer.InitTransactions(ctx), producer.BeginTransaction(),
		producer.SendOffsetsToTransaction(ctx, client.Offsets{a0: client.At(1)}, me))

	expect := func(request string, memberID string, generation int32, instanceID *string) {
		t.Helper()
		expectEqual(t, request, fmt.Sprint(memberID, generation), fmt.Sprint(me.MemberID, me.GenerationID))
		expectEqual(t, request, instanceID, new("one"))
	}
	synced := lastSent[*kmsg.SyncGroupRequest](p)
	expect("SyncGroup", synced.MemberID, synced.Generation, synced.InstanceID)
	beat := lastSent[*kmsg.HeartbeatRequest](p)
	expect("Heartbeat", beat.MemberID, beat.Generation, beat.InstanceID)
	commit := lastSent[*kmsg.OffsetCommitRequest](p)
	expect("OffsetCommit", commit.MemberID, commit.Generation, commit.InstanceID)
	inTransaction := lastSent[*kmsg.TxnOffsetCommitRequest](p)
	expect("TxnOffsetCommit", inTransaction.MemberID, inTransaction.Generation, inTransaction.InstanceID)
}
