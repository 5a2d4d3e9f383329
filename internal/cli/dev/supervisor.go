package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/retry"
)

const (
	// A node is restarted after minRestartDelay. The delay doubles, up to maxRestartDelay,
	// for as long as its processes end within stableUptime.
	minRestartDelay = time.Second
	maxRestartDelay = 8 * time.Second
	stableUptime    = 10 * time.Second
	// maxFailedStarts is how often in a row a node may fail before it is ready.
	maxFailedStarts = 3
	// slowStart is when the nodes that the cluster still waits for are named.
	slowStart = 15 * time.Second
	// stopTimeout bounds a stop. Once the majority of voters has exited, the others cannot
	// finish a controlled shutdown, and have minorityTimeout to close their logs.
	stopTimeout     = 20 * time.Second
	minorityTimeout = 5 * time.Second
)

// node is the supervisor's state of one node.
type node struct {
	id           int
	process      *process // nil while it is not running
	started      time.Time
	ready        bool
	backoff      retry.Backoff // of its restarts
	restart      *time.Timer
	failedStarts int
}

// event is a change in a node: it is ready, it has exited, or its restart is due.
type event struct {
	node  *node
	ready bool
	exit  *exit
}

// supervisor starts, restarts and stops the nodes of a cluster.
type supervisor struct {
	cluster *cluster
	launch  startFunc
	out     io.Writer
	nodes   []*node
	// events has room for the two events that each node can have pending, so that no
	// sender blocks after run has returned.
	events    chan event
	started   time.Time
	announced bool // the cluster has been ready
	// startServices, if set, is called when the cluster is first ready.
	startServices func() []service
	services      []service
}

func newSupervisor(c *cluster, launch startFunc, out io.Writer) *supervisor {
	s := &supervisor{cluster: c, launch: launch, out: out, events: make(chan event, 2*c.nodes), started: time.Now()}
	for id := 1; id <= c.nodes; id++ {
		s.nodes = append(s.nodes, &node{id: id})
	}
	return s
}

// run supervises the nodes until ctx ends or the cluster fails. No node is running when
// it returns.
func (s *supervisor) run(ctx context.Context) error {
	defer s.stop()
	for _, n := range s.nodes {
		if err := s.start(n); err != nil {
			return err
		}
	}
	slow := time.After(slowStart)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-slow:
			s.reportSlowStart()
		case e := <-s.events:
			if err := s.handle(e); err != nil {
				return err
			}
		}
	}
}

func (s *supervisor) handle(e event) error {
	switch n := e.node; {
	case e.exit != nil:
		return s.handleExit(n, *e.exit)
	case !e.ready:
		return s.start(n)
	case s.announced:
		n.ready = true
		s.reportf("node %d is ready again (pid %d)", n.id, n.process.pid)
	default:
		n.ready = true
		s.announced = !slices.ContainsFunc(s.nodes, func(n *node) bool { return !n.ready })
		if s.announced {
			if s.startServices != nil {
				s.services = s.startServices()
			}
			s.writeProfileFile()
			s.reportReady()
		}
	}
	return nil
}

func (s *supervisor) start(n *node) error {
	n.started = time.Now()
	p, err := s.launch(s.cluster, n.id,
		func() { s.events <- event{node: n, ready: true} },
		func(e exit) { s.events <- event{node: n, exit: &e} })
	if err != nil {
		return s.retry(n, fmt.Sprintf("node %d was not started: %v", n.id, err), n.failedStarts+1)
	}
	n.process = &p
	return nil
}

func (s *supervisor) handleExit(n *node, e exit) error {
	what := fmt.Sprintf("node %d (pid %d) %v", n.id, n.process.pid, e)
	failedStarts := 0
	if e.code != 0 && e.signal == 0 && !n.ready {
		failedStarts = n.failedStarts + 1
	}
	n.process = nil
	n.ready = false
	return s.retry(n, what, failedStarts)
}

// retry reports what happened to a node and schedules its restart, or gives up on it.
// It returns an error if the cluster cannot go on.
func (s *supervisor) retry(n *node, what string, failedStarts int) error {
	n.failedStarts = failedStarts
	switch {
	case failedStarts > 0 && !s.announced:
		return fmt.Errorf("%s\nIts log is %s", what, s.cluster.logFile(n.id))
	case failedStarts == maxFailedStarts:
		s.reportf("%s", what)
		s.reportf("giving up on node %d after %d failed starts; its log is %s", n.id, failedStarts, s.cluster.logFile(n.id))
		if !slices.ContainsFunc(s.nodes, func(n *node) bool { return n.failedStarts < maxFailedStarts }) {
			return errors.New("no node is left")
		}
		return nil
	case time.Since(n.started) >= stableUptime:
		n.backoff = retry.Backoff{}
	}
	delay := n.backoff.Next(minRestartDelay, maxRestartDelay)
	s.reportf("%s; restarting it in %v", what, delay)
	n.restart = time.AfterFunc(delay, func() { s.events <- event{node: n} })
	return nil
}

// stop ends all nodes and waits for them. They are signalled together, so that each
// begins its controlled shutdown while the quorum is still complete.
func (s *supervisor) stop() {
	s.stopServices()
	for _, n := range s.nodes {
		if n.restart != nil {
			n.restart.Stop()
		}
	}
	for _, n := range s.running() {
		n.process.signal(syscall.SIGTERM)
		n.process.signal(posix.SIGCONT) // a frozen node cannot handle SIGTERM
	}
	timeout := time.After(stopTimeout)
	var minority <-chan time.Time
	for len(s.running()) > 0 {
		if minority == nil && len(s.running()) <= len(s.nodes)/2 {
			minority = time.After(minorityTimeout)
		}
		select {
		case <-timeout:
			s.killRunning()
		case <-minority:
			s.killRunning()
		case e := <-s.events:
			if e.exit == nil {
				continue
			}
			if e.exit.code != 0 && e.exit.signal == 0 && s.announced {
				s.reportf("node %d (pid %d) %v", e.node.id, e.node.process.pid, e.exit)
			}
			e.node.process = nil
		}
	}
	if s.announced {
		printf(s.out, "Stopped. The data remains in %s.\n", s.cluster.dir)
	}
}

func (s *supervisor) killRunning() {
	for _, n := range s.running() {
		s.reportf("node %d (pid %d) did not stop in time and is killed; it recovers its logs at the next start", n.id, n.process.pid)
		n.process.signal(syscall.SIGKILL)
	}
}

func (s *supervisor) running() []*node {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n.process == nil })
}
