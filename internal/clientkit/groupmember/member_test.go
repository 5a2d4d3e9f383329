package groupmember

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

var orders = client.TopicPartition{Topic: "orders"}

// listMembers assigns each member its own metadata and the size of the group.
func listMembers(_ context.Context, g Group) (map[string][]byte, error) {
	assignments := map[string][]byte{}
	for _, p := range g.Members {
		assignments[p.MemberID] = fmt.Appendf(nil, "%s/%d", p.Metadata, len(g.Members))
	}
	return assignments, nil
}

func config(servers string, pairs ...string) Config {
	p := client.Properties{"bootstrap.servers": servers, "group.id": "g", "heartbeat.interval.ms": "20", "retry.backoff.ms": "10"}
	for i := 0; i < len(pairs); i += 2 {
		p[pairs[i]] = pairs[i+1]
	}
	return Config{Properties: p, ProtocolType: "connect", Assign: listMembers, Log: slog.New(slog.DiscardHandler)}
}

func start(t *testing.T, c Config) *Member {
	t.Helper()
	m, err := Start(c)
	check(t, err)
	t.Cleanup(func() { check(t, m.Close(context.Background(), Remain)) })
	return m
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func next[E Event](t *testing.T, m *Member) (e E) {
	t.Helper()
	got := testwait.Receive(t, fmt.Sprintf("%T", e), m.Events())
	e, ok := got.(E)
	if !ok {
		t.Fatalf("got %T %+v, want %T", got, got, e)
	}
	return e
}

func join(t *testing.T, m *Member, metadata string) {
	t.Helper()
	next[Rebalance](t, m).Join(Protocol{Name: "p", Metadata: []byte(metadata)})
}

func assigned(t *testing.T, m *Member, want string) Assigned {
	t.Helper()
	a := next[Assigned](t, m)
	if string(a.Assignment) != want || a.Protocol != "p" {
		t.Fatalf("assigned %q by %q, want %q", a.Assignment, a.Protocol, want)
	}
	return a
}

func alone(t *testing.T, c Config) (*Member, Assigned) {
	t.Helper()
	m := start(t, c)
	join(t, m, "a")
	return m, assigned(t, m, "a/1")
}

func admin(t *testing.T, servers string) *client.Admin {
	a, err := client.NewAdmin(client.Properties{"bootstrap.servers": servers}, client.Logger(slog.New(slog.DiscardHandler)))
	check(t, err)
	t.Cleanup(func() { check(t, a.Close()) })
	return a
}

func wantCommitted(t *testing.T, servers string, want int64) {
	t.Helper()
	offsets, err := admin(t, servers).ListConsumerGroupOffsets(t.Context(), "g")
	if err != nil || offsets[orders].Offset != want {
		t.Fatalf("committed %v, %v; want %d", offsets, err, want)
	}
}

func at(offset int64) client.Offsets { return client.Offsets{orders: client.At(offset)} }

func TestOwnerCommitsBeforeItJoinsAndLeavingRebalances(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("orders", 1)).Addr()
	a, first := alone(t, config(addr))
	b := start(t, config(addr))
	join(t, b, "b")
	pending := next[Rebalance](t, a)
	check(t, a.Commit(t.Context(), first.Generation, at(3)))
	pending.Join(Protocol{Name: "p", Metadata: []byte("a")})
	if leader := assigned(t, b, "b/2").LeaderID; leader != first.Generation.MemberID {
		t.Fatalf("the leader is %s", leader)
	}
	assigned(t, a, "a/2")
	wantError(t, a.Commit(t.Context(), first.Generation, at(4)), client.ErrRebalanceInProgress)
	wantError(t, a.Commit(t.Context(), client.GroupMetadata{GenerationID: -1}, at(5)), client.ErrCommitFailed)
	wantCommitted(t, addr, 3)

	check(t, a.Close(t.Context(), LeaveIfDynamic))
	join(t, b, "b")
	assigned(t, b, "b/1")
}

func TestRejoinDuringAJoinIsNotForgotten(t *testing.T) {
	t.Parallel()
	c := config(testnode.Start(t).Addr())
	var m *Member
	c.Assign = func(ctx context.Context, g Group) (map[string][]byte, error) {
		if g.GenerationID == 1 {
			m.Rejoin(strings.Repeat("é", 40_000))
		}
		return listMembers(ctx, g)
	}
	m = start(t, c)
	join(t, m, "a")
	assigned(t, m, "a/1")
	join(t, m, "changed")
	assigned(t, m, "changed/1")
}

func TestGenerationFencesTransactionalCommits(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("orders", 1)).Addr()
	m, first := alone(t, config(addr))
	p, err := client.NewProducer(client.Properties{"bootstrap.servers": addr, "transactional.id": "tx"})
	check(t, err)
	defer func() { check(t, p.Close()) }()
	check(t, p.InitTransactions(t.Context()))
	check(t, p.BeginTransaction())
	check(t, p.SendOffsetsToTransaction(t.Context(), at(7), first.Generation))
	check(t, p.CommitTransaction(t.Context()))
	m.Rejoin("test")
	join(t, m, "a")
	assigned(t, m, "a/1")
	check(t, p.BeginTransaction())
	wantError(t, p.SendOffsetsToTransaction(t.Context(), at(8), first.Generation), client.ErrCommitFailed)
	check(t, p.AbortTransaction(t.Context()))
	wantCommitted(t, addr, 7)
}

func TestStaticMemberKeepsItsAssignmentAndFencesItsPredecessor(t *testing.T) {
	t.Parallel()
	c := config(testnode.Start(t).Addr(), "group.instance.id", "one")
	a, first := alone(t, c)
	check(t, a.Close(t.Context(), LeaveIfDynamic))
	c.Assign = func(context.Context, Group) (map[string][]byte, error) { return nil, errors.New("assigned again") }
	b, second := alone(t, c)
	if second.Generation.GenerationID != first.Generation.GenerationID {
		t.Fatalf("generation %v after %v", second.Generation, first.Generation)
	}
	successor, _ := alone(t, c)
	wantError(t, next[Lost](t, b).Err, client.ErrFencedInstanceID)
	wantError(t, next[Failed](t, b).Err, client.ErrFencedInstanceID)
	check(t, successor.Close(t.Context(), Leave))
	alone(t, config(c.Properties["bootstrap.servers"]))
}

func TestMemberThatMissesARebalanceIsLostAndItsLateJoinIsDropped(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("orders", 1)).Addr()
	c := config(addr, "max.poll.interval.ms", "1500")
	a, first := alone(t, c)
	b := start(t, c)
	join(t, b, "b")
	late := next[Rebalance](t, a)
	assigned(t, b, "b/1")
	wantError(t, next[Lost](t, a).Err, client.ErrUnknownMember)
	wantError(t, a.Commit(t.Context(), first.Generation, at(1)), client.ErrCommitFailed)
	late.Join(Protocol{Name: "p", Metadata: []byte("stale")})
	check(t, b.Close(t.Context(), Leave))
	join(t, a, "fresh")
	assigned(t, a, "fresh/1")
}

func TestSessionOutlastsASlowAssignmentAndExpiresWithoutACoordinator(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Config("group.min.session.timeout.ms", "100"))
	c := config(node.Addr(), "session.timeout.ms", "2000")
	c.Assign = func(ctx context.Context, g Group) (map[string][]byte, error) {
		if g.GenerationID == 1 {
			retry.Sleep(ctx, 2200*time.Millisecond)
		}
		return listMembers(ctx, g)
	}
	m, _ := alone(t, c)
	check(t, node.Crash())
	wantError(t, next[Lost](t, m).Err, ErrSessionExpired)
	join(t, m, "back")
	check(t, node.Restart())
	assigned(t, m, "back/1")
}

func TestMembersSurviveCoordinatorCrashes(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("orders", 1))
	servers := strings.Join(cluster.Addrs(), ",")
	a, first := alone(t, config(servers))

	crashed := cluster.Node(cluster.Leader("__consumer_offsets", 0))
	check(t, crashed.Crash())
	check(t, a.Commit(t.Context(), first.Generation, at(9)))
	check(t, crashed.Restart())
	wantCommitted(t, servers, 9)

	// The second crash hits a rebalance: b waits in JoinGroup, and a has not joined yet.
	b := start(t, config(servers))
	join(t, b, "b")
	pending := next[Rebalance](t, a)
	check(t, cluster.Node(cluster.Leader("__consumer_offsets", 0)).Crash())
	pending.Join(Protocol{Name: "p", Metadata: []byte("a")})
	got := map[*Member]string{}
	for got[a] != "a/2" || got[b] != "b/2" {
		m := a
		name := "a"
		event := Event(nil)
		select {
		case event = <-a.Events():
		case event = <-b.Events():
			m = b
			name = "b"
		case <-time.After(testwait.Limit):
			t.Fatalf("no agreement: %v", got)
		}
		switch e := event.(type) {
		case Rebalance:
			e.Join(Protocol{Name: "p", Metadata: []byte(name)})
		case Assigned:
			got[m] = string(e.Assignment)
		default:
			t.Fatalf("%s: %T %v", name, e, e)
		}
	}
}

func TestFatalErrorsAreReportedByName(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	alone(t, config(addr))
	otherType := config(addr)
	otherType.ProtocolType = "sr"
	broken := config(addr, "group.id", "broken")
	errBroken := errors.New("broken")
	broken.Assign = func(context.Context, Group) (map[string][]byte, error) { return nil, errBroken }
	for want, c := range map[error]Config{
		kerr.InconsistentGroupProtocol: otherType,
		kerr.InvalidSessionTimeout:     config(addr, "session.timeout.ms", "5000"),
		errBroken:                      broken,
	} {
		m := start(t, c)
		join(t, m, "x")
		wantError(t, next[Failed](t, m).Err, want)
		if e, open := <-m.Events(); open {
			t.Fatalf("%v after Failed", e)
		}
	}
}

func TestInvalidPropertiesAreRefusedByName(t *testing.T) {
	for name, value := range map[string]string{"group.id": "", "group.protocol": "consumer", "heartbeat.interval.ms": "45000", "session.timeout.ms": "soon", "bootstrap.servers": ""} {
		if _, err := Start(config("127.0.0.1:1", name, value)); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: %v", name, value, err)
		}
	}
}

func TestMemberLeavesACoordinatorThatNeverResponds(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("orders", 1))
	var frozen atomic.Value
	c := config(strings.Join(cluster.Addrs(), ","), "session.timeout.ms", "9000")
	c.Logins = []client.Option{client.EngineOption(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if frozen.Load() == address {
			silent, _ := net.Pipe()
			return silent, nil
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}))}
	m, first := alone(t, c)
	node := cluster.Node(cluster.Leader("__consumer_offsets", 0))
	frozen.Store(node.Addr())
	check(t, node.Crash())
	check(t, m.Commit(t.Context(), first.Generation, at(1)))
}
