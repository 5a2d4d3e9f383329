package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"barnabas/test/chaos/workload"
	"barnabas/test/kit"
)

// fault is one kill or freeze of the node that holds a role.
type fault struct {
	role   string
	holder func() (*kit.Node, error) // waits until a running node holds the role
	freeze bool
	brief  bool          // the node returns without waiting for the role to move
	linger time.Duration // how much longer the node stays away
}

// nemesis injects faults into a cluster. The seed decides their order, roles and lengths.
type nemesis struct {
	t         *testing.T
	cluster   *kit.Cluster
	pipelines []pipeline
	rng       *rand.Rand
}

// plan draws faults. Each run of eight has a kill and a freeze of each kind of role.
func (n *nemesis) plan(count int) (plan []fault) {
	for len(plan) < count {
		for _, kind := range n.rng.Perm(8) {
			f := n.drawRole(kind / 2)
			f.freeze = kind%2 == 0
			f.brief = n.rng.IntN(4) == 0
			f.linger = time.Duration(n.rng.IntN(600)) * time.Millisecond
			plan = append(plan, f)
		}
	}
	return plan[:count]
}

func (n *nemesis) drawRole(kind int) fault {
	c := n.cluster
	p := n.pipelines[n.rng.IntN(len(n.pipelines))]
	switch kind {
	case 0:
		topic := []string{p.Inputs, p.Outputs}[n.rng.IntN(2)]
		index := n.rng.Int32N(partitions)
		return fault{role: fmt.Sprintf("leader of %s-%d", topic, index), holder: func() (*kit.Node, error) { return c.Leader(topic, index) }}
	case 1:
		return fault{role: "coordinator of group " + p.Group, holder: func() (*kit.Node, error) { return c.GroupCoordinator(p.Group) }}
	case 2:
		id := p.transactionalID(n.rng.IntN(transformersPerGroup))
		return fault{role: "coordinator of transactional id " + id, holder: func() (*kit.Node, error) { return c.TransactionCoordinator(id) }}
	default:
		return fault{role: "active controller", holder: c.ActiveController}
	}
}

// inject takes a node away, brings it back and waits for the cluster to recover.
func (n *nemesis) inject(number int, f fault) {
	node, err := f.holder()
	check(n.t, errors.Join(err, n.cluster.Crashed()))
	action := "kill"
	begin := node.Kill
	end := node.Start
	switch {
	case f.freeze:
		action = "freeze"
		begin = node.Freeze
		end = node.Thaw
	case *apache: // see restart
		action = "stop"
		begin = node.Stop
	}
	began := time.Now()
	n.t.Logf("%s fault %d: %s node %d, the %s (brief: %t)", began.UTC().Format("15:04:05.000"), number, action, node.ID, f.role, f.brief)
	check(n.t, begin())
	if !f.brief {
		_, err = f.holder()
		check(n.t, err)
	}
	workload.Sleep(n.t.Context(), f.linger)
	away := time.Since(began)
	check(n.t, end())
	n.awaitRecovery()
	n.t.Logf("    away for %v, recovered after %v", away.Round(time.Millisecond), time.Since(began).Round(time.Millisecond))
}

// stallLimit is how long clients may make no progress on a healthy cluster.
const stallLimit = 75 * time.Second

// awaitRecovery waits until all replicas are in sync and every pipeline has written an
// input and committed a transaction, so that the next fault meets all clients at work.
func (n *nemesis) awaitRecovery() {
	sent := make([]int64, len(n.pipelines))
	committed := make([]int64, len(n.pipelines))
	for i, p := range n.pipelines {
		sent[i] = p.Sent.Load()
		committed[i] = p.Committed.Load()
	}
	check(n.t, n.cluster.WaitBrokers())
	check(n.t, n.cluster.WaitFullISR())
	for i, p := range n.pipelines {
		p.awaitProgress(n.cluster, sent[i], committed[i])
	}
}

// awaitProgress waits until the pipeline has more inputs and transactions than these.
func (p pipeline) awaitProgress(c *kit.Cluster, sent, committed int64) {
	for deadline := time.Now().Add(stallLimit); p.Sent.Load() == sent || p.Committed.Load() == committed; workload.Sleep(p.ctx, 10*time.Millisecond) {
		check(p.t, c.Crashed())
		if p.t.Failed() || time.Now().After(deadline) {
			p.t.Fatalf("%s makes no progress: %d new inputs, %d new transactions", p.name, p.Sent.Load()-sent, p.Committed.Load()-committed)
		}
	}
}
