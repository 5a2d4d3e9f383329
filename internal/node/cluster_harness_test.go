package node

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/base/ports"
	"barnabas/internal/base/testwait"
	"barnabas/internal/node/datadirs"
)

// reservePort returns a loopback address that is reserved until the test ends.
func reservePort(t *testing.T) string {
	t.Helper()
	var r ports.Reservations
	at, err := r.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Release() })
	return at.String()
}

// plan is the layout of a cluster whose nodes a test launches one by one.
type plan struct {
	t           *testing.T
	cluster     datadirs.Cluster
	roles       map[int]string
	dirs        map[int]string
	controllers map[int]string
	clients     map[int]string
}

// newPlan gives nodes 1, 2, … their process.roles. The first `voters` are the initial controllers.
func newPlan(t *testing.T, voters int, roles ...string) *plan {
	p := &plan{t: t, roles: map[int]string{}, dirs: map[int]string{}, controllers: map[int]string{}, clients: map[int]string{}}
	var initial []string
	for i, role := range roles {
		id := i + 1
		p.roles[id] = role
		p.dirs[id] = t.TempDir()
		p.controllers[id] = reservePort(t)
		p.clients[id] = reservePort(t)
		if id <= voters {
			initial = append(initial, fmt.Sprintf("%d@%s", id, p.controllers[id]))
		}
	}
	var err error
	p.cluster, err = datadirs.ParseCluster("AAAAAAAAAAAAAAAAAAAAZA", strings.Join(initial, ","))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *plan) options(id int, overrides ...string) (Options, *testwait.Log) {
	var listeners []string
	if strings.Contains(p.roles[id], "broker") {
		listeners = append(listeners, "PLAINTEXT://"+p.clients[id])
	}
	if strings.Contains(p.roles[id], "controller") {
		listeners = append(listeners, "CONTROLLER://"+p.controllers[id])
	}
	o, log := options(p.t, p.dirs[id], append([]string{
		fmt.Sprint("node.id=", id), "process.roles=" + p.roles[id], "controller.listener.names=CONTROLLER", "listeners=" + strings.Join(listeners, ","),
		"controller.quorum.bootstrap.servers=" + strings.Join(p.cluster.Addresses(), ","),
	}, overrides...)...)
	o.Cluster = p.cluster
	return o, log
}

func (p *plan) launch(id int, overrides ...string) *fixture {
	p.t.Helper()
	o, log := p.options(id, overrides...)
	return launch(p.t, o, log)
}

// start launches nodes and waits until all serve. They are killed when the test ends, since a
// controlled shutdown of the last ones would wait for a quorum that is gone.
func (p *plan) start(ids ...int) map[int]*fixture {
	p.t.Helper()
	nodes := map[int]*fixture{}
	for _, id := range ids {
		n := p.launch(id)
		p.t.Cleanup(func() { _ = n.Kill() })
		nodes[id] = n
	}
	for _, n := range nodes {
		n.awaitServing()
	}
	return nodes
}

const combined = "broker,controller"
