package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/lag"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/node/metrics"
	"barnabas/internal/node/watch"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// why asks /groups/why.
func (n *fixture) why(group string) (report watch.GroupReport, status int) {
	n.t.Helper()
	status, body := n.get("/groups/why?group=" + group)
	if status == http.StatusOK {
		if err := json.Unmarshal([]byte(body), &report); err != nil {
			n.t.Fatalf("%s: %v", body, err)
		}
	}
	return report, status
}

// onGroups runs an operation on the only coordinator until it takes it.
func (n *fixture) onGroups(op func(core *group.Core, now time.Time) machine.Decision) {
	n.t.Helper()
	testwait.Until(n.t, "the coordinator takes an operation", func() bool {
		answer := make(chan bool, 1)
		n.broker.groups.Do(0, func(core *group.Core, now time.Time) machine.Decision {
			answer <- true
			return op(core, now)
		}, func(kafka.ErrorCode) { answer <- false })
		return <-answer
	})
}

// joinAndCommit has a group of one member, and an offset that it commits.
func (n *fixture) joinAndCommit(id, topic string, offset int64) {
	n.t.Helper()
	cl, done := n.client()
	defer done()
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey, find.CoordinatorKeys = id, []string{id}
	if _, err := find.RequestWith(testwait.Context(n.t), cl); err != nil {
		n.t.Fatal(err)
	}
	// The coordinator is loaded before the image with its topic is published, and the reports read that image.
	testwait.Until(n.t, "the broker knows the offsets topic", func() bool { return n.broker.offsetsPartitions() > 0 })
	joined := make(chan *kmsg.JoinGroupResponse, 1)
	n.onGroups(func(core *group.Core, now time.Time) machine.Decision {
		req := kmsg.NewPtrJoinGroupRequest()
		req.Version = 3
		req.Group = id
		req.SessionTimeoutMillis = limitMillis
		req.RebalanceTimeoutMillis = limitMillis
		req.ProtocolType = "consumer"
		req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
		return core.Join(now, group.Client{ID: "reader", Host: "/127.0.0.1"}, req, func(r *kmsg.JoinGroupResponse) { joined <- r })
	})
	member := <-joined
	if member.ErrorCode != 0 {
		n.t.Fatalf("join: %+v", member)
	}
	synced := make(chan *kmsg.SyncGroupResponse, 1)
	n.onGroups(func(core *group.Core, now time.Time) machine.Decision {
		req := kmsg.NewPtrSyncGroupRequest()
		req.Group, req.MemberID, req.Generation = id, member.MemberID, member.Generation
		req.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: member.MemberID}}
		return core.Sync(now, req, func(r *kmsg.SyncGroupResponse) { synced <- r })
	})
	if r := <-synced; r.ErrorCode != 0 {
		n.t.Fatalf("sync: %+v", r)
	}
	committed := make(chan *kmsg.OffsetCommitResponse, 1)
	n.onGroups(func(core *group.Core, now time.Time) machine.Decision {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Version, req.Group, req.MemberID, req.Generation = 8, id, member.MemberID, member.Generation
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
		return core.Commit(now, req, func(r *kmsg.OffsetCommitResponse) { committed <- r })
	})
	if r := <-committed; r.Topics[0].Partitions[0].ErrorCode != 0 {
		n.t.Fatalf("commit: %+v", r)
	}
}

// TestAGroupThatDoesNotMoveIsStuck: a member commits less than there is, and nothing
// more for a minute of samples.
func TestAGroupThatDoesNotMoveIsStuck(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1")
	if _, status := n.why("nobody"); status != http.StatusNotFound {
		t.Errorf("a group that is not there: %d", status)
	}
	n.create("a", 1, nil)
	n.produce("a", 0, 10)
	n.joinAndCommit("g", "a", 4)
	begin := time.Now()
	n.broker.watcher.ObserveGroups(begin)
	// A round of the watcher replaces what it has seen at the test's time, so each check observes again.
	observe := func() { n.broker.watcher.ObserveGroups(begin.Add(lag.StuckAfter + time.Second)) }
	observe()
	report, status := n.why("g")
	if status != http.StatusOK || report.State != "Stable" || report.Members != 1 || len(report.Rebalances) == 0 {
		t.Fatalf("status %d, %+v", status, report)
	}
	if r := report.Rebalances[0]; r.Cause != "member-joined" || r.Client != "reader" || r.Outcome != "stable" {
		t.Errorf("the last rebalance is %+v", r)
	}
	testwait.NoError(t, "the stuck partition", func() error {
		observe()
		report, _ := n.why("g")
		at := slices.IndexFunc(report.Partitions, func(p watch.PartitionReport) bool { return p.Topic == "a" && p.Partition == 0 })
		if at < 0 || report.Partitions[at].Committed != 4 || report.Partitions[at].Lag != 6 || !report.Partitions[at].Stuck {
			return fmt.Errorf("partitions %+v", report.Partitions)
		}
		return nil
	})
	testwait.Contains(t, func() string {
		observe()
		_, page := n.get("/groups/stuck")
		return strings.Join(strings.Fields(page), "")
	}, `[{"group":"g","topic":"a","partition":0,"committed":4,`)
	families := n.awaitObserved(observe, metrics.GroupStuck, 1, "group", "g")
	wantValue(t, families, metrics.GroupLag, 6, "group", "g")
	testwait.NoError(t, "a group for which there is no room", func() error {
		n.broker.watcher.RecordLag(begin.Add(2*lag.StuckAfter), nil, nil, 6)
		if report, _ := n.why("g"); len(report.Partitions) > 0 || !report.Unwatched {
			return fmt.Errorf("the report is %+v", report)
		}
		return nil
	})
}

// TestAGroupThatHasReadEveryRecordIsNotStuck: a member commits the offset after the last record of
// a transaction. Its marker and an aborted transaction follow, and much later a record.
func TestAGroupThatHasReadEveryRecordIsNotStuck(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1")
	n.create("a", 1, nil)
	producer, done := n.client(kgo.TransactionalID("p"), kgo.DefaultProduceTopic("a"))
	defer done()
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		err := errors.Join(producer.BeginTransaction(), producer.ProduceSync(testwait.Context(t), kgo.StringRecord("v")).FirstErr(), producer.EndTransaction(testwait.Context(t), end))
		if err != nil {
			t.Fatal(err)
		}
	}
	n.joinAndCommit("g", "a", 1)
	now := time.Now()
	observe := func(what string, holds func(watch.PartitionReport) bool) {
		t.Helper()
		testwait.Until(t, what, func() bool {
			now = now.Add(lag.StuckAfter)
			n.broker.watcher.ObserveGroups(now)
			report, _ := n.why("g")
			return len(report.Partitions) == 1 && holds(report.Partitions[0])
		})
	}
	for range 2 {
		observe("the lag has no records", func(p watch.PartitionReport) bool {
			return p.Lag == 3 && p.NoRecords && !p.Stuck && p.BehindSeconds == 0
		})
	}
	families := n.awaitObserved(func() { n.broker.watcher.ObserveGroups(now) }, metrics.GroupLag, 3, "group", "g")
	wantValue(t, families, metrics.GroupLagTime, 0, "group", "g")
	wantValue(t, families, metrics.GroupStuck, 0, "group", "g")

	n.produce("a", 0, 1)
	observe("the record makes the group stuck", func(p watch.PartitionReport) bool { return p.Lag == 4 && !p.NoRecords && p.Stuck })
}
