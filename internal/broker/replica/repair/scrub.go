package repair

import (
	"errors"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logmanager"
)

const (
	// scrubDelay keeps the first pass out of the first moments of a start.
	scrubDelay = 15 * time.Second
	// A pass checks scrubBurst logs as fast as their bytes allow, and then scrubLogsPerSecond.
	// That bounds the cost of many small logs, which the byte rate does not.
	scrubBurst         = 1000
	scrubLogsPerSecond = 10
	// urgentFactor multiplies the byte rate for repairs, and for checks that a read has asked for.
	urgentFactor = 8
)

// errStopping ends a check or a repair when the broker stops.
var errStopping = errors.New("the broker is stopping")

// Scrub checks the logs of a directory again and again, from when recovered is closed until the
// broker stops or the directory fails.
func (s *Service) Scrub(d *logmanager.Dir, recovered <-chan struct{}) {
	interval := s.opts.Config().Logs.ScrubInterval
	select {
	case <-recovered:
	case <-s.opts.Stop:
		return
	}
	for wait := min(scrubDelay, interval); s.clock.Sleep(wait, nil) && d.Online(); {
		begun := s.clock.Now()
		if s.scrubPass(d) {
			s.queue.passes.Add(1)
		}
		wait = max(interval-s.clock.Now().Sub(begun), min(interval, time.Second))
	}
}

// scrubPass checks each log of the directory once. It starts at a random one, so that a broker
// that is restarted more often than a pass takes still reaches all.
func (s *Service) scrubPass(d *logmanager.Dir) (complete bool) {
	all := d.List()
	var checker commitlog.Checker
	pace := s.newPacer(1)
	first := int(s.opts.Random(int64(len(all))))
	for n := range all {
		if s.stopping() || (n >= scrubBurst && n%scrubLogsPerSecond == 0 && !s.clock.Sleep(time.Second, nil)) {
			return false
		}
		replica, ok := all[(first+n)%len(all)].(Replica)
		if !ok {
			continue
		}
		log, _ := replica.Log()
		if log == nil {
			continue
		}
		if err := s.scrubLog(replica, log, &checker, pace); err != nil {
			s.checkFailed(replica.Partition(), log, err)
		}
	}
	return true
}

// scrubLog checks one log. It rewrites the small files itself and leaves the rest to Run.
func (s *Service) scrubLog(replica Replica, log *commitlog.Log, checker *commitlog.Checker, pace func(int) error) error {
	p := replica.Partition()
	var topicID, epochs bool
	var snapshots []kafka.Offset
	var err error
	replica.Locked(log, func() {
		topicID, err = log.RepairPartitionMetadata(p.ID().ID)
		if err == nil {
			epochs, err = log.RepairEpochFile()
		}
		snapshots = log.SnapshotOffsets()
	})
	if err != nil {
		return err
	}
	if topicID {
		s.Repaired(p.ID(), KindPartitionMetadata, "file", "partition.metadata", "source", "the metadata log")
	}
	if epochs {
		s.Repaired(p.ID(), KindLeaderEpochs, "file", "leader-epoch-checkpoint", "source", "memory")
	}
	found, err := checker.Check(log, s.checkOptions(p, pace))
	if err != nil {
		return err
	}
	if found.BadEpochs || len(found.Indexes) > 0 {
		kept := found // &found would allocate for a healthy log too
		s.queue.request(p, func(w *work) { w.found = &kept })
	}
	if len(found.Gaps) > 0 {
		s.queue.request(p, func(w *work) { w.gaps = found.Gaps })
	}
	for _, o := range snapshots {
		if damaged, err := log.Snapshot().SnapshotDamaged(o); err != nil {
			return err
		} else if damaged {
			s.queue.request(p, func(w *work) { w.snapshots = true })
		}
	}
	return nil
}

func (s *Service) checkOptions(p Partition, pace func(int) error) commitlog.CheckOptions {
	return commitlog.CheckOptions{
		Pace:    pace,
		Damaged: func() { s.queue.request(p, func(*work) {}) },
		MaxEpoch: func() kafka.LeaderEpoch {
			if !s.opts.Registered() {
				return kafka.NoLeaderEpoch // the metadata may be older than the log
			}
			return p.Role().LeaderEpoch
		},
	}
}

// checkFailed logs the error of a check unless the log has changed or gone meanwhile.
func (s *Service) checkFailed(p Partition, log *commitlog.Log, err error) {
	if r := p.Role(); !r.Online || r.Log != log || s.stopping() || errors.Is(err, commitlog.ErrStale) {
		return
	}
	s.opts.Log.Warn("cannot check a log for damage", "partition", p.ID().TopicPartition().String(), "error", err)
}

// newPacer returns a function that holds one goroutine's reads to a multiple of
// barnabas.scrub.bytes.per.second.
func (s *Service) newPacer(factor float64) func(bytes int) error {
	const shortestSleep = 20 * time.Millisecond
	rate := factor * float64(s.opts.Config().Logs.ScrubBytesPerSecond)
	var paid time.Time
	return func(bytes int) error {
		now := s.clock.Now()
		if paid.Before(now) {
			paid = now
		}
		wait := paid.Sub(now)
		if s.stopping() || (wait >= shortestSleep && !s.clock.Sleep(wait, nil)) {
			return errStopping
		}
		paid = paid.Add(time.Duration(float64(bytes) / rate * float64(time.Second)))
		s.queue.bytes.Add(int64(bytes))
		return nil
	}
}
