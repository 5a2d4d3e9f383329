package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// quickGroups are broker settings with which groups react within milliseconds.
func quickGroups(more ...kafkatest.Option) []kafkatest.Option {
	return append(more, kafkatest.Config("group.consumer.min.heartbeat.interval.ms", "20"), kafkatest.Config("group.consumer.heartbeat.interval.ms", "20"),
		kafkatest.Config("group.consumer.assignment.interval.ms", "0"), kafkatest.Config("offsets.topic.num.partitions", "1"),
		kafkatest.Config("group.consumer.max.session.timeout.ms", longTimeoutMs), kafkatest.Config("group.consumer.session.timeout.ms", longTimeoutMs))
}

// withEachProtocol runs a test with the properties of a member of group g, for each protocol.
func withEachProtocol(t *testing.T, test func(t *testing.T, member func(servers ...string) client.Properties)) {
	t.Parallel()
	for name, pairs := range map[string][]string{
		"eager":       {"session.timeout.ms", longTimeoutMs, "heartbeat.interval.ms", "20"},
		"cooperative": {"session.timeout.ms", longTimeoutMs, "heartbeat.interval.ms", "20", "partition.assignment.strategy", "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"},
		"consumer":    {"group.protocol", "consumer"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, func(servers ...string) client.Properties {
				return and(client.Properties{"bootstrap.servers": strings.Join(servers, ","), "group.id": "g", "retry.backoff.ms": "20", "retry.backoff.max.ms": "100"}, pairs...)
			})
		})
	}
}

func owns(c *client.Consumer, n int) func() bool {
	return func() bool { return len(c.Assignment()) == n }
}

func TestAutoCommitWhilePollWaits(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	writeTo(t, with(node), a0, "0", "1")
	c := openConsumer(t, with(node, "group.id", "g", "auto.commit.interval.ms", "200"))
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	values := polling(t, c)
	observer := openConsumer(t, with(node, "group.id", "g"))
	pollUntil(t, "the offset is committed", func() bool {
		offsets, err := observer.Committed(testwait.Context(t), a0)
		return err == nil && offsets[a0].Offset == 2
	})
	noFailure(t, c.Close())
	for range values {
	}
}

// TestMembersComeAndGo: with auto-commit, rebalances neither lose nor repeat a record.
func TestMembersComeAndGo(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		const partitions, rounds = 6, 6
		node := testnode.Start(t, quickGroups(kafkatest.Topic("a", partitions))...)
		var members []*client.Consumer
		var read []string
		for round := range rounds {
			for p := range int32(partitions) {
				writeTo(t, with(node), client.TopicPartition{Topic: "a", Partition: p}, fmt.Sprint(round, p, 0), fmt.Sprint(round, p, 1))
			}
			if round%3 == 2 {
				noFailure(t, members[0].Close())
				members = members[1:]
			}
			if round < 4 {
				c := openConsumer(t, and(member(node.Addr()), "max.poll.records", "1"))
				noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
				members = append(members, c)
			}
			read = append(read, pollUntil(t, "the group is balanced", func() bool {
				owners := map[client.TopicPartition]bool{}
				balanced := true
				for _, c := range members {
					balanced = balanced && owns(c, partitions/len(members))()
					for _, tp := range c.Assignment() {
						if owners[tp] {
							t.Fatalf("%s has two owners", tp)
						}
						balanced = balanced && (round < rounds-1 || hasLag(c, tp, 0)())
						owners[tp] = true
					}
				}
				return balanced
			}, members...)...)
		}
		for ctx := testwait.Context(t); len(read) < 2*partitions*rounds; {
			if ctx.Err() != nil {
				t.Fatalf("read %d of %d records", len(read), 2*partitions*rounds)
			}
			once := false
			read = append(read, pollUntil(t, "one poll is done", func() bool { once = !once; return !once }, members...)...)
		}
		slices.Sort(read)
		if distinct := len(slices.Compact(slices.Clone(read))); distinct != len(read) {
			t.Errorf("%d records, %d distinct", len(read), distinct)
		}
	})
}

func TestATopicIsDeletedAndCreatedAgain(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))...)
		writeTo(t, with(node), a0, "0", "1", "2")
		subscribed := openConsumer(t, member(node.Addr()))
		assigned := openConsumer(t, with(node))
		noFailure(t, subscribed.Subscribe([]string{"a", "b"}, client.RebalanceListener{}), assigned.Assign(a0, b0))
		expect := func(values ...string) {
			same(t, poll(t, subscribed, len(values)), values...)
			same(t, poll(t, assigned, len(values)), values...)
		}
		expect("0", "1", "2")
		admin := newAdmin(t, node)
		noFailure(t, admin.DeleteTopics(testwait.Context(t), "a"))
		writeTo(t, with(node), b0, "b")
		expect("b")
		noFailure(t, admin.CreateTopics(testwait.Context(t), client.NewTopic{Name: "a"}))
		writeTo(t, with(node), a0, "new")
		expect("new")
		noFailure(t, subscribed.Close())
	})
}

func TestPatternsFindNewTopicsAndPartitions(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 1), kafkatest.Topic("x", 1))...)
		c := openConsumer(t, and(member(node.Addr()), "metadata.max.age.ms", "20"))
		noFailure(t, c.SubscribePattern("(?!x).*", client.RebalanceListener{}))
		pollUntil(t, "a is assigned", owns(c, 1), c)
		admin := newAdmin(t, node)
		noFailure(t, admin.CreateTopics(testwait.Context(t), client.NewTopic{Name: "b"}))
		pollUntil(t, "b is assigned", owns(c, 2), c)
		noFailure(t, admin.CreatePartitions(testwait.Context(t), client.NewPartitions{Topic: "a", Total: 2}))
		pollUntil(t, "a-1 is assigned", owns(c, 3), c)
		noFailure(t, c.SubscribePattern("x|y", client.RebalanceListener{}))
		pollUntil(t, "only x is assigned", func() bool { return fmt.Sprint(c.Assignment()) == "[x-0]" }, c)
	})
}

func TestAnOverdueMemberLosesItsPartitions(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 1))...)
		writeTo(t, with(node), a0, "0", "1")
		var h heard
		slow := openConsumer(t, and(member(node.Addr()), "max.poll.interval.ms", "500", "max.poll.records", "1"))
		other := openConsumer(t, member(node.Addr()))
		noFailure(t, slow.Subscribe([]string{"a"}, h.listener()), other.Subscribe([]string{"a"}, client.RebalanceListener{}))
		same(t, poll(t, slow, 1), "0")
		same(t, poll(t, other, 2), "0", "1")
		failsWith(t, slow.CommitSync(testwait.Context(t), nil), client.ErrCommitFailed)
		producer := newTransactional(t, node)
		noFailure(t, producer.BeginTransaction())
		failsWith(t, producer.SendOffsetsToTransaction(testwait.Context(t), client.Offsets{a0: client.At(1)}, slow.GroupMetadata()), client.ErrCommitFailed)
		noFailure(t, other.Close())
		writeTo(t, with(node), a0, "2")
		same(t, poll(t, slow, 1), "2")
		if !strings.Contains(h.all(), "lost[a-0]") {
			t.Error(h.all())
		}
	})
}

func TestCloseInGroupAndStaticMembers(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 1))...)
		admin := newAdmin(t, node)
		run := func(want int, end func(*client.Consumer, context.Context) error, pairs ...string) {
			t.Helper()
			p := and(member(node.Addr()), pairs...)
			c := openConsumer(t, p)
			noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
			pollUntil(t, "the partition is assigned", owns(c, 1), c)
			noFailure(t, end(c, testwait.Context(t)))
			groups, err := admin.DescribeConsumerGroups(testwait.Context(t), p["group.id"])
			if got := len(groups[p["group.id"]].Members); err != nil || got != want {
				t.Fatalf("%v: %d members, want %d; %v", pairs, got, want, err)
			}
		}
		run(0, (*client.Consumer).CloseContext)
		run(1, (*client.Consumer).CloseInGroup)
		for range 2 { // the second takes the place of the first
			run(1, (*client.Consumer).CloseContext, "group.id", "static", "group.instance.id", "i")
		}
	})
}

func TestASecondStaticMemberFencesTheFirst(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	p := with(node, "group.id", "g", "group.instance.id", "i", "heartbeat.interval.ms", "20")
	first := openConsumer(t, p)
	second := openConsumer(t, p)
	for _, c := range []*client.Consumer{first, second} {
		noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
		pollUntil(t, "the partition is assigned", owns(c, 1), c)
	}
	for range 2 {
		_, err := first.Poll(testwait.Context(t))
		failsWith(t, err, client.ErrFencedInstanceID)
	}
	if !owns(first, 0)() {
		t.Error(first.Assignment())
	}
}

// TestCustomAssignor gives all partitions to the member with the greatest user data.
func TestCustomAssignor(t *testing.T) {
	t.Parallel()
	for _, cooperative := range []bool{false, true} {
		node := testnode.Start(t, kafkatest.Topic("a", 2))
		bids := []string{"2", "1"}
		winners := []string{"", ""}
		sawOwned := false
		var listeners [2]heard
		var members []*client.Consumer
		for i := range bids {
			c := openConsumer(t, with(node, "group.id", "g", "heartbeat.interval.ms", "20", "client.rack", "r"), client.Assignors(client.Assignor{
				Name: "auction", Cooperative: cooperative,
				UserData: func([]string) []byte { return []byte(bids[i]) },
				Assign: func(topics map[string][]client.PartitionInfo, all []client.MemberSubscription) (map[string]client.MemberAssignment, error) {
					best := slices.MaxFunc(all, func(a, b client.MemberSubscription) int { return slices.Compare(a.UserData, b.UserData) })
					result := map[string]client.MemberAssignment{}
					for _, m := range all {
						result[m.MemberID] = client.MemberAssignment{UserData: best.UserData}
						sawOwned = sawOwned || (len(m.Owned) > 0 && m.GenerationID > 0 && m.Rack == "r")
					}
					result[best.MemberID] = client.MemberAssignment{Partitions: []client.TopicPartition{topics["a"][1].TopicPartition, a0}, UserData: best.UserData}
					return result, nil
				},
				Assigned: func(a client.MemberAssignment, _ client.GroupMetadata) error {
					winners[i] = string(a.UserData)
					return nil
				},
			}))
			failsWith(t, c.EnforceRebalance(""), client.ErrIllegalState)
			noFailure(t, c.Subscribe([]string{"a"}, listeners[i].listener()))
			members = append(members, c)
			pollUntil(t, "the first member has won", func() bool { return winners[i] == "2" && owns(members[0], 2)() }, members...)
		}
		if revoked := strings.Contains(listeners[0].all(), "revoked"); revoked == cooperative || sawOwned != cooperative {
			t.Errorf("cooperative %v: owned partitions seen %v; %s", cooperative, sawOwned, listeners[0].all())
		}
		bids[1] = "3"
		noFailure(t, members[1].EnforceRebalance("a new bid"))
		pollUntil(t, "the second member has won", func() bool {
			if len(members[0].Assignment())+len(members[1].Assignment()) > 2 {
				t.Fatal("a partition has two owners")
			}
			return owns(members[1], 2)() && winners[0] == "3"
		}, members[1], members[0])
	}
}

func TestAssignorErrors(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	mine := errors.New("mine")
	failure := mine
	assignor := client.Assignor{Name: "x", Assign: func(_ map[string][]client.PartitionInfo, all []client.MemberSubscription) (map[string]client.MemberAssignment, error) {
		return map[string]client.MemberAssignment{all[0].MemberID: {Partitions: []client.TopicPartition{a0}}}, failure
	}}
	c := openConsumer(t, with(node, "group.id", "g"), client.Assignors(assignor))
	noFailure(t, c.Subscribe([]string{"a"}, client.RebalanceListener{}))
	_, err := c.Poll(testwait.Context(t))
	failsWith(t, err, mine)
	failure = nil
	pollUntil(t, "the next attempt succeeds", owns(c, 1), c)
	for want, open := range map[string]struct {
		protocol  string
		assignors []client.Assignor
	}{"group.protocol": {"consumer", []client.Assignor{assignor}}, "two assignors": {"classic", []client.Assignor{assignor, assignor}}, "needs a Name": {"classic", []client.Assignor{{}}}} {
		if _, err := client.NewConsumer(with(node, "group.id", "g", "group.protocol", open.protocol), client.Assignors(open.assignors...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// TestCoordinatorFailover: a member that never commits finds the new coordinator, keeps
// its partitions, and can read committed offsets.
func TestCoordinatorFailover(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		cluster := testnode.StartCluster(t, 3, quickGroups(kafkatest.Topic("a", 1))...)
		p := and(member(cluster.Addrs()...), "enable.auto.commit", "false")
		writeTo(t, p, a0, "0")
		var h heard
		c := openConsumer(t, p)
		observer := openConsumer(t, p)
		noFailure(t, c.Subscribe([]string{"a"}, h.listener()))
		same(t, poll(t, c, 1), "0")
		noFailure(t, c.CommitSync(testwait.Context(t), nil))
		_, err := observer.Committed(testwait.Context(t), a0)
		before := h.all()
		id := c.GroupMetadata().MemberID
		noFailure(t, err, cluster.Node(cluster.Leader("__consumer_offsets", 0)).Crash())
		if offsets, err := observer.Committed(testwait.Context(t), a0); err != nil || offsets[a0].Offset != 1 {
			t.Fatal(offsets, err)
		}
		writeTo(t, p, a0, "1")
		same(t, poll(t, c, 1), "1")
		if h.all() != before {
			t.Fatalf("the listener heard %s", h.all())
		}
		// Only heartbeats to the new coordinator can tell the member of a new partition owner.
		noFailure(t, observer.Subscribe([]string{"a"}, client.RebalanceListener{}))
		generation := c.GroupMetadata().GenerationID
		pollUntil(t, "the member takes part in a rebalance", func() bool { return c.GroupMetadata().GenerationID > generation }, c, observer)
		if strings.Contains(h.all(), "lost") || c.GroupMetadata().MemberID != id {
			t.Errorf("the membership was lost: %s", h.all())
		}
	})
}

func TestAMemberKeepsItsPartitionsWhileTheCoordinatorIsDown(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 1))...)
		writeTo(t, with(node), a0, "0")
		var h heard
		var seen traffic
		c := openConsumer(t, and(member(node.Addr()), "enable.auto.commit", "false"), seen.option())
		noFailure(t, c.Subscribe([]string{"a"}, h.listener()))
		same(t, poll(t, c, 1), "0")
		before := h.all()
		noFailure(t, node.Stop())
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond) // several heartbeats fail
		defer cancel()
		_, err := c.Poll(ctx)
		failsWith(t, err, context.DeadlineExceeded)
		noFailure(t, node.Restart())
		beats := func() int64 {
			return seen.requests[kmsg.Heartbeat].Load() + seen.requests[kmsg.ConsumerGroupHeartbeat].Load()
		}
		enough := beats() + 5
		same(t, pollUntil(t, "heartbeats are sent again", func() bool { return beats() >= enough }, c))
		writeTo(t, with(node), a0, "1")
		same(t, poll(t, c, 1), "1")
		noFailure(t, c.CommitSync(testwait.Context(t), nil))
		if h.all() != before {
			t.Errorf("the listener heard %s", h.all())
		}
	})
}

func TestALeaderlessPartitionDoesNotStopOthers(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, quickGroups()...)
	p := client.Properties{"bootstrap.servers": strings.Join(cluster.Addrs(), ","), "retry.backoff.max.ms": "100"}
	noFailure(t, quietAdmin(t, p).CreateTopics(testwait.Context(t), client.NewTopic{Name: "a", Assignments: [][]int32{{1}, {2}}}))
	writeTo(t, p, a0, "healthy")
	writeTo(t, p, a1, "back")
	first := openConsumer(t, and(p, "group.id", "first"))
	_, err := first.Committed(testwait.Context(t), a0) // creates the offsets topic while all nodes are up
	noFailure(t, err, cluster.Node(2).Stop())
	consumers := []*client.Consumer{first, openConsumer(t, and(p, "group.id", "second", "group.protocol", "consumer")), openConsumer(t, p)}
	noFailure(t, consumers[0].Subscribe([]string{"a"}, client.RebalanceListener{}), consumers[1].Subscribe([]string{"a"}, client.RebalanceListener{}),
		consumers[2].Assign(a0, a1), consumers[2].SeekToBeginning(testwait.Context(t)))
	for _, c := range consumers {
		same(t, poll(t, c, 1), "healthy")
	}
	if ends, err := first.EndOffsets(testwait.Context(t), a0); err != nil || ends[a0] != 1 {
		t.Error(ends, err)
	}
	ends, err := openConsumer(t, and(p, "default.api.timeout.ms", "2000")).EndOffsets(testwait.Context(t), a0, a1)
	failsWith(t, err, client.ErrTimeout)
	if len(ends) != 1 || ends[a0] != 1 || !strings.Contains(err.Error(), "a-1") {
		t.Error(ends, err)
	}
	noFailure(t, cluster.Node(2).Restart())
	for _, c := range consumers {
		same(t, poll(t, c, 1), "back")
	}
}

func TestFetchesFromTheReplicaInItsRack(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 2, kafkatest.NodeConfig(1, "broker.rack", "r1"), kafkatest.NodeConfig(2, "broker.rack", "r2"),
		kafkatest.Config("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"), kafkatest.Topic("a", 1))
	follower := 3 - cluster.Leader("a", 0)
	p := client.Properties{"bootstrap.servers": strings.Join(cluster.Addrs(), ","), "client.rack": fmt.Sprint("r", follower)}
	writeTo(t, p, a0, "0")
	var seen traffic
	c := openConsumer(t, p, seen.option())
	noFailure(t, c.Assign(a0))
	same(t, poll(t, c, 1), "0")
	if got := seen.source.Load(); got != int64(follower) {
		t.Errorf("the record came from node %d, want %d", got, follower)
	}
}
