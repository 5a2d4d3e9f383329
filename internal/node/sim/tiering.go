package sim

import (
	"context"
	"errors"
	"time"

	"barnabas/internal/broker/replica"
	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/reader"
)

// keepReplaced shortens remotelog.Policy.KeepReplaced to the scale of a run.
const keepReplaced = 200 * time.Millisecond

// quietPeriod shortens task.Options.QuietPeriod likewise. It outlasts several freezes of an uploader.
const quietPeriod = 12 * time.Second

// tiering stands in for tiering.Service. It runs the real rounds as coroutines, and wakes them on
// the same occasions.
type tiering struct {
	p        *process
	catalogs task.Catalogs
	topic    remoteTopic
	worker   *task.Worker
	reader   *reader.Reader
	progress *job
	hosted   []*hostedJobs // by partition; nil if the broker has no replica
}

type hostedJobs struct{ copy, expire, verify *job }

func newTiering(p *process) *tiering {
	w := p.w
	t := &tiering{p: p, topic: remoteTopic{p: p}, hosted: make([]*hostedJobs, w.Partitions)}
	t.catalogs.SetTopic(kafka.UUID{0: 2}, metadataPartitions)
	for number := range int32(metadataPartitions) {
		t.topic.shards[number] = t.catalogs.Follow(number, task.ShardOptions{
			Replayed: func(id kafka.TopicIDPartition) { t.hosted[id.Partition].wake() },
			Changed:  t.wakeAll,
		})
	}
	t.topic.fetchSoon()
	t.worker = task.New(task.Options{
		Broker: p.id, ClusterID: clusterID, Catalogs: &t.catalogs, Topic: &t.topic, Bucket: w.remote.bucket,
		Now: w.now, Random: w.entropy, Lifetime: context.Background(), CheckInterval: 2 * time.Second,
		QuietPeriod: quietPeriod,
		Appended:    func() { t.progress.wakeIn(2 * time.Second) },
	})
	t.progress = &job{p: p, name: "progress", round: func(ctx context.Context) (time.Time, error) {
		return time.Time{}, t.worker.RecordProgress(ctx)
	}}
	t.reader = reader.New(reader.Options{
		Catalog: &t.catalogs, Bucket: w.remote.bucket, Log: p.log, Clock: p, Go: p.spawn,
		Limits: reader.Limits{Threads: 2, MaxPending: 4, IndexBytes: 1 << 20},
	})
	return t
}

func (t *tiering) remote() *replica.Remote {
	return &replica.Remote{Catalog: &t.catalogs, Checkpoints: t, Observer: t, Reads: t.reader}
}

func (t *tiering) wakeAll() {
	for _, jobs := range t.hosted {
		jobs.wake()
	}
}

func (h *hostedJobs) wake() {
	if h != nil {
		h.copy.wake()
		h.verify.wake()
		h.expire.wake()
	}
}

// Hosted implements remotelog.Observer.
func (t *tiering) Hosted(id kafka.TopicIDPartition, r remotelog.Replica) {
	rounds := t.worker.Host(id, shortKeepReplica{Replica: r})
	if t.hosted[id.Partition] == nil {
		name := id.TopicPartition().String()
		t.hosted[id.Partition] = &hostedJobs{
			copy:   &job{p: t.p, name: "copy of " + name, round: rounds.Copy},
			expire: &job{p: t.p, name: "expiry of " + name, round: rounds.Expire},
			verify: &job{p: t.p, name: "check of " + name, round: rounds.Verify},
		}
	}
	t.hosted[id.Partition].wake()
}

// Changed implements remotelog.Observer.
func (t *tiering) Changed(id kafka.TopicIDPartition) {
	if jobs := t.hosted[id.Partition]; jobs != nil {
		jobs.copy.wake()
		jobs.expire.wake()
	}
}

// Left implements remotelog.Observer.
func (t *tiering) Left(id kafka.TopicIDPartition) {
	if jobs := t.hosted[id.Partition]; jobs != nil {
		t.hosted[id.Partition] = nil
		t.worker.Leave(id)
		jobs.copy.remove()
		jobs.expire.remove()
		jobs.verify.remove()
	}
}

// publish takes a delta before the replicas do.
func (t *tiering) publish(d *image.Delta) {
	for i := range d.Topics {
		for change := range d.Topics[i].Partitions() {
			switch jobs := t.hosted[change.Number]; {
			case jobs == nil || change.Old == nil:
			case change.New == nil || change.New.LeaderEpoch != change.Old.LeaderEpoch:
				jobs.copy.interrupt()
				jobs.expire.interrupt()
			default:
				jobs.expire.wake()
			}
		}
	}
}

// After implements remotelog.Checkpoints.
func (t *tiering) After(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset, done func(remotelog.Checkpoint, error)) {
	t.p.spawn(func() {
		s, err := t.worker.Holding(id, epoch, offset)
		if err != nil {
			done(remotelog.Checkpoint{}, err)
			return
		}
		t.p.w.counts["checkpoint for a follower"]++
		done(t.worker.Checkpoint(context.Background(), s))
	})
}

// Newest implements remotelog.Checkpoints.
func (t *tiering) Newest(id kafka.TopicIDPartition, done func(remotelog.Checkpoint, kafka.Offset, error)) {
	t.p.spawn(func() { done(t.newest(id)) })
}

func (t *tiering) newest(id kafka.TopicIDPartition) (c remotelog.Checkpoint, logStart kafka.Offset, err error) {
	s, err := t.worker.Newest(context.Background(), id)
	if err == nil {
		c, err = t.worker.Checkpoint(context.Background(), s)
	}
	if err != nil {
		return c, kafka.NoOffset, err
	}
	t.p.w.counts["checkpoint for an empty leader"]++
	logStart, err = t.worker.LogStart(id, c)
	return c, logStart, err
}

// shortKeepReplica wraps a replica so that its policy keeps replaced segments only for keepReplaced.
type shortKeepReplica struct{ remotelog.Replica }

func (r shortKeepReplica) View() (remotelog.View, error) {
	v, err := r.Replica.View()
	v.Policy.KeepReplaced = keepReplaced
	return v, err
}

// job repeats a round of task.Worker when it is woken, when its deadline has come, and after an error.
type job struct {
	p     *process
	name  string
	round func(context.Context) (time.Time, error)

	cancel         context.CancelFunc // nil unless a round runs
	woken, removed bool
	timer          alarm
}

// retryPause is how long a job waits after an error.
const retryPause = 200 * time.Millisecond

func (j *job) wakeIn(d time.Duration) { j.timer.set(j.p, d, j.wake) }

func (j *job) wake() {
	j.woken = true
	if j.cancel != nil || j.removed {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	j.cancel = cancel
	j.p.spawn(func() {
		defer cancel()
		j.run(ctx)
	})
}

func (j *job) run(ctx context.Context) {
	j.woken = false
	again, err := j.round(ctx)
	j.cancel = nil
	if err != nil {
		j.p.w.tracef("node %d %s: %v", j.p.id, j.name, err)
	}
	switch {
	case err != nil && ctx.Err() == nil && !errors.Is(err, remotelog.ErrNotReady):
		j.wakeIn(retryPause)
	case j.woken || ctx.Err() != nil:
		j.wake()
	case !again.IsZero():
		j.wakeIn(again.Sub(j.p.Now()))
	}
}

func (j *job) interrupt() {
	if j.cancel != nil {
		j.cancel()
	}
}

func (j *job) remove() {
	j.removed = true
	j.interrupt()
}
