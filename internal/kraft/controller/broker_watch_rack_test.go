package controller

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/base/script"
	"barnabas/internal/kraft/controller/failover"
	"barnabas/internal/protocol/kafka"
)

// The brokers of racked are 11 to 22, in three racks of four.
var (
	firstRack  = []int{11, 12, 13, 14}
	allBrokers = []int{11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22}
)

// tick is the step in which racked lets time pass.
const tick = 10 * time.Millisecond

// racked is a dedicated controller with twelve brokers, whose heartbeats are spread over the interval.
// Topic t has a partition for each broker with a replica in each rack. The first two replicas of topic
// near are in the first rack.
type racked struct {
	*watched
	elapsed time.Duration
	down    map[int]bool // brokers whose heartbeats do not arrive
}

func newRacked(t *testing.T) *racked {
	r := &racked{watched: newWatchedController(t, map[string]failover.Result{}), down: map[int]bool{}}
	assignment := ""
	for i, id := range allBrokers {
		r.addBrokers([]string{strconv.Itoa(id)})
		assignment += fmt.Sprintf(";%d,%d,%d", id, allBrokers[(i+4)%12], allBrokers[(i+8)%12])
	}
	r.run(script.Command{Name: "create", Input: "t min.insync.replicas=2 assign=" + assignment[1:]})
	r.run(script.Command{Name: "create", Input: "near assign=11,12,15;12,11,15;13,14,19;14,13,19"})
	r.pass(2 * interval)
	r.from = len(r.log)
	return r
}

// pass lets time pass in which the brokers that are not down send their heartbeats.
func (r *racked) pass(d time.Duration) {
	for end := r.elapsed + d; r.elapsed < end; r.elapsed += tick {
		for i, id := range allBrokers {
			turn := time.Duration(i%4*50+i/4*10) * tick
			if r.elapsed%interval == turn && !r.down[id] {
				r.beat(id)
			}
		}
		r.clock.Advance(tick)
	}
}

func (r *racked) silence(brokers []int) {
	for _, id := range brokers {
		r.down[id] = true
		r.freeze(id)
	}
}

func (r *racked) refuse(brokers []int) {
	for _, id := range brokers {
		r.down[id] = true
		r.results[address(id)] = failover.Refused
	}
}

func (r *racked) restore(brokers []int) {
	for _, id := range brokers {
		delete(r.down, id)
		delete(r.results, address(id))
		r.thaw(id)
	}
}

// replaceController starts another controller, which has verified the addresses as a standby when the fault
// happens, and is elected after that.
func (r *racked) replaceController(fault func(), election time.Duration) {
	r.c.Close()
	clear(r.connections)
	r.start(2)
	r.c.Committed(r.next-1, r.image())
	fault()
	r.clock.Advance(election)
	r.lead()
}

// wantFirstRackReplaced checks that the brokers of the first rack are fenced, and that each of their
// partitions has changed its leader once.
func (r *racked) wantFirstRackReplaced() {
	r.t.Helper()
	r.wantFenced(11, 12, 13, 14)
	for topic := range r.image().Topics.All() {
		for number, p := range topic.All() {
			survivor := slices.IndexFunc(p.Replicas, func(id kafka.BrokerID) bool { return !slices.Contains(firstRack, int(id)) })
			changes := kafka.LeaderEpoch(min(survivor, 1))
			if p.Leader != p.Replicas[survivor] || p.LeaderEpoch != changes {
				r.t.Errorf("%s-%d with the replicas %v has the leader %d in epoch %d", topic.Name, number, p.Replicas, p.Leader, p.LeaderEpoch)
			}
		}
	}
}

func (r *racked) wantNothingMoved() {
	r.t.Helper()
	r.wantFenced()
	if got := r.c.Failovers(); len(got) > 0 {
		r.t.Errorf("the failovers are %v", got)
	}
}

func TestKilledRackFailsOverAtOnce(t *testing.T) {
	t.Run("the controller survives", func(t *testing.T) {
		r := newRacked(t)
		r.refuse(firstRack)
		for _, id := range firstRack {
			r.disconnect(id)
		}
		r.pass(tick)
		r.wantFirstRackReplaced()
	})
	t.Run("the active controller is in it", func(t *testing.T) {
		r := newRacked(t)
		r.replaceController(func() { r.refuse(firstRack) }, 300*time.Millisecond)
		r.pass(tick)
		r.wantFirstRackReplaced()
	})
}

func TestSilentRackFailsOver(t *testing.T) {
	t.Run("the controller survives", func(t *testing.T) {
		for offset := tick; offset < interval; offset += 330 * time.Millisecond {
			r := newRacked(t)
			r.pass(offset)
			r.silence(firstRack)
			r.pass(interval + progress.HeartbeatSlack + progress.Timeout + 2*progress.Period)
			r.wantFirstRackReplaced()
		}
	})
	t.Run("the active controller is in it", func(t *testing.T) {
		r := newRacked(t)
		r.replaceController(func() { r.silence(firstRack) }, 2*time.Second)
		r.pass(progress.Timeout + progress.Period)
		r.wantFirstRackReplaced()
	})
}

func TestLeaderYieldsToAnUnresponsiveBrokerIfNoOtherIsInSync(t *testing.T) {
	r := newRacked(t)
	r.run(script.Command{Name: "create", Input: "pair assign=11,12"})
	r.freeze(12)
	r.refuse([]int{11})
	r.disconnect(11)
	r.pass(progress.Period)
	r.wantLeader("pair", 12, 12)
	r.wantLeader("near", 15, 12, 15)
}

func TestControllerThatIsCutOffMovesNothing(t *testing.T) {
	for cut := 500 * time.Millisecond; cut < 6*time.Second; cut += 500 * time.Millisecond {
		t.Run("for "+cut.String(), func(t *testing.T) {
			r := newRacked(t)
			r.silence(allBrokers)
			r.pass(cut + 200*time.Millisecond)
			// The connections do not recover in the same instant.
			r.restore(allBrokers[4:])
			if cut > progress.Timeout {
				r.pass(700 * time.Millisecond)
			}
			r.restore(firstRack)
			r.pass(2 * interval)
			r.wantNothingMoved()
		})
	}
}

func TestProxyThatRestartsInFrontOfAllBrokersMovesNothing(t *testing.T) {
	r := newRacked(t)
	r.refuse(allBrokers)
	for _, id := range allBrokers {
		r.disconnect(id)
	}
	r.pass(time.Second)
	for _, id := range allBrokers {
		r.restore([]int{id})
		r.pass(200 * time.Millisecond)
	}
	r.pass(interval)
	r.wantNothingMoved()

	r.refuse(firstRack)
	for _, id := range firstRack {
		r.disconnect(id)
	}
	r.pass(tick)
	r.wantFirstRackReplaced()
}
