package console_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/reassignments"
	"barnabas/internal/testnode"
)

func TestAThrottledMoveShowsProgressAndIsCancelledWithItsThrottle(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3)
	r := rigFor(t, strings.Join(cluster.Addrs(), ","), map[string]string{})
	r.check(r.admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1, ReplicationFactor: 1}))
	value := make([]byte, 500_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	engine := r.engine()
	for id := 1; id <= 3; id++ { // A plan reads the metadata of any broker.
		r.Until("the topic on each broker", func() bool {
			m, err := adminconn.MetadataRequest(nil).RequestWith(t.Context(), engine.Broker(id))
			return err == nil && len(m.Topics) == 1
		})
	}
	r.write(engine, "t", 16, value)
	const path = "/api/reassignments"
	var p reassignments.Plan
	r.Must("POST", path+"/plan", reassignments.Goal{Topic: "t"}, &p)
	source := p.Moves[0].From[0]
	r.Must("POST", path+"/plan", reassignments.Goal{Drain: []int32{source}}, &p)
	if p.Total != 1 || slices.Contains(p.Moves[0].To, source) {
		t.Fatalf("%s", r.Body)
	}
	with := func(from, to []int32) reassignments.Start {
		return reassignments.Start{Moves: []reassignments.Move{{Topic: "t", From: from, To: to}}}
	}
	from := p.Moves[0].From
	to := p.Moves[0].To
	r.refuses(409, "have changed", "POST", path, with([]int32{9}, to))
	r.refuses(409, "is down", "POST", path, with(from, []int32{9}))
	r.refuses(400, "at least one broker", "POST", path, with(from, nil))
	r.refuses(400, "throttle", "POST", path, reassignments.Start{Moves: p.Moves, Rate: 5})

	var s, idle reassignments.Status
	r.Must("GET", path, nil, &idle)
	throttled := func() bool {
		r.Must("GET", path, nil, &s)
		return slices.ContainsFunc(s.Brokers, func(b reassignments.Broker) bool { return b.Removable })
	}
	r.Must("POST", path, reassignments.Start{Moves: p.Moves, Rate: 2000}, nil)
	r.Until("the move", func() bool { return throttled() && s.Total == 1 && s.Bytes > 8e6 })
	if s.Copied >= s.Bytes || !slices.Equal(s.Rows[0].Adding, to) {
		t.Errorf("%s", r.Body)
	}
	r.refuses(409, "already ended", "POST", path+"/cancel", reassignments.Cancel{Topic: "t", Partition: 1})
	r.refuses(409, "already ended", "POST", path+"/cancel", reassignments.Cancel{Topic: "other"})
	if s.Throttle != 2073 || s.Rows[0].Obstacle != "" {
		t.Errorf("%s", r.Body)
	}
	r.expectWithBasis(412, idle.Bases.Start, "POST", path, reassignments.Start{Moves: p.Moves, Rate: 50 << 20})
	r.expectWithBasis(412, idle.Bases.Release, "DELETE", path+"/throttles", nil)
	r.expectWithBasis(412, idle.Bases.CancelAll, "POST", path+"/cancel", reassignments.Cancel{All: true, Seen: idle.Moves})
	r.expectWithBasis(412, "other", "POST", path+"/cancel", reassignments.Cancel{Topic: "t"})
	// A move that has ended since the page showed it does not stop the cancellation of the others.
	seen := append(slices.Clone(s.Moves), "~ended")
	r.expectWithBasis(200, backend.BasisOf(seen), "POST", path+"/cancel", reassignments.Cancel{All: true, Seen: seen})
	r.Until("the end of the throttle", func() bool { return !throttled() && s.Total == 0 })
	r.refuses(409, "already ended", "POST", path+"/cancel", reassignments.Cancel{All: true})

	both := slices.Concat(to, from)
	r.Until("the previous replicas", func() bool { return r.Do("POST", path, with(from, both), nil) < 300 })
	r.Until("a second replica", func() bool { return !throttled() && s.Total == 0 && s.Unpreferred == 1 })
	r.expectWithBasis(412, idle.Bases.Elect, "POST", path+"/elect", nil)
	r.Must("POST", path+"/elect", nil, nil)
	r.Until("the election", func() bool { return cluster.Leader("t", 0) == int(to[0]) })
}
