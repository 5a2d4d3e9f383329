package repair

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logmanager"
	"barnabas/internal/storage/scrub"
)

const (
	firstRepairBackoff = 100 * time.Millisecond
	maxRepairBackoff   = 30 * time.Second
	// alertAfter is how long a repair may fail before that is logged. Right after a handover
	// the other replicas often cannot serve the range yet.
	alertAfter = 5 * time.Second
	// handoverWait is how long a leader waits for its successor before it repairs as the leader.
	handoverWait = 10 * time.Second
	// checkPause, times the duration of a job that has ended, is the pause before the next one
	// for the same log. It bounds the cost of reads that keep asking for checks.
	checkPause    = 20
	maxCheckPause = time.Minute
	// maxChecks bounds the checks of the whole log in one attempt.
	maxChecks = 6
)

var (
	// errRepairWaits asks for another attempt soon, without a backoff.
	errRepairWaits = errors.New("the repair waits")
	errLogBusy     = errors.New("the log is being compacted")
	// errGapsOpen asks for another attempt after a backoff. No damage is known, so it is not logged.
	errGapsOpen = errors.New("a replica could not be asked about a gap")
)

// repair is one attempt of a job on one open log.
type repair struct {
	*job
	service *Service
	replica Replica
	dir     *logmanager.Dir
	log     *commitlog.Log
	checker commitlog.Checker
	pace    func(int) error
}

func (s *Service) newRepair(j *job, role Role) *repair {
	return &repair{job: j, service: s, replica: role.Replica, dir: role.Dir, log: role.Log, pace: s.newPacer(urgentFactor)}
}

// runRepair makes one attempt and schedules the next.
func (s *Service) runRepair(j *job) {
	begun := s.clock.Now()
	role := j.p.Role()
	r := s.newRepair(j, role)
	var err error
	switch {
	case role.Opening:
		err = errRepairWaits
	case role.Online:
		err = r.attempt()
	default:
		r.setDamage(nil)
	}
	now := s.clock.Now()
	switch {
	case err == nil:
		j.work = work{}
		j.backoff = retry.Backoff{}
		j.due = now.Add(min(max(firstRepairBackoff, checkPause*now.Sub(begun)), maxCheckPause))
		return
	case errors.Is(err, errRepairWaits):
		j.due = now.Add(firstRepairBackoff / 4)
	default:
		j.due = now.Add(j.backoff.Next(firstRepairBackoff, maxRepairBackoff))
		r.failed(err)
	}
	s.queue.request(j.p, func(*work) {})
}

// failed takes the directory offline for an error of the disk, and otherwise alerts once.
func (r *repair) failed(err error) {
	tp := r.p.ID().TopicPartition()
	if log, _ := r.replica.Log(); log != r.log || r.service.stopping() || errors.Is(err, commitlog.ErrStale) || errors.Is(err, errGapsOpen) {
		return
	}
	if (commitlog.IsDiskError(err) && !vfs.IsFull(err)) || !logmanager.Usable(r.replica, r.log) {
		r.dir.Fail("repair", tp, err)
		return
	}
	if r.alerted || (!errors.Is(err, errNoOtherReplica) && r.backoff.Last() < alertAfter) {
		return
	}
	r.alerted = true
	r.service.opts.Log.Error("cannot repair a damaged log; it is left as it is, and the repair is retried", "partition", tp.String(), "error", err)
}

func (r *repair) attempt() error {
	if err := r.replaceRemoved(); err != nil {
		return err
	}
	if err := r.checkSuspects(); err != nil {
		return err
	}
	r.checkGaps()
	for checks := 0; ; checks++ {
		if err := r.repairBatches(); err != nil {
			return err
		}
		if !r.work.whole {
			break
		}
		if checks == maxChecks {
			return errors.New("each check after a repair finds damage again")
		}
		o := r.service.checkOptions(r.p, r.pace)
		o.TrustEpochs = r.trustEpochs
		found, err := r.checker.Check(r.log, o)
		if err != nil {
			return fmt.Errorf("check: %w", readError(err))
		}
		r.work.whole = false
		r.work.found = &found
		if r.trustEpochs {
			if err := r.rebuildEpochs(); err != nil {
				return err
			}
		}
	}
	if err := r.rebuildEpochs(); err != nil {
		return err
	}
	if err := r.rebuildIndexes(); err != nil {
		return err
	}
	switch err := r.rebuildSnapshots(); {
	case err != nil:
		return err
	case r.work.whole:
		return errRepairWaits
	case len(r.work.gaps) > 0 && r.backoff.Last() < maxRepairBackoff: // after that, the next pass asks again
		return errGapsOpen
	}
	return nil
}

// checkGaps marks the gaps between segments for which another replica has every record. It keeps
// those about which a replica could not be asked.
func (r *repair) checkGaps() {
	if len(r.work.gaps) == 0 {
		return
	}
	peers := r.service.peersOf(r.p, r.pace)
	defer peers.close()
	r.work.gaps = slices.DeleteFunc(r.work.gaps, func(gap scrub.Damage) (settled bool) {
		snap := r.log.Snapshot()
		if !scrub.NeedsSource(snap, &gap) || r.wasCompacted(gap.FirstLost) {
			return true
		}
		settled = true
		for _, peer := range peers {
			c, err := scrub.TryCopy(snap, &gap, peer)
			if err == nil && c.Gapless {
				snap.MarkMissing(gap)
				return true
			}
			settled = settled && err == nil
		}
		return settled
	})
}

// readError hides that an error is the disk's. A check that cannot read does not take the
// directory offline.
func readError(err error) error {
	if commitlog.IsDiskError(err) {
		return errors.New(err.Error())
	}
	return err
}

// checkSuspects checks the segments that reads have complained of, and those that the disk could
// not read last time.
func (r *repair) checkSuspects() error {
	for _, d := range r.log.Snapshot().Damage() {
		if d.Unreadable {
			r.work.suspect(d.Segment)
		}
	}
	for len(r.work.near) > 0 && !r.work.whole {
		found, err := r.checker.CheckAt(r.log, r.work.near[0], r.service.checkOptions(r.p, r.pace))
		if err != nil {
			return fmt.Errorf("check: %w", readError(err))
		}
		r.work.near = r.work.near[1:]
		if found.BadEpochs {
			r.work.whole = true
		} else if len(found.Indexes) > 0 && r.work.found == nil {
			r.work.found = &found
		}
	}
	return nil
}

// setDamage keeps the gauge and the log in step with the marks.
func (r *repair) setDamage(damage []scrub.Damage) {
	r.service.queue.noteDamage(r.p, damage)
	switch was := !r.damagedSince.IsZero(); {
	case len(damage) > 0 && !was:
		r.damagedSince = r.service.clock.Now()
		d := &damage[0]
		r.service.opts.Log.Error("found damaged records; they are not served until they are repaired", "partition", r.p.ID().TopicPartition().String(),
			"dir", r.dir.Path(), "segment", d.Segment, "position", d.From, "first_offset", d.FirstLost, "last_offset", d.LastLost,
			"reason", d.Reason, "ranges", len(damage))
	case len(damage) == 0 && was:
		r.endHandover()
		r.damagedSince = time.Time{}
		r.alerted = false
		r.handedOver = false
		r.triedHistory = false
		r.service.opts.Cleaners.Forget(r.replica) // it may have been marked uncleanable
	}
}

// repairBatches repairs all marked damage, segment by segment.
func (r *repair) repairBatches() error {
	damage := r.log.Snapshot().Damage()
	if (r.trustEpochs && onlyEpochs(damage)) || (r.work.whole && len(damage) == 0) {
		return nil // the check that follows decides
	}
	r.setDamage(damage)
	if len(damage) == 0 {
		return nil
	}
	if !r.service.opts.Registered() || r.handOver() {
		return errRepairWaits
	}
	peers := r.service.peersOf(r.p, r.pace)
	defer peers.close()
	for _, peer := range peers {
		peer.settled = r.hasWaited()
	}
	if err := r.dismissGaps(peers); err != nil {
		return err
	}
	damage = r.log.Snapshot().Damage()
	if len(damage) == 0 {
		r.setDamage(nil)
		return nil
	}
	// Without another replica, only the neighboring batches can say whether the history is wrong.
	if len(peers) == 0 && onlyEpochs(damage) && !r.triedHistory {
		r.triedHistory = true
		r.trustEpochs = true
		r.work.whole = true
		return nil
	}
	var failed error
	for len(damage) > 0 {
		n := 1
		for n < len(damage) && damage[n].Segment == damage[0].Segment {
			n++
		}
		// A segment that was replaced together with an earlier one has no marks any more.
		if slices.Contains(r.log.Snapshot().Damage(), damage[0]) {
			if err := r.repairSegment(damage[:n], peers); commitlog.IsDiskError(err) || failed == nil {
				failed = err
			}
		}
		damage = damage[n:]
	}
	if failed == nil && !r.work.whole {
		r.setDamage(r.log.Snapshot().Damage())
	}
	return failed
}

func onlyEpochs(damage []scrub.Damage) bool {
	return !slices.ContainsFunc(damage, func(d scrub.Damage) bool { return !d.EpochOnly })
}

// handOver moves the leadership to another in-sync replica, and reports whether that is still
// under way. It does so once for a finding, so that replicas with the same damage do not pass
// the leadership around for ever.
func (r *repair) handOver() (waiting bool) {
	s := r.service
	p := r.p
	now := s.clock.Now()
	can := !r.handedOver && p.CanHandOver()
	if can && r.handoverEnd.IsZero() {
		r.handoverEnd = now.Add(handoverWait)
		s.opts.Log.Info("handing over the leadership of a damaged replica", "partition", p.ID().TopicPartition().String())
	}
	if !can || now.After(r.handoverEnd) {
		r.endHandover()
		return false
	}
	p.Withdraw()
	return true
}

// endHandover lets the replica follow and rejoin the ISR. Its other records are good, and may be
// the only good copy.
func (r *repair) endHandover() {
	if r.handoverEnd.IsZero() {
		return
	}
	r.handoverEnd = time.Time{}
	r.handedOver = true
	r.p.Restore()
}

// locked runs do under the append lock if the log is still the replica's.
func (r *repair) locked(do func() error) error {
	err := commitlog.ErrStale
	r.replica.Locked(r.log, func() { err = do() })
	return err
}

func (r *repair) rebuildEpochs() error {
	found := r.work.found
	confirmed := r.confirmed
	if found == nil {
		return nil
	}
	if found.BadEpochs && !r.service.opts.Registered() {
		return errRepairWaits // the partition's epoch may be older than the log
	}
	// A check that trusted the batches may have let a wrong one pass.
	r.work.whole = r.work.whole || r.trustEpochs
	r.trustEpochs = false
	r.confirmed = nil
	if !found.BadEpochs && len(confirmed) == 0 {
		return nil
	}
	found.BadEpochs = false
	changed := false
	err := r.locked(func() (err error) {
		changed, err = r.log.RebuildEpochs(found, r.p.Role().LeaderEpoch, confirmed)
		return err
	})
	if errors.Is(err, commitlog.ErrStale) {
		r.work.whole = true
	}
	if changed && err == nil {
		r.service.Repaired(r.p.ID(), KindLeaderEpochs, "file", "leader-epoch-checkpoint", "source", "the batches")
		r.work.whole = true // the old history may have hidden a batch with a wrong epoch
	}
	return err
}

func (r *repair) rebuildIndexes() error {
	for found := r.work.found; found != nil && len(found.Indexes) > 0; found.Indexes = found.Indexes[1:] {
		bad := &found.Indexes[0]
		err := r.replace(bad.Segment(), func(s *commitlog.Snapshot) (*commitlog.Replacement, error) { return s.RewriteIndexes(bad, r.pace) })
		if errors.Is(err, commitlog.ErrStale) || errors.Is(err, commitlog.ErrDamaged) {
			r.work.whole = true
			r.work.found = nil
		}
		if err != nil {
			return err
		}
		r.service.Repaired(r.p.ID(), KindIndex, "file", bad.Files, "source", "the batches")
		r.service.opts.Cleaners.Forget(r.replica)
	}
	return nil
}

func (r *repair) rebuildSnapshots() error {
	if !r.work.snapshots {
		return nil
	}
	var offsets []kafka.Offset
	if err := r.locked(func() error { offsets = r.log.SnapshotOffsets(); return nil }); err != nil {
		return err
	}
	for _, o := range offsets {
		snap := r.log.Snapshot()
		if damaged, err := snap.SnapshotDamaged(o); err != nil {
			return readError(err)
		} else if !damaged {
			continue
		}
		rebuilt, err := snap.RebuildSnapshot(o, offsets)
		if err != nil {
			return readError(err)
		}
		written := false
		if err := r.locked(func() (err error) { written, err = r.log.PutSnapshot(rebuilt); return err }); err != nil {
			return err
		}
		if written {
			r.service.Repaired(r.p.ID(), KindProducerSnapshot, "file", rebuilt.File, "source", "the batches")
		}
	}
	r.work.snapshots = false
	return nil
}
