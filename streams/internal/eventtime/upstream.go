package eventtime

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"barnabas/client"
)

const (
	// checkInterval is the longest time between two steps of a check, and between two checks while results wait.
	checkInterval = 100 * time.Millisecond
	// urgentInterval is the time between two checks while a record waits for the next.
	urgentInterval = 10 * time.Millisecond
	// liveInterval is the time between two checks that only confirm that the input is live.
	liveInterval = time.Second
	// checkTimeout bounds one request of a check.
	checkTimeout = 10 * time.Second
	// waitLogInterval is how often a check that takes long names what it waits for.
	waitLogInterval = time.Minute
)

// checks tells a thread's tasks how far the writers of their repartition topics have come.
type checks struct {
	readers []*linkReader
	// lags has the offsets that upstream partitions lack, for all readers. The map is replaced, never changed.
	lags map[client.TopicPartition]int64
	// commitRequestedAt is when the writers that joins wait for were last told to commit.
	commitRequestedAt time.Time
}

// linkReader is the thread's tasks of one sub-topology, with the links into one of its levels.
type linkReader struct {
	links  []*Link
	tasks  []*Task
	inputs []*Input // of the tasks, that read the links

	// The following belong to the last check. cancel is nil once it has ended.
	started     time.Time
	checkStarts map[*Task]*checkStart
	lags        map[client.TopicPartition]int64
	cancel      func()
}

// checkReport is a checkResult with the ends that the links had after it. The result holds for the records from those
// ends on. ends is nil if the check is not done and its time has not advanced since the last report.
type checkReport struct {
	checkResult
	ends map[client.TopicPartition]int64
}

func (c *checks) stop() {
	for _, r := range c.readers {
		if r.cancel != nil {
			r.cancel()
		}
	}
	c.readers = nil
	c.lags = nil
}

// groupReaders cancels the running checks, and groups the thread's current tasks into one linkReader for each
// sub-topology and level.
func (t *Thread) groupReaders() {
	t.checks.stop()
	for sub := range t.config.Layout.Subtopologies {
		tasks := t.tasksOf(sub)
		if len(tasks) == 0 {
			continue
		}
		byLevel := map[int]*linkReader{}
		for _, l := range t.config.Layout.into(sub) {
			r := byLevel[l.ReaderLevel]
			if r == nil {
				r = &linkReader{tasks: tasks}
				byLevel[l.ReaderLevel] = r
				t.checks.readers = append(t.checks.readers, r)
			}
			r.links = append(r.links, l)
			r.inputs = append(r.inputs, inputsOf(l, tasks)...)
		}
		mayOutrunWriters := t.mayOutrunWriters(sub)
		for _, task := range tasks {
			task.SetMayOutrunWriters(mayOutrunWriters)
		}
	}
}

// Waiting returns the number of tasks whose records or results wait for a watermark, and the offsets that upstream
// partitions lack. The caller must not change the map. Waiting applies pending watermarks, so only the thread's
// goroutine may call it.
func (t *Thread) Waiting() (tasks int64, lags map[client.TopicPartition]int64) {
	for _, task := range t.tasks {
		if task.Awaits() && (task.Ahead() || task.blocked()) {
			tasks++
		}
	}
	return tasks, t.checks.lags
}

func (t *Thread) startChecks() {
	for _, r := range t.checks.readers {
		if due, needed := t.nextCheck(r); needed && !due.After(t.host.Now()) {
			t.startCheck(r)
		}
	}
}

// nextCheck returns when a reader's next check is due. None is needed while one runs, or if no task depends on the
// result. The pause is shortest while a record is blocked. It is longer while results, idle clocks or the end of a
// backlog wait for a check, and longest if a check only confirms that the input is still live.
func (t *Thread) nextCheck(r *linkReader) (due time.Time, needed bool) {
	if r.cancel != nil {
		return due, false
	}
	pause := liveInterval
	for _, task := range r.tasks {
		several := len(task.inputs) > 1
		switch {
		case !task.Awaits():
			continue
		case task.blocked():
			pause = urgentInterval
		case task.Ahead(), task.HasIdleClocks(), several && !task.liveness.live:
			pause = min(pause, t.checkPace())
		case !several:
			continue
		}
		needed = true
	}
	return r.started.Add(t.paced(pause)), needed
}

// checkPace is the time between two looks at the committed offsets, which change only with commits.
func (t *Thread) checkPace() time.Duration {
	return min(max(t.config.CommitInterval/2, urgentInterval), checkInterval)
}

func (t *Thread) startCheck(r *linkReader) {
	r.started = t.host.Now()
	r.checkStarts = map[*Task]*checkStart{}
	for _, task := range r.tasks {
		r.checkStarts[task] = task.newCheckStart(r.started)
	}
	run := checkRun{check: newCheck(t.config.Layout, r.links, t.config.EndOfInput), log: t.config.Log,
		delay: t.config.MaxTaskIdle, pace: t.paced(t.checkPace()), apply: func(found checkReport) { t.applyReport(r, found) }}
	for _, in := range r.inputs {
		run.read = append(run.read, in.partition())
	}
	r.cancel = t.host.Go(checkTimeout, run.run)
}

func (t *Thread) applyReport(r *linkReader, found checkReport) {
	for _, in := range r.inputs {
		switch end, listed := found.ends[in.partition()]; {
		case !listed:
		case found.done:
			in.upstream.complete(end, r.checkStarts[in.task])
		default:
			in.Advance(end, found.time)
		}
	}
	if found.done {
		r.cancel = nil
	}
	r.lags = found.lags
	t.checks.lags = map[client.TopicPartition]int64{}
	for _, r := range t.checks.readers {
		maps.Copy(t.checks.lags, r.lags)
	}
}

// checkRun is the job that takes the steps of a check.
type checkRun struct {
	*check
	// read has the partitions of the links that the thread reads.
	read []client.TopicPartition
	// delay precedes the first step, so that a record that reaches an upstream partition within max.task.idle.ms
	// counts as input that was there. pace is the time between the steps.
	delay, pace time.Duration
	log         Logger
	apply       func(checkReport) // in the thread
}

func (c checkRun) run(job Job) {
	logged := job.Now()
	failing := false
	reported := int64(-1)
	for pause := c.delay; job.Sleep(pause); pause = c.pace {
		found, err := c.nextReport(job, reported)
		if err != nil && !failing && !isCancelled(job) {
			c.log.Warn("results are held back because the progress of upstream tasks is unknown", "error", err)
		}
		failing = err != nil
		if failing {
			continue
		}
		job.Deliver(func() { c.apply(found) })
		if found.done {
			return
		}
		reported = max(reported, found.time)
		if job.Now().Sub(logged) >= waitLogInterval && len(found.lags) > 0 {
			logged = job.Now()
			p := slices.MaxFunc(slices.Collect(maps.Keys(found.lags)), func(a, b client.TopicPartition) int { return cmp.Compare(found.lags[a], found.lags[b]) })
			c.log.Info("results are held back until upstream tasks catch up", "partitions", len(found.lags), "furthest_behind", p.String(), "lag", found.lags[p])
		}
	}
}

func (c checkRun) nextReport(cluster Cluster, reported int64) (r checkReport, err error) {
	committed, err := cluster.CommittedOffsets()
	if err != nil {
		return r, err
	}
	r.checkResult, err = c.step(cluster, committed)
	if err != nil || (!r.done && r.time <= reported) {
		return r, err
	}
	// A task has written its records before it commits, so they are all before these ends.
	r.ends, err = listAll(cluster, client.LatestOffset, c.read)
	return r, err
}

// WritersToCommit returns the sub-topologies whose tasks should commit now. A check sees only committed progress, so
// the other inputs of a join would otherwise wait for up to commit.interval.ms for the writers of a link. It returns
// them at most once per checkInterval.
func (t *Thread) WritersToCommit() (subtopologies []int) {
	now := t.host.Now()
	if len(t.config.Layout.Links) == 0 || now.Sub(t.checks.commitRequestedAt) < t.paced(checkInterval) {
		return nil
	}
	t.checks.commitRequestedAt = now
	for _, l := range t.config.Layout.Links {
		if l.Joined {
			subtopologies = append(subtopologies, l.Writer)
		}
	}
	return subtopologies
}
