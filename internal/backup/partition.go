package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/cut"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// partition is a partition in the next restore point, and how far it is copied.
type partition struct {
	id    state.PartitionID
	topic *topic
	// Partition shares its slices with earlier points. Its Progress.Pending and Progress.Reached are
	// only set in what save returns.
	state.Partition
	// log has the transactions at Progress.Copied.
	log cut.Log
	// caughtUpAt is when the last attempt began that read the partition to its end, or when a fresh copy last
	// advanced.
	caughtUpAt time.Time
	// checkedEpoch is the epoch of the leader whose log is known to continue the copy. It is kafka.NoLeaderEpoch if
	// the next attempt must check the history.
	checkedEpoch kafka.LeaderEpoch
	attemptState
}

// attemptState is what the current attempt knows of a partition. Its start and end are the leader's log start and high
// watermark, whereas Start and End of state.Partition are what the restore point has.
type attemptState struct {
	start, firstEnd, end kafka.Offset
	hasEnd               bool
	// laterEnds were read between firstEnd and end.
	laterEnds []kafka.Offset
	epoch     kafka.LeaderEpoch
	// err says why the partition is not read to its end.
	err error
	// gotBatches is set if this attempt has fetched batches, and sparse if some of their offsets had no record.
	// Progress.Sparse, in contrast, stays set across attempts until the point's end moves.
	gotBatches, sparse bool
	// wasSparse is Progress.Sparse before the attempt.
	wasSparse bool
	fences    fenceCount
}

func (p *partition) String() string { return fmt.Sprintf("%s-%d", p.topic.Name, p.id.Partition) }

func (p *partition) resume(saved state.Partition, pointBegan time.Time) {
	p.Partition = saved
	p.log = cut.Resume(saved.Transactions)
	if saved.Progress.Copied > saved.End {
		p.log = cut.Resume(saved.Progress.Pending)
	}
	p.caughtUpAt = cmp.Or(saved.Progress.Reached, pointBegan)
	p.Progress.Pending = nil
	p.Progress.Reached = time.Time{}
}

// save returns the partition for a point that began at a time.
func (p *partition) save(began time.Time) state.Partition {
	saved := p.Partition
	if p.topic.isFetched() && p.Progress.Copied > p.End {
		saved.Progress.Pending = p.log.Transactions()
	}
	if p.topic.isFetched() && !p.caughtUpAt.Equal(began) {
		saved.Progress.Reached = p.caughtUpAt
	}
	return saved
}

// reset forgets the copy and all that was read, except for Wanted and Issued. The partition has no part in the rest of
// the attempt's cut.
func (p *partition) reset() {
	p.attemptState = attemptState{epoch: kafka.NoLeaderEpoch}
	p.requireHistoryCheck()
	p.restart()
}

// restart drops the copy, so that the next one begins at the log start.
func (p *partition) restart() {
	p.Partition = state.Partition{Start: p.start, End: p.start, Wanted: p.Wanted, Issued: p.Issued}
	if p.topic.isFetched() {
		p.Progress = state.Progress{Copied: p.start, Fresh: true}
	}
	p.log = cut.Log{}
	p.caughtUpAt = time.Time{}
}

// requireHistoryCheck makes the next checkHistories compare the copy with the leader's log.
func (p *partition) requireHistoryCheck() { p.checkedEpoch = kafka.NoLeaderEpoch }

// fail excludes the partition from the rest of the attempt, and keeps the first error. Any error but a backlog may
// hide a change of the log, so the history is checked again.
func (p *partition) fail(err error) {
	p.err = cmp.Or(p.err, err)
	if !errors.Is(err, source.ErrBacklog) {
		p.requireHistoryCheck()
	}
}

// isDenied reports whether the backup may not read the partition. Waiting for it would not help.
func (p *partition) isDenied() bool { return errors.Is(p.err, client.ErrTopicAuthorization) }

// advance moves the end that the restore point has to the end of the stored batches.
func (p *partition) advance() {
	p.End = p.Progress.Copied
	p.Transactions = p.log.Transactions()
	p.Progress.Sparse = false
	p.Progress.Purged = false
}

// moveStart raises the log start, and drops the extents and transactions below it.
func (p *partition) moveStart() {
	p.Start = max(p.Start, p.start)
	p.log.Forget(p.Start)
	for len(p.Extents) > 1 && p.Extents[1].From <= p.Start {
		p.Extents = p.Extents[1:]
	}
}

// continueWith begins a new copy at the end of the stored batches.
func (p *partition) continueWith(number state.Copy) {
	from := p.Progress.Copied
	kept := slices.DeleteFunc(slices.Clone(p.Extents), func(e state.Extent) bool { return e.From >= from })
	p.Extents = append(kept, state.Extent{Copy: number, From: from})
}

func (p *partition) copy() state.Copy { return p.Extents[len(p.Extents)-1].Copy }
