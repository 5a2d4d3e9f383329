package dev

import (
	"context"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// fakeProcess is a node whose behaviour the test controls.
type fakeProcess struct {
	ready  func()
	exited func(exit)
	ended  bool
	hangs  bool // ignores SIGTERM
}

func (p *fakeProcess) end(e exit) {
	if !p.ended {
		p.ended = true
		p.exited(e)
	}
}

// fakeCluster runs a supervisor of three fake nodes on synctest's clock.
type fakeCluster struct {
	t      *testing.T
	cancel func()
	result chan error

	// A timer wakes the supervisor, so nothing else orders its writes after the test's reads.
	mu        sync.Mutex
	processes map[int][]*fakeProcess // per node, in the order of their starts
	out       strings.Builder
}

func (f *fakeCluster) Write(text []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.out.Write(text)
}

func (f *fakeCluster) output() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.out.String()
}

// starts returns the processes that a node has had.
func (f *fakeCluster) starts(id int) []*fakeProcess {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.processes[id]
}

func superviseFakes(t *testing.T) *fakeCluster {
	ctx, cancel := context.WithCancel(t.Context())
	f := &fakeCluster{t: t, processes: map[int][]*fakeProcess{}, cancel: cancel, result: make(chan error, 1)}
	launch := func(_ *cluster, id int, ready func(), exited func(exit)) (process, error) {
		p := &fakeProcess{ready: ready, exited: exited}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.processes[id] = append(f.processes[id], p)
		return process{pid: 100*id + len(f.processes[id]), signal: func(s syscall.Signal) {
			if s == syscall.SIGKILL {
				p.end(exit{signal: s})
			} else if s == syscall.SIGTERM && !p.hangs {
				p.end(exit{})
			}
		}}, nil
	}
	c := &cluster{nodes: 3, port: 9092, dir: "/d", id: "ID"}
	go func() { f.result <- newSupervisor(c, launch, f).run(ctx) }()
	synctest.Wait()
	return f
}

func (f *fakeCluster) node(id int) *fakeProcess {
	starts := f.starts(id)
	return starts[len(starts)-1]
}

func (f *fakeCluster) ready(ids ...int) {
	for _, id := range ids {
		f.node(id).ready()
	}
	synctest.Wait()
}

// restartDelay ends a node and returns how long it stays down, at most a minute.
func (f *fakeCluster) restartDelay(id int, e exit) time.Duration {
	p := f.node(id)
	start := time.Now()
	p.end(e)
	for synctest.Wait(); f.node(id) == p && time.Since(start) < time.Minute; synctest.Wait() {
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(start)
}

func (f *fakeCluster) expect(texts ...string) {
	f.t.Helper()
	for _, text := range texts {
		if !strings.Contains(f.output(), text) {
			f.t.Errorf("the output lacks %q:\n%s", text, f.output())
		}
	}
}

// wait returns the supervisor's result and checks that it left no process behind.
func (f *fakeCluster) wait() error {
	f.t.Helper()
	err := <-f.result
	for id := range f.processes {
		if !f.node(id).ended {
			f.t.Errorf("node %d is still running", id)
		}
	}
	return err
}

func TestAddressesArePrintedWhenAllNodesAreReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := superviseFakes(t)
		f.ready(1, 3)
		if f.output() != "" {
			t.Errorf("printed before node 2 is ready:\n%s", f.output())
		}
		time.Sleep(slowStart)
		synctest.Wait()
		f.ready(2)
		f.expect("node 2 is not ready yet: see http://127.0.0.1:9195/readyz and /d/node-2/server.log\nCluster ID is ready",
			"  1     101      127.0.0.1:9092   127.0.0.1:9093   http://127.0.0.1:9095\n", "127.0.0.1:9092,127.0.0.1:9192,127.0.0.1:9292\n")
	})
}

func TestKilledNodeIsRestartedWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := superviseFakes(t)
		f.ready(1, 2, 3)
		var delays []time.Duration
		for i := range 6 {
			if i == 5 {
				time.Sleep(stableUptime)
			}
			delays = append(delays, f.restartDelay(2, exit{signal: syscall.SIGKILL})/time.Second)
			f.ready(2)
		}
		if want := []time.Duration{1, 2, 4, 8, 8, 1}; !slices.Equal(delays, want) {
			t.Errorf("restarted after %d seconds, want %d", delays, want)
		}
		f.expect("node 2 (pid 201) was ended by signal 9 (killed); restarting it in 1s\n", "node 2 is ready again (pid 202)\n")
	})
}

func TestNodeThatCannotRestartIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := superviseFakes(t)
		f.ready(1, 2, 3)
		for id := 1; id <= 3; id++ {
			if len(f.result) > 0 || f.node(id).ended {
				t.Fatalf("the cluster ended with node %d:\n%s", id-1, f.output())
			}
			f.restartDelay(id, exit{})
			for range maxFailedStarts {
				f.restartDelay(id, exit{code: 1, reason: "address already in use"})
			}
			if starts := len(f.starts(id)); starts != 1+maxFailedStarts {
				t.Errorf("node %d was started %d times", id, starts)
			}
		}
		f.expect("exited with code 1: address already in use\n", "giving up on node 1 after 3 failed starts; its log is /d/node-1/server.log\n")
		if err := f.wait(); err == nil {
			t.Error("a cluster without nodes ended without an error")
		}
	})
}

func TestNodeThatCannotStartEndsANewRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := superviseFakes(t)
		f.ready(1)
		f.node(3).end(exit{code: 1, reason: "no meta.properties"})
		want := "node 3 (pid 301) exited with code 1: no meta.properties\nIts log is /d/node-3/server.log"
		if err := f.wait(); err == nil || err.Error() != want {
			t.Errorf("got %v, want %v", err, want)
		}
	})
}

func TestStopIsBounded(t *testing.T) {
	for hanging, want := range []time.Duration{0, minorityTimeout, stopTimeout, stopTimeout} {
		synctest.Test(t, func(t *testing.T) {
			f := superviseFakes(t)
			f.ready(1, 2, 3)
			for id := 1; id <= hanging; id++ {
				f.node(id).hangs = true
			}
			start := time.Now()
			f.cancel()
			if err := f.wait(); err != nil || time.Since(start) != want || strings.Count(f.output(), "did not stop in time") != hanging {
				t.Errorf("%d nodes hang: %v after %v, want %v\n%s", hanging, err, time.Since(start), want, f.output())
			}
		})
	}
}

func TestStopCancelsAPendingRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := superviseFakes(t)
		f.ready(1, 2, 3)
		f.node(1).end(exit{signal: syscall.SIGKILL})
		synctest.Wait()
		f.cancel()
		time.Sleep(time.Minute)
		if err := f.wait(); err != nil || len(f.starts(1)) != 1 {
			t.Errorf("%v, %d starts", err, len(f.starts(1)))
		}
	})
}
