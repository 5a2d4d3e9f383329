package quiesce

import (
	"fmt"
	"slices"
	"time"

	"barnabas/client"
)

const (
	// MinIdleTime is the shortest silence after which a cluster counts as idle.
	MinIdleTime = 3 * time.Second
	// maxAwaitedPause is the longest usual pause that is waited for. It includes a job that runs each minute. The
	// other clients are stopped during the wait, so a slower writer is left to the denial or to the user.
	maxAwaitedPause = 75 * time.Second
	// awaitedPauses is how many usual pauses a silence must last.
	awaitedPauses = 2
	// steadyPauses is how many short pauses in a row are steady writing, and no burst.
	steadyPauses = 8
	// resolution is the time within which writes count as one.
	resolution = time.Second
	// maxTimes is how many times are kept for each name.
	maxTimes = 20
)

// Activity has the times of the latest writes, in ascending order, for each of some names.
type Activity map[string][]time.Time

// Add records a write. Its time must not be before those that the name has.
func (a Activity) Add(name string, at time.Time) {
	times := a[name]
	if slices.Contains(times, at) {
		return
	}
	// Two times that are close to each other are kept, so that the newest one is exact and the others stay apart.
	if n := len(times); n >= 2 && at.Sub(times[n-2]) < resolution {
		times = times[:n-1]
	}
	times = append(times, at)
	a[name] = times[max(0, len(times)-maxTimes):]
}

// AddProducers records the last write of each recent producer, under a name for it and its topic. Repeated calls
// show the pauses of a slow producer that shares its topic with a busy one.
func (a Activity) AddProducers(producers []client.ProducerState, now time.Time) {
	latest := map[string]time.Time{}
	for _, p := range producers {
		name := fmt.Sprintf("producer %d in %s", p.ProducerID, p.Topic)
		if now.Sub(p.LastTimestamp) < historyLength && p.LastTimestamp.After(latest[name]) {
			latest[name] = p.LastTimestamp
		}
	}
	for name, at := range latest {
		if at.After(now) {
			at = now
		}
		if len(a[name]) == 0 || at.After(a.Last(name)) {
			a.Add(name, at)
		}
	}
}

// Last returns the time of the last write to a name that the Activity has.
func (a Activity) Last(name string) time.Time { return a[name][len(a[name])-1] }

// UsualPause returns the length that the pauses had, or exceeded, during half of the time between the first and
// the last write. It is zero after a single write. A plain median would be near zero for a producer that sends a
// burst every 15 seconds, and the maximum would take one outage of a busy producer for its habit. Gaps do not count.
func (a Activity) UsualPause(name string) time.Duration {
	times := a[name]
	var pauses []time.Duration
	for i := 1; i < len(times); i++ {
		pauses = append(pauses, times[i].Sub(times[i-1]))
	}
	pauses = withoutGaps(pauses)
	var total time.Duration
	for _, pause := range pauses {
		total += pause
	}
	slices.Sort(pauses)
	var longer time.Duration
	for _, pause := range slices.Backward(pauses) {
		longer += pause
		if 2*longer >= total {
			return pause
		}
	}
	return 0
}

// withoutGaps removes the gaps from some pauses, which begin with the oldest. A gap is over four times as long as
// each of the last steadyPauses, and no other pause is within a quarter of its length.
func withoutGaps(pauses []time.Duration) (kept []time.Duration) {
	if len(pauses) <= steadyPauses {
		return pauses
	}
	steady := slices.Max(pauses[len(pauses)-steadyPauses:])
	for i, pause := range pauses {
		isSimilar := func(other time.Duration) bool { return (other - pause).Abs() <= pause/4 }
		recurs := slices.ContainsFunc(pauses[:i], isSimilar) || slices.ContainsFunc(pauses[i+1:], isSimilar)
		if pause <= 4*steady || recurs {
			kept = append(kept, pause)
		}
	}
	return kept
}

// IdleTime returns how long a name must be without a write before its writers count as stopped.
func (a Activity) IdleTime(name string) time.Duration {
	pause := a.UsualPause(name)
	if pause > maxAwaitedPause {
		return MinIdleTime
	}
	return max(MinIdleTime, awaitedPauses*pause)
}

// Pausing returns the names whose silence is no sign yet that their writers have stopped, although it would be for
// a busy writer.
func (a Activity) Pausing(now time.Time) (names []string) {
	for name := range a {
		if idleTime := a.IdleTime(name); idleTime > MinIdleTime && now.Sub(a.Last(name)) < idleTime {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
