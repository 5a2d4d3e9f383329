package eventtime

import (
	"slices"
	"time"

	"barnabas/client"
)

// idleListingInterval is the least time between two listings for idle tasks.
const idleListingInterval = 100 * time.Millisecond

// idleListing finds the time until which the tasks with idle clocks are known to have had no input.
//
// The consumer's lag cannot show that. It is as old as the last fetch response, and stays 0 while a broker is
// unreachable. Idle clocks that relied on it would close windows during an outage, and the records that arrive
// afterwards would be late. So the thread lists the ends of the inputs. A task that has fetched up to those ends has
// all that was written before the listing began.
//
// The ends are the high watermarks, because records that wait behind an open transaction are input too.
type idleListing struct {
	running bool // whether a listing is in progress
	// started and ends belong to the last listing that is done. ends lacks the partitions that could not be listed.
	started time.Time
	ends    map[client.TopicPartition]int64
}

// updateIdleListing sets knownUntil in each drained task that has fetched up to the last listed ends, and starts the
// next listing if it is due.
func (t *Thread) updateIdleListing() {
	l := &t.idleListing
	var idle []*Task
	for _, task := range t.tasks {
		if !task.HasIdleClocks() || !task.Drained() {
			continue
		}
		if !slices.ContainsFunc(task.inputs, l.lacksRecords) {
			task.idle.knownUntil = l.started
		}
		idle = append(idle, task)
	}
	if len(idle) > 0 && !l.running && t.host.Now().Sub(l.started) >= t.paced(idleListingInterval) {
		t.startIdleListing(idle)
	}
}

func (l *idleListing) lacksRecords(in *Input) bool {
	end, listed := l.ends[in.partition()]
	return !listed || in.fetched < end
}

func (t *Thread) startIdleListing(tasks []*Task) {
	var partitions []client.TopicPartition
	for _, task := range tasks {
		for _, in := range task.inputs {
			partitions = append(partitions, in.partition())
		}
	}
	started := t.host.Now()
	t.idleListing.running = true
	t.host.Go(listTimeout, func(job Job) {
		ends, err := job.ListOffsets(client.LatestOffset, partitions)
		job.Deliver(func() {
			t.idleListing = idleListing{started: started, ends: ends}
			for _, task := range tasks {
				t.noteOutage(task, err)
			}
		})
	})
}

// noteOutage makes the idle time of a task start again when an input that was unreachable is back.
// Its producers may have been cut off too, and need time to deliver what they have buffered.
func (t *Thread) noteOutage(task *Task, cause error) {
	unreachable := slices.ContainsFunc(task.inputs, func(in *Input) bool {
		_, listed := t.idleListing.ends[in.partition()]
		return !listed
	})
	switch {
	case unreachable && !task.idle.unreachable:
		t.config.Log.Warn("idle windows stay open because the end of an input is unknown", "task", task.name(), "error", cause)
	case !unreachable && task.idle.unreachable:
		task.ResetIdle(t.host.Now())
	}
	task.idle.unreachable = unreachable
}
