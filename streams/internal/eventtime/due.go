package eventtime

import "slices"

// maxDueTimes bounds the times that a task keeps. Beyond it, neighbouring intervals are merged.
const maxDueTimes = 1 << 15

// dueTimes has the times past the watermark at which live input would have called stream-time punctuators: the least
// timestamp of each interval that has a record.
//
// Suppose that a task processes an hour of backlog while its watermark stands still, and has a punctuator for each
// minute. If the limit then jumped by the hour, the punctuator would be called once, where live input gives 60 calls.
// So the task notes these times, and a release stops at each.
type dueTimes struct {
	times []int64 // ascending
	// interval divides the intervals of all punctuators. It is 0 if there are none.
	interval int64
	// merged is how often the intervals were merged in pairs since times was last empty.
	merged uint
}

// addInterval makes interval the greatest common divisor of itself and a new punctuator's interval.
func (d *dueTimes) addInterval(intervalMs int64) {
	for intervalMs != 0 {
		rest := d.interval % intervalMs
		d.interval = intervalMs
		intervalMs = rest
	}
}

func (d *dueTimes) intervalOf(timeMs int64) int64 { return (timeMs / d.interval) >> d.merged }

// note adds the timestamp of a record.
func (d *dueTimes) note(timeMs int64) {
	if d.interval == 0 {
		return
	}
	interval := d.intervalOf(timeMs)
	i, found := slices.BinarySearch(d.times, timeMs)
	switch {
	case found, i > 0 && d.intervalOf(d.times[i-1]) == interval:
	case i < len(d.times) && d.intervalOf(d.times[i]) == interval:
		d.times[i] = timeMs
	default:
		d.times = slices.Insert(d.times, i, timeMs)
	}
	for len(d.times) > maxDueTimes {
		d.merged++
		d.times = slices.CompactFunc(d.times, func(a, b int64) bool { return d.intervalOf(a) == d.intervalOf(b) })
	}
}

// dropThrough forgets the times up to one that the watermark has reached.
func (d *dueTimes) dropThrough(timeMs int64) {
	for len(d.times) > 0 && d.times[0] <= timeMs {
		d.times = d.times[1:]
	}
	if len(d.times) == 0 {
		d.times = nil
		d.merged = 0
	}
}

// spreadOver adds up to n times at even distances in (from, to]. A task commits only the number of its due times and
// the first of them, so after a restart it estimates the others.
func (d *dueTimes) spreadOver(from, to, n int64) {
	if from >= to {
		return
	}
	from = max(from, 0)
	n = min(n, maxDueTimes, to-from)
	for left := n - 1; left >= 0; left-- {
		d.times = append(d.times, to-(to-from)/n*left)
	}
}
