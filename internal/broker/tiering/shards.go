package tiering

import (
	"context"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// sweepDelay is how soon a record of a live partition is looked at. It can only have begun an
// upload that counts as abandoned a day later.
const sweepDelay = time.Hour

// shard is a partition of the metadata topic. Its fields are guarded by Service.mu.
type shard struct {
	number int32
	// users are the hosted replicas whose records it has.
	users map[*partition]bool
	// state and load are nil unless it is followed.
	state *task.Shard
	load  *job
	// sweeper and sweep are nil unless this broker sweeps for it.
	sweeper *task.Sweeper
	sweep   *job
}

func (sh *shard) name() string { return fmt.Sprintf("%s-%d", remotelog.MetadataTopic, sh.number) }

// replaceTopicLocked switches to another metadata topic, or to none.
func (s *Service) replaceTopicLocked(id kafka.UUID, partitions int) {
	if !s.topicID.IsZero() && s.image.Load().Configs.FirstTiered() != "" {
		s.recreated = true
		s.o.Log.Error("tiered storage: " + remotelog.MetadataTopic + " was deleted; the segments that it described can no longer be read")
	}
	s.grown = nil
	s.resetShardsLocked(id, partitions)
}

// resetShardsLocked assigns the hosted replicas to the partitions of the metadata topic anew.
func (s *Service) resetShardsLocked(id kafka.UUID, partitions int) {
	for _, sh := range s.shards {
		s.unfollowLocked(sh)
	}
	s.topicID = id
	s.catalogs.SetTopic(id, partitions)
	s.shards = make([]*shard, partitions)
	for i := range s.shards {
		s.shards[i] = &shard{number: int32(i), users: map[*partition]bool{}}
	}
	for _, p := range s.hosted {
		s.attachLocked(p)
	}
	for _, sh := range s.shards {
		s.reconcileLocked(sh)
	}
}

// reconcileLocked establishes invariant 4 for a shard, and starts or ends its sweeps.
func (s *Service) reconcileLocked(sh *shard) {
	img := s.image.Load()
	sweeps := sweeperOf(img, img.Topics.Partition(s.topicID, sh.number)) == s.o.Config.Node.ID
	if s.ctx.Err() != nil || (!sweeps && len(sh.users) == 0) {
		s.unfollowLocked(sh)
		return
	}
	if sh.state == nil {
		s.followLocked(sh)
	}
	if !sweeps {
		s.endSweepsLocked(sh)
	} else if sh.sweeper == nil {
		s.beginSweepsLocked(sh)
	}
}

func (s *Service) followLocked(sh *shard) {
	state := s.catalogs.Follow(sh.number, task.ShardOptions{
		AcceptedLoss: s.o.Config.Tiering.AcceptedLosses[sh.number], Recreated: s.recreated,
		Replayed: func(p kafka.TopicIDPartition) { s.replayed(sh, p) },
		Changed:  func() { s.shardChanged(sh) },
	})
	sh.state = state
	s.topic.Follow(sh.number, state)
	// The job only reports: why the partition does not load, or that it has lost records.
	sh.load = &job{pool: &s.loads, activity: "loading the metadata", subject: sh.name(), round: withoutDeadline(func(ctx context.Context) error {
		if state.Ready() {
			return state.Loss()
		}
		return s.topic.Sync(ctx, sh.number)
	})}
	s.jobs.wake(sh.load)
}

func (s *Service) unfollowLocked(sh *shard) {
	if sh.state == nil {
		return
	}
	s.endSweepsLocked(sh)
	s.jobs.remove(sh.load)
	s.topic.Unfollow(sh.number)
	s.catalogs.Unfollow(sh.number)
	sh.state = nil
	sh.load = nil
}

func (s *Service) beginSweepsLocked(sh *shard) {
	sweeper := s.worker.NewSweeper(sh.state, cluster{s: s})
	sh.sweeper = sweeper
	sh.sweep = &job{pool: &s.sweeps, activity: "a sweep", subject: sh.name(), round: func(ctx context.Context) (time.Time, error) {
		before, _ := sweeper.Status()
		again, err := sweeper.Sweep(ctx)
		after, _ := sweeper.Status()
		s.reportUnknown(before, after)
		return again, err
	}}
	s.jobs.wake(sh.sweep)
}

func (s *Service) endSweepsLocked(sh *shard) {
	if sh.sweeper == nil {
		return
	}
	s.jobs.remove(sh.sweep)
	_, counts := sh.sweeper.Status()
	s.ended.Add(counts)
	sh.sweeper = nil
	sh.sweep = nil
}

func (s *Service) wakeSweepsLocked() {
	for _, sh := range s.shards {
		s.jobs.wake(sh.sweep)
	}
}

// reportUnknown logs the topics that a sweep has newly found unknown.
func (s *Service) reportUnknown(before, after []kafka.TopicIDPartition) {
	for i, p := range after {
		sameTopic := func(other kafka.TopicIDPartition) bool { return other.ID == p.ID }
		if (i == 0 || !sameTopic(after[i-1])) && !slices.ContainsFunc(before, sameTopic) {
			s.o.Log.Warn("tiered storage: the store has segments of a topic that does not exist and whose deletion this broker has not seen; they are kept",
				"topic", p.Topic, "topic_id", p.ID.String(), "partition", p.Partition)
		}
	}
}

func (s *Service) replayed(sh *shard, id kafka.TopicIDPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.hosted[id]; p != nil {
		s.jobs.wake(p.jobs()...)
	}
	switch {
	case sh.sweep == nil:
	case cluster{s: s}.State(id) == task.Live:
		s.jobs.wakeWithin(sh.sweep, sweepDelay)
	default:
		s.jobs.wake(sh.sweep)
	}
}

func (s *Service) shardChanged(sh *shard) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sh.state == nil {
		return
	}
	s.jobs.hurry(sh.load)
	s.jobs.wake(sh.sweep)
	for p := range sh.users {
		s.jobs.wake(p.jobs()...)
	}
}
