package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/clientkit/balance"
)

// checkCutOffBrokers finds live brokers that reach the controllers, but not the other brokers.
//
// The ISRs only give suspects: a broker that has just restarted is out of them too, and a leader whose
// followers have restarted is alone in its own. Such replicas advance, so a suspect is reported only
// after its replication has stood still for Options.Observe.
func (e *exam) checkCutOffBrokers(ctx context.Context) {
	if e.leaderless {
		return // without a controller no replica can return to an ISR
	}
	suspects := e.cutOffSuspects(e.state)
	if len(suspects) == 0 {
		return
	}
	first := replicationSample{state: e.state, ends: e.readLogEnds(ctx, e.state, suspects)}
	start := time.Now()
	for len(suspects) > 0 {
		if !retry.Sleep(ctx, min(e.Observe, time.Second)) {
			return
		}
		// The leaders are read after the offsets, so that a new leader's appends do not count as fetches.
		last := replicationSample{ends: e.readLogEnds(ctx, e.state, suspects)}
		var err error
		last.state, err = e.readPartitionsAgain(ctx)
		if err != nil {
			e.skipped("whether a broker is cut off from the others", err)
			return
		}
		remaining := e.cutOffSuspects(last.state)
		suspects = slices.DeleteFunc(suspects, func(id int32) bool {
			return !slices.Contains(remaining, id) || !e.replicationOf(id, first, last).seemsCutOff()
		})
		if time.Since(start) >= e.Observe {
			for _, id := range suspects {
				e.reportCutOff(id, e.replicationOf(id, first, last))
			}
			return
		}
	}
}

func (e *exam) readPartitionsAgain(ctx context.Context) (*balance.State, error) {
	if e.knowsMoves {
		return balance.ReadStateWithReassignments(ctx, e.bootstrap, nil)
	}
	return balance.ReadState(ctx, e.bootstrap, nil)
}

// replicationSample is the partitions and the log ends of their replicas at about one moment.
type replicationSample struct {
	state *balance.State
	ends  map[replicaID]int64
}

// replication is what has happened between one broker and the others from one sample to another.
type replication struct {
	// As a follower:
	fetches   bool     // one of its replicas has advanced
	droppedIn []string // the partitions in which it is out of the ISR and stands still

	// As a leader:
	leads     int            // how many partitions with followers it leads
	serves    bool           // one of its followers has advanced
	dropped   map[int32]bool // the followers that it has dropped and that stand still
	stalledIn []string       // the partitions in which a follower stands still, out of the ISR or behind
}

// seemsCutOff reports whether nobody fetches from the broker, and either it fetches from nobody or it
// has dropped several followers. The latter also finds a broker that only incoming connections miss.
func (r replication) seemsCutOff() bool {
	return !r.serves && (r.cannotFetch() || len(r.dropped) > 1)
}

func (r replication) cannotFetch() bool { return !r.fetches && len(r.droppedIn) > 0 }

// replicationOf compares two samples for a broker. A replica whose log end is unknown is no evidence.
func (e *exam) replicationOf(id int32, first, last replicationSample) replication {
	r := replication{dropped: map[int32]bool{}}
	for i := range last.state.Partitions {
		p := &last.state.Partitions[i]
		followers := e.expectedFollowers(last.state, p)
		switch {
		case slices.Contains(followers, id):
			r.addFollowed(p, followerProgress(p, id, first, last), id)
		case p.Leader == id && len(followers) > 0:
			r.addLed(p, followers, first, last)
		}
	}
	return r
}

func (r *replication) addFollowed(p *balance.Partition, own progress, id int32) {
	switch {
	case own == advanced:
		r.fetches = true
	case own.standsStill() && !slices.Contains(p.ISR, id):
		r.droppedIn = append(r.droppedIn, fmt.Sprintf("%s (its leader, broker %d, has dropped it)", p.TopicPartition, p.Leader))
	}
}

func (r *replication) addLed(p *balance.Partition, followers []int32, first, last replicationSample) {
	r.leads++
	stalled := false
	for _, id := range followers {
		switch follower := followerProgress(p, id, first, last); {
		case follower == advanced:
			r.serves = true
		case follower.standsStill() && !slices.Contains(p.ISR, id):
			r.dropped[id] = true
			stalled = true
		case follower == stillBehind:
			stalled = true
		}
	}
	if stalled {
		r.stalledIn = append(r.stalledIn, fmt.Sprintf("%s (it leads; in sync: %v)", p.TopicPartition, p.ISR))
	}
}

// progress is what a follower's log end has done between two samples.
type progress int

const (
	unmeasured  progress = iota
	advanced             // or was truncated, which also takes a response of the leader
	still                // it may have had nothing to fetch
	stillBehind          // the leader had more records already in the first sample
)

func (p progress) standsStill() bool { return p == still || p == stillBehind }

// followerProgress compares a follower of p, which is a partition of the last sample.
func followerProgress(p *balance.Partition, id int32, first, last replicationSample) progress {
	earlier := first.state.Partition(p.TopicPartition)
	before, knownBefore := first.ends[replicaID{partition: p.TopicPartition, broker: id}]
	after, knownAfter := last.ends[replicaID{partition: p.TopicPartition, broker: id}]
	switch {
	case earlier == nil || !knownBefore || !knownAfter:
		return unmeasured
	case before != after && earlier.Leader != p.Leader:
		return unmeasured // it may have appended as the leader, or fetched from another one
	case before != after:
		return advanced
	case before < first.ends[replicaID{partition: p.TopicPartition, broker: p.Leader}]:
		return stillBehind
	}
	return still
}

// reportCutOff adds the finding. It is critical only if a partition that the broker leads is seen to suffer.
func (e *exam) reportCutOff(id int32, r replication) {
	e.cutOff = append(e.cutOff, id)
	problem := fmt.Sprintf("Broker %d runs, but may be cut off from the other brokers.", id)
	if r.cannotFetch() {
		problem += fmt.Sprintf(" It has copied nothing in %s, and other leaders have dropped it from ISRs: %d.", e.Observe, len(r.droppedIn))
	}
	severity := Warning
	switch {
	case len(r.stalledIn) > 0:
		severity = Critical
		problem += fmt.Sprintf(" Partitions that it leads and whose followers have got nothing from it in %s, so that writes with acks=all fail or have no second copy: %d.", e.Observe, len(r.stalledIn))
	case r.leads > 0:
		problem += fmt.Sprintf(" Partitions that it still leads, where writes with acks=all would stall: %d.", r.leads)
	}
	action := fmt.Sprintf("Check the network between broker %d and the other brokers on the inter-broker listener, in both directions: routes, firewalls, DNS and certificates. "+
		"If that works, the brokers' logs name the error; a replication throttle or a replica that cannot be continued looks the same.", id)
	if r.leads > 0 {
		action += fmt.Sprintf(" Restoring the connection frees its partitions without a loss. Otherwise stop broker %d: a follower that is in sync or eligible takes over, "+
			"and records that only broker %[1]d has, which were written with acks=1, are lost. "+
			"A partition without such a follower has no leader until the broker returns or you run an unclean election, which can also lose records written with acks=all.", id)
	}
	e.addAbout(ofBroker(id), severity, problem, action+" See barnabas manual operate/doctor#a-broker-that-is-cut-off.", slices.Concat(r.stalledIn, r.droppedIn)...)
}
