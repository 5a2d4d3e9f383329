package compat

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

// TestTransactionScenarios plays each scenario with each library that has transactions.
// Those that know of version 2 play first on a node that has version 1 alone, which is
// then raised; the others do the same on both.
func TestTransactionScenarios(t *testing.T) {
	apache, python := installClients(t)
	node := startServer(t, apache, append(fastGroups, "transaction.abort.timed.out.transaction.cleanup.interval.ms=200")...)
	cl := groupProducer(t, node)
	clients := groupClients(t, apache, python)
	for _, c := range clients {
		t.Cleanup(c.idle.end)
	}
	for _, version := range []int16{1, 2} {
		setTransactionVersion(t, cl, version)
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			for _, c := range clients {
				if version == 1 && !c.epochs {
					continue
				}
				c.epochs = c.epochs && version == 2
				t.Run(c.name, func(t *testing.T) {
					t.Parallel()
					for _, s := range transactionScenarios {
						t.Run(s.name, func(t *testing.T) {
							stage := newGroupStage(t, node, cl, c, fmt.Sprint(s.name, " v", version))
							playScenario(t, stage, s)
						})
					}
				})
			}
		})
	}
}

// setTransactionVersion changes the level of the feature transaction.version.
func setTransactionVersion(t *testing.T, cl *kgo.Client, version int16) {
	t.Helper()
	ctx := testwait.Context(t)
	how := kadm.FeatureUpdate{Feature: "transaction.version", MaxVersionLevel: version, UpgradeType: 1}
	if version == 1 {
		how.UpgradeType = 2 // a downgrade that loses nothing
	}
	updated, err := kadm.NewClient(cl).UpdateFeatures(ctx, false, how)
	if err != nil {
		t.Fatal(err)
	}
	if err := updated.Error(); err != nil {
		t.Fatal(err)
	}
}

// processor is the join of a member that writes, in transactions, what it makes of the
// records that it reads.
func (s *groupStage) processor(a *ask) {
	a.Transactional = s.group
	a.TransactionMs = int(2 * testwait.Limit.Milliseconds()) // so that its expiry cannot end a wait for an abort
	a.Isolation = "read_committed"
}

// output is the topic that processors write to.
func (s *groupStage) output() string { return s.topic + "-out" }

// writes waits until a processor has read up to an offset in all partitions, opens a
// transaction and writes what it made of the records from another offset on.
func (s *groupStage) writes(m *member, from, to int64) {
	s.Helper()
	m.until(fmt.Sprintf("has read up to %d", to), func() bool {
		at := m.does(ask{Do: "position"}, "position").Offsets
		for _, p := range everyPartition {
			if at[p] != to {
				return false
			}
		}
		return true
	})
	m.does(ask{Do: "begin"}, "began")
	for _, p := range everyPartition {
		send := ask{Do: "send", Topic: s.output(), Partition: p}
		for offset := from; offset < to; offset++ {
			send.Values = append(send.Values, groupValue(p, offset))
		}
		m.does(send, "sent")
	}
}

// processes is writes and a commit. Nobody may refuse it, but a library may abort of its
// own accord, without an error, because of a rebalance before: then all is done again.
func (s *groupStage) processes(m *member, from, to int64) {
	s.Helper()
	m.until("commits", func() bool {
		s.writes(m, from, to)
		e := m.does(ask{Do: "end", Commit: true}, "ended")
		if e.Text != "" {
			s.Fatalf("%s could not commit: %+v", m.name, e)
		}
		return e.Committed
	})
}

// outputIs says that of n records of each partition exactly one output is committed, in
// their order.
func (s *groupStage) outputIs(n int) {
	s.Helper()
	from := map[int32]kgo.Offset{}
	for _, p := range everyPartition {
		from[p] = kgo.NewOffset().AtStart()
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.node.Address()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.output(): from}))
	if err != nil {
		s.Fatal(err)
	}
	defer cl.Close()
	ctx := testwait.Context(s.T)
	got := map[int32][]string{}
	for seen := 0; seen < n*len(everyPartition); {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			s.Fatalf("%v after %v", err, got)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			got[r.Partition] = append(got[r.Partition], string(r.Value))
			seen++
		})
	}
	s.onceEach(got, n)
}

// onceEach says that values are those of n records of each partition, in order.
func (s *groupStage) onceEach(got map[int32][]string, n int) {
	s.Helper()
	want := map[int32][]string{}
	for _, p := range everyPartition {
		for offset := range int64(n) {
			want[p] = append(want[p], groupValue(p, offset))
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Fatalf("the output is %v, want %v", got, want)
	}
}

// transactionIs waits until the coordinator has a transactional id in a state.
func (s *groupStage) transactionIs(state string) {
	s.Helper()
	testwait.Until(s.T, "the transaction is in "+state, func() bool {
		d, err := kadm.NewClient(s.cl).DescribeTransactions(testwait.Context(s.T), s.group)
		return err == nil && d[s.group].State == state
	})
}

// epochIs says that the producer got a new epoch with each of n transactions, if that is
// how transactions are ended here, and kept its first one if not.
func (s *groupStage) epochIs(n int16) {
	s.Helper()
	if !s.client.epochs {
		n = 0
	}
	d, err := kadm.NewClient(s.cl).DescribeTransactions(testwait.Context(s.T), s.group)
	if got := d[s.group].ProducerEpoch; err != nil || got != n {
		s.Errorf("epoch %d, want %d: %v", got, n, err)
	}
}

// putOut takes all members out of the group.
func (s *groupStage) putOut() {
	s.Helper()
	for _, m := range s.describe().Members {
		var err error
		if s.client.modern {
			req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			req.Group, req.MemberID, req.MemberEpoch = s.group, m.MemberID, -1
			var resp *kmsg.ConsumerGroupHeartbeatResponse
			resp, err = req.RequestWith(testwait.Context(s.T), s.cl)
			if err == nil {
				err = kerr.ErrorForCode(resp.ErrorCode)
			}
		} else {
			req := kmsg.NewPtrLeaveGroupRequest()
			member := kmsg.NewLeaveGroupRequestMember()
			member.MemberID = m.MemberID
			req.Group, req.Members = s.group, []kmsg.LeaveGroupRequestMember{member}
			var resp *kmsg.LeaveGroupResponse
			resp, err = req.RequestWith(testwait.Context(s.T), s.cl)
			if err == nil {
				err = kerr.ErrorForCode(resp.ErrorCode)
			}
		}
		if err != nil {
			s.Fatal(err)
		}
	}
}
