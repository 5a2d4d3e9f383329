package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/ports"
	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/node"
	"barnabas/internal/protocol/kafka"
)

// patience bounds a start and a stop; both take milliseconds.
const patience = time.Minute

// memoryDir is where a node's data lies in its file system in memory.
const memoryDir = "/kafkatest"

// Node is a broker of this process.
type Node struct {
	options options
	client  netip.AddrPort // chosen at the first start; it stays
	member  member

	mu      sync.Mutex
	running server // nil when stopped; guarded by mu

	// reserved holds the port of a single node until its first Stop.
	reserved ports.Reservations // guarded by mu
}

// server is a *node.Node. Behind an interface, the broker's generic types are not compiled again in
// each test package that uses a Node, which would take seconds. For that reason no field or method of
// Node or Cluster mentions node.Node or the metadata image.
type server interface {
	Address(listener string) netip.AddrPort
	AdminAddress() netip.AddrPort
	ActiveController() kafka.BrokerID
	Serving() <-chan struct{}
	Failed() <-chan struct{}
	Failure() error
	Stop(context.Context) error
	Kill() error
}

// nodeOf returns the node behind s.
func nodeOf(s server) *node.Node { return s.(*node.Node) }

// member is a node's place in a Cluster. It is zero for a single node.
type member struct {
	cluster    *Cluster
	controller netip.AddrPort
}

// Start starts a node and waits until it serves clients. It is stopped when the
// test ends. What goes wrong ends the test.
func Start(t testing.TB, opts ...Option) *Node {
	t.Helper()
	n := startFor(t, opts, Open)
	holdPort(t, n.client)
	return n
}

// startFor opens a node or a cluster for a test. When the test ends it is stopped, and its log
// is shown if the test has failed.
func startFor[T interface{ Stop() error }](t testing.TB, opts []Option, open func(...Option) (T, error)) T {
	t.Helper()
	kept := &tail{}
	t.Cleanup(func() {
		if text := kept.String(); t.Failed() && text != "" {
			t.Logf("log of the Kafka node:\n%s", text)
		}
	})
	opened, err := open(append([]Option{Logger(slog.New(slog.NewTextHandler(kept, nil)))}, opts...)...)
	if err != nil {
		t.Fatalf("kafkatest: %v", err)
	}
	t.Cleanup(func() {
		if err := opened.Stop(); err != nil {
			t.Errorf("kafkatest: %v", err)
		}
	})
	return opened
}

// Open is Start for what is no test, such as TestMain. Whoever calls it calls Stop.
// The node's port is reserved until the first Stop.
func Open(opts ...Option) (*Node, error) {
	var reserved ports.Reservations
	n, err := openNode(&reserved, opts)
	if err != nil {
		return nil, errors.Join(err, reserved.Release())
	}
	n.reserved = reserved
	return n, nil
}

// openNode starts a single node on a port that it adds to reserved.
func openNode(reserved *ports.Reservations, opts []Option) (*Node, error) {
	o := applyOptions(opts)
	if err := o.checkNodeIDs(1); err != nil {
		return nil, err
	}
	o.overrides = slices.Concat(o.tieringDefaults(1, 1), o.overrides, o.byNode[1])
	if o.dir == "" {
		o.dir, o.memory = memoryDir, vfs.NewVolatile(time.Now)
	}
	client, err := reserved.Reserve()
	if err != nil {
		return nil, err
	}
	n := &Node{options: o, client: client}
	if err := n.start(); err != nil {
		return nil, err
	}
	n.client = n.running.Address("PLAINTEXT") // the options may set the listeners
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := createTopics(ctx, nodeOf(n.running), o.topics, 1); err != nil {
		return nil, errors.Join(err, n.Stop())
	}
	return n, nil
}

// start starts a node on n.client and waits until it lets clients in. It is called
// with mu held, or before anybody else knows the node.
func (n *Node) start() error {
	if err := n.launch(); err != nil {
		return err
	}
	return n.awaitServing()
}

// launch starts a node and does not wait. It is called as start is.
func (n *Node) launch() error {
	o := node.Options{AutoFormat: true, Log: n.options.log}
	controller := "127.0.0.1:0"
	if m := n.member; m.cluster != nil {
		o.Cluster, controller = m.cluster.identity, m.controller.String()
	}
	c, warnings, err := config.Load(config.Options{Controllers: o.Cluster.Addresses(), Overrides: append([]string{
		"log.dirs=" + n.options.dir, "listeners=PLAINTEXT://" + n.client.String() + ",CONTROLLER://" + controller,
	}, n.options.overrides...)})
	for _, w := range warnings {
		n.options.log.Warn(w.Text, "key", w.Key)
	}
	if err != nil {
		return err
	}
	o.Config = c
	if m := n.options.memory; m != nil {
		o.NewFS = func() vfs.FS { return m }
	}
	started, err := startOnPorts(o, n.client.String(), controller)
	if err != nil {
		return err
	}
	n.running = started
	n.countRunning(+1)
	return nil
}

func (n *Node) countRunning(change int32) {
	if c := n.member.cluster; c != nil {
		c.running.Add(change)
	}
}

// awaitServing waits for a node that was launched, and stops it if it does not come up.
func (n *Node) awaitServing() error {
	limit := time.NewTimer(patience)
	defer limit.Stop()
	select {
	case <-n.running.Serving():
		return nil
	case <-n.running.Failed():
		return errors.Join(n.running.Failure(), n.stopLocked())
	case <-limit.C:
		return errors.Join(fmt.Errorf("not ready after %v", patience), n.stopLocked())
	}
}

// Addr is the bootstrap address, host:port. It stays the same across restarts.
func (n *Node) Addr() string { return n.client.String() }

// AdminAddr is the address of the admin listener with /metrics, or "" if it is off,
// as it is unless Config("barnabas.admin.listener", "127.0.0.1:0") was given.
func (n *Node) AdminAddr() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.running == nil || !n.running.AdminAddress().IsValid() {
		return ""
	}
	return n.running.AdminAddress().String()
}

// Stop stops the node cleanly and waits for its end. A node that is stopped may be
// stopped again.
func (n *Node) Stop() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	err := n.stopLocked()
	return errors.Join(err, n.reserved.Release())
}

func (n *Node) stopLocked() error {
	if n.running == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := n.running.Stop(ctx)
	n.running = nil
	n.countRunning(-1)
	return err
}

// Crash ends the node as kill -9 would: its connections close without warning, it hands no
// leadership over, and its next start recovers its logs. What it had written is kept.
func (n *Node) Crash() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.running == nil {
		return nil
	}
	err := n.running.Kill()
	n.running = nil
	n.countRunning(-1)
	return err
}

// Restart stops the node if it runs, and starts it on the same data and address: what
// clients see is a broker that was away for a moment.
//
// It waits until the node serves clients, unless most nodes of its cluster are down: no node
// can become ready then, so it returns at once and the test can restart the others.
func (n *Node) Restart() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.stopLocked(); err != nil {
		return err
	}
	if err := n.launch(); err != nil {
		return err
	}
	if c := n.member.cluster; c != nil && !c.hasMajority() {
		return nil
	}
	return n.awaitServing()
}
