package replica

import (
	"fmt"
	"math"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

var (
	textRestoreInProgress   = "The topic is being restored, and serves clients when the restore has removed " + kafka.RestoreInProgressKey + "."
	textFollowed            = "The topic belongs to a standby, and takes writes after barnabas cluster promote."
	textNoRestoreInProgress = "Only a topic that has had " + kafka.RestoreInProgressKey + "=true since its creation takes imports."
)

// followedSegmentAge is how long a segment of a followed, compacted topic stays active at least, unless it
// is full or its segment.ms is shorter. Segments must roll by the records' time so that they are compacted.
// But a load of years of sparse records would then get a segment for each batch.
const followedSegmentAge = time.Minute

// applyRestoreSettings overrides the configuration of a topic that is being restored, so that its records stay
// in the local log: retention deletes nothing, and nothing is uploaded. Compaction stops too, except in a
// followed topic, which is one that a standby keeps importing from its source.
func applyRestoreSettings(t *config.Topic) {
	t.RemoteLogCopyDisable = true
	if t.Followed() {
		stopRetention(t)
		return
	}
	keepAllRecords(t)
	if t.Compact {
		// Years of sparse records, which the source's cleaner has merged, would get a segment for each batch.
		t.SegmentMs = math.MaxInt64
		t.MaxCompactionLagMs = math.MaxInt64
	}
}

// restoreInProgress reports whether the topic is being restored from a backup, or belongs to a standby. A topic
// is created in that state and never returns to it, so a check that finds it false needs no lock. It has
// nothing to do with role.restoring, which is about remote storage.
func (r *role) restoreInProgress() bool { return r.settings.topic.RestoreInProgress }

// restoreInProgressText returns the message for a producer of a topic that is being restored.
func (r *role) restoreInProgressText() *string {
	if r.settings.topic.Followed() {
		return &textFollowed
	}
	return &textRestoreInProgress
}

// Import handles a Produce request whose batches keep their offsets. An append may have several
// batches, or none. The BaseOffset of its response tells the importer where the log ends:
//
//   - Without an error, it is the offset of the first batch, or the log end if the append has no batch.
//   - With OFFSET_OUT_OF_RANGE, the batches do not begin at the log end, and it is that log end.
//
// The importer continues from there, so a change of the leader must not take that end back. Both responses
// therefore wait until the log is committed up to the end that they imply (invariant 12).
func (m *Manager) Import(p *Produce) {
	caller := &importCaller{ProduceCaller: p.Caller}
	p.Caller = caller
	var woken purgatory.Woken
	for i := range p.Appends {
		a := &p.Appends[i]
		if a.Out.ErrorCode == 0 && m.placeImport(a, &woken) == kafka.ErrOffsetOutOfRange {
			caller.misplaced = append(caller.misplaced, a)
		}
	}
	m.env.conclude(p)
	m.env.wake(&woken)
}

// importCaller completes the response of an import after its wait.
type importCaller struct {
	ProduceCaller
	// misplaced are the appends that do not begin at the log end. They wait like successful ones until the
	// log end that they report is committed, and get their OFFSET_OUT_OF_RANGE only afterwards.
	misplaced []*Append
}

// Answered implements ProduceCaller.
func (c *importCaller) Answered(p *Produce) {
	for i := range p.Appends {
		if out := p.Appends[i].Out; out.ErrorCode != 0 {
			out.BaseOffset = -1
		}
	}
	for _, a := range c.misplaced {
		if a.Out.ErrorCode == 0 {
			a.refuse(kafka.ErrOffsetOutOfRange)
		}
	}
	p.Caller = c.ProduceCaller
	p.Caller.Answered(p)
}

// placeImport appends the batches of one partition and sets what the response waits for. It returns the
// error code, and also puts it into the response unless it is OFFSET_OUT_OF_RANGE, which importCaller sets later.
func (m *Manager) placeImport(a *Append, woken *purgatory.Woken) kafka.ErrorCode {
	a.Out.LogAppendTime = -1
	a.Out.LogStartOffset = -1
	part, code := m.hosted(a.Topic, a.Out.Partition)
	if code == kafka.ErrNone {
		batches, refusal := record.ValidateImport(a.Records)
		if refusal != nil {
			a.refuseRecords(refusal, kafka.NoOffset)
			return refusal.Code
		}
		code = part.appendImported(a, batches, woken)
	}
	switch code {
	case kafka.ErrNone, kafka.ErrOffsetOutOfRange:
		a.awaitHigh = true
		return code
	case kafka.ErrPolicyViolation:
		a.Out.ErrorMessage = &textNoRestoreInProgress
	case kafka.ErrRecordListTooLarge:
		text := fmt.Sprintf("A batch is larger than the topic's segment.bytes, which is %d.", part.role.Load().settings.log.SegmentBytes)
		a.Out.ErrorMessage = &text
	}
	a.refuse(code)
	return code
}

// appendImported is appendLeader for an import.
func (p *Partition) appendImported(a *Append, batches []record.Batch, woken *purgatory.Woken) kafka.ErrorCode {
	var e effects
	var err error
	p.mu.Lock()
	r := p.role.Load()
	code := p.checkImportLocked(r, a)
	if code != kafka.ErrNone {
		p.mu.Unlock()
		return code
	}
	sealed := r.log.SealedEnd()
	before := r.log.LogEnd()
	p.holdLocked(r, 1) // its batches arrive together
	if len(batches) > 0 {
		code, err = r.log.AppendImported(r.leaderEpoch, p.env.now().UnixMilli(), batches)
	}
	a.partition = p
	a.epoch = r.leaderEpoch
	a.end = r.log.LogEnd()
	a.Out.BaseOffset = int64(before)
	a.Out.LogStartOffset = int64(r.log.LogStart())
	var bytes, messages int64
	if a.end > before {
		bytes, messages = countBelow(batches, a.end)
		a.awaitFlush = p.appendedLocked(r, sealed, bytes, &e).awaitFlush
	}
	a.awaitFlush = a.awaitFlush || p.awaitsSyncLocked(r)
	r.log.Publish()
	full := vfs.IsFull(err) && r.log.Usable()
	p.mu.Unlock()
	p.appendFailed(r, err, full)
	p.countAppended(bytes, messages)
	p.settle(e, woken)
	return code
}

func (p *Partition) checkImportLocked(r *role, a *Append) kafka.ErrorCode {
	switch code := p.checkAppendLocked(r, kafka.NoLeaderEpoch); {
	case code != kafka.ErrNone:
		return code
	case p.id.ID != a.TopicID:
		return kafka.ErrUnknownTopicID // the name has passed to another topic
	case !r.restoreInProgress():
		return kafka.ErrPolicyViolation
	case p.flags.has(belowMinISR):
		return kafka.ErrNotEnoughReplicas
	}
	return kafka.ErrNone
}

// countBelow counts the bytes and records of the batches that begin below an offset.
func countBelow(batches []record.Batch, end kafka.Offset) (bytes, records int64) {
	for _, b := range batches {
		if b.BaseOffset() < end {
			bytes += int64(b.Size())
			records += int64(b.Count())
		}
	}
	return bytes, records
}
