package client

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// newOfflineMember returns an offline consumer that owns its partition in generation 3 of a group.
// It sends no heartbeats, and its joins are cancelled at once.
func newOfflineMember(t *testing.T) (offline, *member) {
	o := newOffline(t, "latest")
	o.group.GroupID = "g"
	o.subscription.topics = []string{"a"}
	m := &member{generation: 3, identity: GroupMetadata{GenerationID: 3}, stop: cancelled, done: make(chan struct{})}
	m.topics = []string{"a"}
	m.beginStop = func() {}
	m.cancelBeats = func() {}
	close(m.done)
	o.member = m
	return o, m
}

func TestAPatternMatchesOnlyWholeTopicNames(t *testing.T) {
	for _, pattern := range []string{"a|b", "(?P<first>a)|b"} { // Java does not accept the second
		o, _ := newOfflineMember(t)
		o.consumerProtocol = true
		mustSucceed(t, o.SubscribePattern(pattern, RebalanceListener{}))
		onBroker := regexp.MustCompile(o.subscription.regex)
		for topic, want := range map[string]bool{"a": true, "b": true, "ax": false, "xa": false, "bx": false, "xb": false} {
			if o.subscription.includes(topic) != want || onBroker.MatchString(topic) != want {
				t.Errorf("%s, sent as %s: the match of %s must be %v", pattern, onBroker, topic, want)
			}
		}
	}
}

func TestUnsubscribeAfterALossAttemptsNoCommit(t *testing.T) {
	o, m := newOfflineMember(t)
	o.autoCommit = time.Hour
	o.loseMembershipLocked(m, kerr.UnknownMemberID)
	mustSucceed(t, o.Unsubscribe())
	if left := o.Assignment(); len(left) > 0 {
		t.Errorf("%v is still assigned", left)
	}
}

// The leader resolves conflicting claims by generation, so a stale claim could displace the real owner.
func TestAJoinClaimsOnlyThePartitionsAndGenerationThatTheMemberHolds(t *testing.T) {
	o, m := newOfflineMember(t)
	o.cooperative = true
	o.assignors = []groupAssignor{balancerAssignor{kgo.CooperativeStickyBalancer()}}
	m.previous = []TopicPartition{{Topic: "a"}, {Topic: "a", Partition: 1}}
	expectClaim := func(generation int32, partitions ...int32) {
		t.Helper()
		o.mu.Lock()
		o.startJoinLocked(m)
		request := m.join.request
		o.mu.Unlock()
		o.tasks.Wait()
		claim := kmsg.NewConsumerMemberMetadata()
		mustSucceed(t, claim.ReadFrom(request.Protocols[0].Metadata))
		var owned []int32
		for _, topic := range claim.OwnedPartitions {
			owned = append(owned, topic.Partitions...)
		}
		if claim.Generation != generation || !slices.Equal(owned, partitions) {
			t.Errorf("the member claims %v in generation %d, want %v in %d", owned, claim.Generation, partitions, generation)
		}
	}
	expectClaim(3, 0)
	o.loseMembershipLocked(m, kerr.IllegalGeneration)
	o.losePartitions(t.Context())
	m.lost = false
	expectClaim(-1)
}

func TestARevocationWaitsForManualCommitsInFlight(t *testing.T) {
	o, m := newOfflineMember(t)
	m.stop = t.Context()
	o.lastCommit = make(chan struct{})
	revoke := func() bool {
		o.mu.Lock()
		defer o.mu.Unlock()
		return o.revokeLocked(m, o.assignmentLocked())
	}
	if revoke() || len(o.Assignment()) == 0 {
		t.Error("the partition was revoked during its commit")
	}
	close(o.lastCommit)
	o.tasks.Wait()
	if !revoke() || len(o.Assignment()) > 0 {
		t.Error("the partition was not revoked after its commit")
	}
}

func TestAnAssignmentIsDroppedIfTheMemberIsEvictedDuringRevoked(t *testing.T) {
	for _, consumerProtocol := range []bool{false, true} {
		o, m := newOfflineMember(t)
		o.consumerProtocol = consumerProtocol
		topic := o.metadata.topics["a"]
		topic.partitions = append(topic.partitions, kmsg.MetadataResponseTopicPartition{Partition: 1, Leader: 1})
		m.target = partitionsByID{topic.id: {1}}
		m.targetChanged = true
		m.synced = &syncedAssignment{assignor: balancerAssignor{kgo.CooperativeStickyBalancer()}}
		m.synced.Partitions = []TopicPartition{{Topic: "a", Partition: 1}}
		o.subscription.listener.Revoked = func(context.Context, []TopicPartition) error {
			o.loseMembershipLocked(m, kerr.UnknownMemberID)
			return nil
		}
		o.mu.Lock()
		if consumerProtocol {
			o.reconcileLocked(m)
		} else {
			o.stepClassicLocked(m)
		}
		o.mu.Unlock()
		if !m.lost || m.owned != nil || len(o.Assignment()) > 0 {
			t.Errorf("consumer protocol %v: lost is %v, and the member reads %v and reports %v", consumerProtocol, m.lost, o.Assignment(), m.owned)
		}
	}
}

func TestADelayedCommitCarriesTheGenerationOfItsCall(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	c, err := NewConsumer(Properties{"bootstrap.servers": node.Addr(), "group.id": "g", "enable.auto.commit": "false"})
	mustSucceed(t, err)
	defer func() { mustSucceed(t, c.Close()) }()
	var endPoll context.CancelFunc
	mustSucceed(t, c.Subscribe([]string{"a"}, RebalanceListener{Assigned: func(context.Context, []TopicPartition) error {
		endPoll()
		return nil
	}}))
	join := func() GroupMetadata {
		t.Helper()
		ctx, cancel := context.WithCancel(testwait.Context(t))
		defer cancel()
		endPoll = cancel
		if _, err := c.Poll(ctx); !errors.Is(err, context.Canceled) {
			t.Fatalf("the consumer did not join: %v", err)
		}
		return c.GroupMetadata()
	}
	commit := &offsetCommit{offsets: Offsets{{Topic: "a"}: At(1)}, identity: join()}
	mustSucceed(t, c.EnforceRebalance(""))
	now := join()
	if err := c.sendCommit(t.Context(), commit); !errors.Is(err, kerr.IllegalGeneration) {
		t.Errorf("a commit of generation %d in generation %d: %v", commit.identity.GenerationID, now.GenerationID, err)
	}
}

func TestAResponseForAPositionThatPollHasPassedIsIgnored(t *testing.T) {
	for _, err := range []error{nil, kerr.OffsetOutOfRange, kerr.CorruptMessage} {
		o := newOffline(t, "latest")
		request := o.p.request()
		o.deliver(request, 10)
		o.takeRecordsLocked()
		longer := fetchedRecords{records: []*Record{{Offset: 10}, {Offset: 25}}, next: 26, nextEpoch: 5}
		o.applyFetchLocked(1, &fetchResult{partitionRequest: request, fetchedRecords: longer, err: err, end: 26, replica: -1})
		o.expect(t, fmt.Sprint("a response with the error ", err), "fetch 20")
	}
}

func TestRewindWithoutACommitReturnsToTheFirstPositionAfterAReset(t *testing.T) {
	o := newOffline(t, "latest")
	o.reject(1, o.p.request(), kerr.OffsetOutOfRange)
	o.setPositionLocked(o.p, 50, -1)
	mustSucceed(t, o.Rewind(t.Context()))
	o.expect(t, "after Rewind", "fetch 10")
}

func TestTheDecodeLimitHidesOnlyItsOwnError(t *testing.T) {
	for _, bytes := range []int64{0, 1 << 20} {
		limit := decodeLimit{bytes: bytes}
		if err := limit.finish(kerr.CorruptMessage); !errors.Is(err, kerr.CorruptMessage) {
			t.Errorf("with a limit of %d, a damaged batch is reported as %v", bytes, err)
		}
		mustSucceed(t, limit.finish(fmt.Errorf("decompressing: %w", errDecodeLimit)))
	}
}
