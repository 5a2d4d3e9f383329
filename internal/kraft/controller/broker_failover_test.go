package controller

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/script"
	"barnabas/internal/kraft/controller/failover"
	"barnabas/internal/protocol/kafka"
)

func (w *watched) wantLeader(topic string, leader kafka.BrokerID, isr ...kafka.BrokerID) {
	w.t.Helper()
	if p := w.image().Topics.ByName(topic).Partition(0); p.Leader != leader || !slices.Equal(p.ISR, isr) {
		w.t.Fatalf("%s has the leader %d and the ISR %v, want %d and %v", topic, p.Leader, p.ISR, leader, isr)
	}
}

// addLonely adds a topic that allows unclean elections and has only broker 2 in sync.
func (w *watched) addLonely() {
	w.run(script.Command{Name: "create", Input: "lonely assign=2,3 unclean.leader.election.enable=true"})
	w.run(script.Command{Name: "alter-partition", Words: []string{"2", "lonely", "0"}, Args: map[string]string{"isr": "2"}})
}

func TestRefusalLeavesTheLastInSyncReplicaToItsSession(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.addLonely()
	w.kill(2)
	w.clock.Advance(8 * time.Second)
	w.wantFenced()
	w.wantLeader("t", 3, 3, 1)
	w.wantLeader("lonely", 2, 2)
	w.outlastSession()
	w.wantFenced(2)
	w.wantLeader("lonely", 3, 3)
}

// A leader may read a follower's last fetch after the controller has taken that follower out of the ISR.
func TestRefusedBrokerRejoinsNoISRUntilItShowsASignOfLife(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	propose := func(leader, topic, isr string) string {
		return w.run(script.Command{Name: "alter-partition", Words: []string{leader, topic, "0"}, Args: map[string]string{"isr": isr}})
	}
	w.addLonely()
	w.kill(2)
	if got := propose("3", "t", "3,1,2"); !strings.Contains(got, "INELIGIBLE_REPLICA") {
		t.Errorf("the proposal to add the stopped broker got %s", got)
	}
	w.wantLeader("t", 3, 3, 1)

	// If the broker runs after all, it can still hand on what only it has.
	propose("2", "lonely", "2,3")
	w.wantLeader("lonely", 2, 2, 3)

	w.beat(2)
	propose("3", "t", "3,1,2")
	w.wantLeader("t", 3, 3, 1, 2)
}

func TestRefusedBrokerThatKeepsItsSessionMayRestartAtOnce(t *testing.T) {
	register := func(w *watched, dirs string) string {
		return w.run(script.Command{Name: "register", Words: []string{"2", "b"}, Args: map[string]string{"dirs": dirs, "host": "h2"}})
	}
	w := newWatched(t, map[string]failover.Result{})
	w.addLonely()
	w.kill(2)
	if got := register(w, "other"); !strings.HasPrefix(got, "DUPLICATE_BROKER_REGISTRATION") {
		t.Errorf("a broker with another disk got %s", got)
	}
	if got := register(w, "d2"); !strings.HasPrefix(got, "NONE") {
		t.Errorf("the restarted broker got %s", got)
	}

	w = newWatched(t, map[string]failover.Result{})
	w.addLonely()
	w.kill(2)
	w.beat(2)
	if got := register(w, "d2"); !strings.HasPrefix(got, "DUPLICATE_BROKER_REGISTRATION") {
		t.Errorf("the clone of a live broker got %s", got)
	}
}

func TestBrokersThatFailTogetherAreLeftToTheirSessions(t *testing.T) {
	for name, other := range map[string]failover.Result{"refuses": failover.Refused, "is silent": failover.Inconclusive} {
		t.Run("the other broker "+name, func(t *testing.T) {
			w := newWatched(t, map[string]failover.Result{})
			// The controller has not seen the end of broker 3's heartbeat connection yet.
			w.results[address(3)] = other
			w.kill(2)
			w.clock.Advance(300 * time.Millisecond)
			w.disconnect(3)
			// The relays do not return in the same instant.
			delete(w.results, address(3))
			w.beat(3)
			w.clock.Advance(2 * time.Second)
			w.wantFenced()
			w.wantLeader("t", 2, 2, 3, 1)

			delete(w.results, address(2))
			w.beat(2)
			w.kill(2)
			w.wantFenced(2)
		})
	}
}

func TestRefusalDoesNotExcuseAReplicaFromAComparison(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	w.addLonely()
	w.run(script.Command{Name: "register", Words: []string{"2", "b", "proof"}, Args: map[string]string{"dirs": "d2", "host": "h2"}})
	w.beat(2)
	w.wantLeader("lonely", 3, 3)
	w.kill(2)
	w.wantFenced()
}

func TestUncleanElectionAtTheEndOfASessionIsLogged(t *testing.T) {
	w := newWatched(t, map[string]failover.Result{})
	var log strings.Builder
	w.c.o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	w.addLonely()
	w.kill(2)
	w.outlastSession()
	w.outlastSession()
	if n := strings.Count(log.String(), `may have lost records" partitions=1`); n != 1 {
		t.Errorf("the election is logged %d times:\n%s", n, &log)
	}
}
