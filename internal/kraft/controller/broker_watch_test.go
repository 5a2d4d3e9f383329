package controller

import (
	"context"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/clock"
	"barnabas/internal/base/immut"
	"barnabas/internal/base/script"
	"barnabas/internal/kraft/controller/failover"
	"barnabas/internal/protocol/kafka"
)

// fakeConnection is a Connection that the test closes.
type fakeConnection struct{ hooks []func() }

func (c *fakeConnection) OnClose(f func()) { c.hooks = append(c.hooks, f) }

func (c *fakeConnection) close() {
	for _, f := range c.hooks {
		f()
	}
}

// watched is controller 1 with brokers 1 to 3, of which 2 leads t-0, on a network whose
// dials return at once.
type watched struct {
	*dialogue
	t           *testing.T
	results     map[string]failover.Result // by address; missing is Reached
	dials       map[string]int
	connections map[int]*fakeConnection
	beforeDone  func() // runs once between a dial and its result
	// frozen has the probes that wait at each address whose process stands still.
	frozen map[string][]func(failover.Result)
}

// ownSession is an operator's session timeout, with which only refusals count.
const ownSession = "broker.session.timeout.ms=9000"

func address(broker int) string { return "h" + strconv.Itoa(broker) + ":9092" }

// newWatchedController returns the active controller before any broker has registered.
func newWatchedController(t *testing.T, results map[string]failover.Result, overrides ...string) *watched {
	w := &watched{t: t, results: results, dials: map[string]int{}, connections: map[int]*fakeConnection{}}
	w.dialogue = &dialogue{t: t, cluster: newCluster(t)}
	w.frozen = map[string][]func(failover.Result){}
	w.c.Close()
	w.prober = w
	w.start(1, overrides...)
	t.Cleanup(func() { w.c.Close() })
	w.lead()
	return w
}

func newWatched(t *testing.T, results map[string]failover.Result, overrides ...string) *watched {
	w := newWatchedController(t, results, overrides...)
	w.addBrokers([]string{"1", "2", "3"})
	w.run(script.Command{Name: "create", Input: "t assign=2,3,1"})
	w.beat(2)
	w.beat(3)
	return w
}

func (w *watched) Probe(address string, done func(failover.Result)) {
	w.dials[address]++
	if waiting, ok := w.frozen[address]; ok {
		stop := w.clock.AfterFunc(probeTimeout, func() { done(failover.Inconclusive) })
		w.frozen[address] = append(waiting, func(r failover.Result) {
			if stop() {
				done(r)
			}
		})
		return
	}
	result, ok := w.results[address]
	if !ok {
		result = failover.Reached
	}
	if f := w.beforeDone; f != nil {
		w.beforeDone = nil
		f()
	}
	done(result)
}

// beat sends a heartbeat on the broker's connection, which it opens if needed.
func (w *watched) beat(broker int) {
	if w.connections[broker] == nil {
		w.connections[broker] = &fakeConnection{}
	}
	w.connection = w.connections[broker]
	w.request(script.Command{Name: "heartbeat", Words: []string{strconv.Itoa(broker)}})
	w.connection = nil
}

func (w *watched) disconnect(broker int) {
	c := w.connections[broker]
	delete(w.connections, broker)
	c.close()
}

func (w *watched) kill(broker int) {
	w.results[address(broker)] = failover.Refused
	w.disconnect(broker)
}

func (w *watched) wantFenced(want ...kafka.BrokerID) {
	w.t.Helper()
	w.check(w.t)
	var fenced []kafka.BrokerID
	for id, b := range immut.All(w.image().Cluster.Brokers) {
		if b.Fenced {
			fenced = append(fenced, id)
		}
	}
	if !slices.Equal(fenced, want) {
		w.t.Fatalf("fenced brokers are %v, want %v", fenced, want)
	}
}

// outlastSession lets more than a session pass in which only the others heartbeat.
func (w *watched) outlastSession() {
	for range 6 {
		w.beat(1)
		w.beat(3)
		w.clock.Advance(2 * time.Second)
	}
}

func TestKilledBrokerIsFencedAtOnceAndMayRegisterAgain(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.kill(2)
	w.wantFenced(2)
	if p := w.image().Topics.ByName("t").Partition(0); p.Leader != 3 {
		t.Errorf("the leader is %d, want 3", p.Leader)
	}
	if s := w.c.Stats(); s.FastFences != 1 || s.ExpiredSessions != 0 {
		t.Errorf("stats are %+v", s)
	}
	delete(w.results, address(2))
	if got := w.run(script.Command{Name: "register", Words: []string{"2", "b"}, Args: map[string]string{"dirs": "d2", "host": "h2"}}); !strings.HasPrefix(got, "NONE") {
		t.Fatalf("the new incarnation got %s", got)
	}
	w.beat(2)
	w.wantFenced()
	w.kill(2)
	w.wantFenced(2)
}

func TestListenerMayCloseAfterTheHeartbeatConnection(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.disconnect(2)
	w.clock.Advance(2 * time.Millisecond)
	w.wantFenced()
	w.results[address(2)] = failover.Refused
	w.clock.Advance(2 * time.Millisecond)
	w.wantFenced(2)
}

func TestOnlyTheSessionFences(t *testing.T) {
	for name, c := range map[string]struct{ before, after failover.Result }{
		"a broker that accepts dials":         {failover.Reached, failover.Reached},
		"a broker whose dials time out":       {failover.Reached, failover.Inconclusive},
		"an address that has always refused":  {failover.Refused, failover.Refused},
		"an address that was never reachable": {failover.Inconclusive, failover.Refused},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWatched(t, map[string]failover.Result{address(2): c.before}, ownSession)
			w.results[address(2)] = c.after
			w.disconnect(2)
			w.clock.Advance(8 * time.Second)
			w.wantFenced()
			w.outlastSession()
			w.wantFenced(2)
			if s, dials := w.c.Stats(), w.dials[address(2)]; s.FastFences != 0 || s.ExpiredSessions != 1 || dials > 35 {
				t.Errorf("stats are %+v after %d dials", s, dials)
			}
		})
	}
}

func TestConnectedBrokerIsDialedOnceAndKeepsItsPlace(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.results[address(2)] = failover.Refused // as a broker that closes its listener to shut down
	old := w.connections[2]
	delete(w.connections, 2)
	w.beat(2)
	old.close()
	for range 10 {
		w.beat(1)
		w.beat(2)
		w.beat(3)
		w.clock.Advance(2 * time.Second)
	}
	w.wantFenced()
	if own, other := w.dials[address(1)], w.dials[address(2)]; own != 0 || other != 1 {
		t.Errorf("%d dials of the node's own broker and %d of broker 2, want 0 and 1", own, other)
	}
	if n := len(w.connections[2].hooks); n != 1 {
		t.Errorf("%d close hooks on one connection", n)
	}
}

func TestReconnectDuringTheProbeSavesTheBroker(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.beforeDone = func() { w.beat(2) }
	w.kill(2)
	w.wantFenced()
}

func TestMisjudgedBrokerLosesTheShortcut(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{}, ownSession)
	w.kill(2)
	w.wantFenced(2)
	w.beat(2)
	w.wantFenced()
	dials := w.dials[address(2)]
	w.disconnect(2)
	w.lead()
	w.clock.Advance(8 * time.Second)
	w.wantFenced()
	if more := w.dials[address(2)] - dials; more != 0 {
		t.Errorf("%d more dials", more)
	}
	w.outlastSession()
	w.wantFenced(2)
}

func TestStandbyFencesADeadBrokerOnActivation(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.c.Close()
	w.start(2)
	w.c.Committed(w.next-1, w.image())
	w.results[address(2)] = failover.Refused
	w.clock.Advance(time.Minute)
	w.wantFenced()
	w.lead()
	w.wantFenced(2)
}

func TestFastFailoverCanBeTurnedOff(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	clear(w.dials)
	w.restart(2, "barnabas.fast.failover.enable=false")
	w.c.Committed(w.next-1, w.image())
	w.results[address(2)] = failover.Refused
	w.clock.Advance(8 * time.Second)
	w.wantFenced()
	if len(w.dials) > 0 {
		t.Errorf("dials: %v", w.dials)
	}
}

func TestFencingLostWithTheLeadershipIsRepeated(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.held = true
	w.kill(2)
	w.c.Resign()
	w.forget()
	w.held = false
	w.wantFenced()
	w.lead()
	w.wantFenced(2)
}

func TestDialProberClassifiesDials(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	results := make(chan failover.Result, 1)
	report := func(r failover.Result) { results <- r }
	want := func(what string, result failover.Result) {
		t.Helper()
		if got := <-results; got != result {
			t.Errorf("%s: result %d, want %d", what, got, result)
		}
	}
	manual := clock.NewManual(time.Unix(0, 0))
	p := NewDialProber(nil, manual)
	receiveProbe := func() net.Conn {
		p.Probe(listener.Addr().String(), report)
		conn, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); len(got) > 0 || err != nil {
			t.Errorf("the probe sent %q, error %v", got, err)
		}
		return conn
	}
	_ = receiveProbe().Close()
	want("open listener", failover.Reached)
	unserved := receiveProbe()
	manual.Advance(probeTimeout)
	want("a connection that nobody serves", failover.Inconclusive)
	_ = unserved.Close()
	if err := listener.Close(); err != nil {
		t.Fatal(err)
	}
	p.Probe(listener.Addr().String(), report)
	want("closed listener", failover.Refused)
	p.Close()

	dialing := make(chan struct{})
	p = NewDialProber(func(ctx context.Context, _ string) (net.Conn, error) {
		dialing <- struct{}{}
		<-ctx.Done()
		return nil, ctx.Err()
	}, manual)
	p.Probe("silent:1", report)
	<-dialing
	manual.Advance(probeTimeout)
	want("timeout", failover.Inconclusive)
	p.Probe("silent:1", report)
	<-dialing
	p.Close()
	want("closed during the dial", failover.Inconclusive)
	p.Probe("silent:1", report)
	want("closed before the dial", failover.Inconclusive)
}
