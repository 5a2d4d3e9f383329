package fetchserver

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/broker/replica/fetchsession"
	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/broker/replica/purgatory"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/storage/commitlog"
)

// fetchRead is what one look at the partitions of a fetch has found.
type fetchRead struct {
	entries []readEntry
	slots   []*slot // scratch
	bytes   int     // of all slices
	// available is what counts towards the bytes that the client waits for: also
	// what did not fit.
	available int64
	misfits   int  // partitions whose next batch did not fit into the response
	unknown   int  // entries that are refused without a partition
	final     bool // something besides enough bytes that ends the wait
	// remoteWaits counts the entries that wait for remote storage. They are looked at again after delay.
	remoteWaits int32
	doubted     int32 // entries that are doubted

	// Of a follower's fetch: it has records that it does not know to be committed; there is
	// a high watermark that it does not know; the throttle holds records back for so long.
	uncommitted, highNews bool
	delay                 time.Duration
}

// readEntry is one partition of it.
type readEntry struct {
	slot    *slot
	out     kmsg.FetchResponseTopicPartition
	records commitlog.Slice
	// unknown entries stand at the end of an answer, and a fetch waits though it
	// has them; any other error ends the wait.
	unknown bool
	// throttled entries count against the leader's throttle. With a delay they get no
	// records.
	throttled bool
	// doubted entries were read in doubtedEpoch without the lease, and would move the consumer's position.
	doubted      bool
	doubtedEpoch kafka.LeaderEpoch
	// outage is the error of remote storage that a response without any records reports.
	outage kafka.ErrorCode
	delay  time.Duration
}

func (r *fetchRead) reset() {
	clear(r.entries)
	clear(r.slots)
	*r = fetchRead{entries: r.entries[:0], slots: r.slots[:0]}
}

// release gives back the files of a read that is not answered.
func (r *fetchRead) release() {
	for i := range r.entries {
		r.entries[i].records.Release()
		r.entries[i].records = commitlog.Slice{}
	}
}

// enough says whether the fetch is answered with this read.
func (r *fetchRead) enough(f *Fetch) bool {
	return r.final || (r.available >= int64(f.minBytes) && !r.allRemote(f)) || r.unknown == f.session.Len()
}

// hasUnreadable reports whether the client names a topic that it may not read, or that cannot exist. Such
// a fetch keeps no session. Otherwise a client without any right could fill the memory with long names,
// and take the cache from consumers and followers.
func (r *fetchRead) hasUnreadable() bool {
	if r.unknown == 0 {
		return false
	}
	for i := range r.entries {
		e := &r.entries[i]
		if kafka.ErrorCode(e.out.ErrorCode) == kafka.ErrTopicAuthorizationFailed || len(e.slot.Topic) > kafka.MaxTopicNameLength {
			return true
		}
	}
	return false
}

// maxMisfits is how many partitions are read in vain before a response counts as full. Without
// it, catching up on many partitions would read each of them for every response.
const maxMisfits = 16

// full reports whether the remaining partitions are left for the next fetch.
func (r *fetchRead) full(f *Fetch) bool { return r.misfits >= maxMisfits && r.enough(f) }

// readDirty reads every partition of the session that may have something, in
// order, within the limits of the request.
func (srv *Server) readDirty(f *Fetch, woken *purgatory.Woken) {
	s, r := f.session, &f.read
	r.reset()
	s.Value.watcher.Take(&s.Value.pending)
	for n := range s.Value.pending.All {
		if slot := s.Slot(n); slot != nil {
			r.slots = append(r.slots, slot)
		} else {
			s.Value.pending.Remove(n)
		}
	}
	s.Sort(r.slots)
	if s.Incremental() {
		s.Value.watcher.Grow(s.Slots())
	}
	limit := f.maxBytes
	for _, slot := range r.slots {
		r.entries = append(r.entries, readEntry{slot: slot, out: newFetchPartition(slot.Index)})
		e := &r.entries[len(r.entries)-1]
		if !srv.findPartition(f, e) {
			if e.unknown {
				r.unknown++
			} else {
				r.final = true
			}
			continue
		}
		if s.Incremental() {
			f.watch(slot) // before the look
		}
		var done bool
		if f.fromFollower() {
			done = srv.readForFollower(f, e, limit, woken)
		} else if f.comparing() {
			done = srv.readForComparison(f, e, limit)
		} else {
			done = srv.readForConsumer(f, e, limit)
		}
		n := int(e.records.Length)
		r.bytes += n
		limit = max(0, limit-n)
		if done && s.Incremental() && !slot.IsNews(e.told()) {
			s.Value.pending.Remove(slot.Number())
		}
	}
}

// findPartition finds the partition of an entry, or fills in why there is none.
func (srv *Server) findPartition(f *Fetch, e *readEntry) bool {
	slot := e.slot
	part := slot.Value.partition
	known := part != nil && !part.Stopped()
	// A partition that goes while the fetch waits for it ends the wait.
	gone := part != nil && !known && f.parked != nil
	if !known {
		part = nil
		slot.Value.watch.Stop()
		slot.Value.report = followerReport{}
	}
	if slot.Topic == "" && f.Request.Version >= 13 {
		topic := srv.opts.Image().Topics.ByID(slot.ID)
		if topic == nil {
			return e.refuseUnknown(kafka.ErrUnknownTopicID)
		}
		slot.Topic = topic.Name
	}
	if !f.comparing() && !f.Caller.MayRead(f, slot.Topic) {
		return e.refuseUnknown(kafka.ErrTopicAuthorizationFailed)
	}
	if !known {
		var code kafka.ErrorCode
		part, code = srv.opts.Hosted(slot.Topic, slot.Index)
		slot.Value.partition = part
		switch {
		case code == kafka.ErrUnknownTopicOrPartition && !gone:
			return e.refuseUnknown(code)
		case code != kafka.ErrNone:
			srv.tellLeader(e, code)
			return e.refuse(code)
		}
	}
	if !slot.ID.IsZero() && slot.ID != part.ID().ID {
		return e.refuse(kafka.ErrInconsistentTopicID)
	}
	return true
}

func (e *readEntry) refuse(code kafka.ErrorCode) bool {
	e.out.ErrorCode = int16(code)
	e.out.HighWatermark, e.out.LastStableOffset, e.out.LogStartOffset = -1, -1, -1
	return false
}

func (e *readEntry) refuseUnknown(code kafka.ErrorCode) bool {
	e.unknown = true
	e.out.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	return e.refuse(code)
}

// tellLeader tells a client that came to the wrong node, or with an old leader
// epoch, who leads (KIP-951).
func (srv *Server) tellLeader(e *readEntry, code kafka.ErrorCode) {
	if code == kafka.ErrNotLeaderOrFollower || code == kafka.ErrFencedLeaderEpoch {
		leader, epoch := srv.opts.OtherLeader(e.slot.Topic, e.slot.Index)
		if code == kafka.ErrFencedLeaderEpoch {
			r := e.slot.Value.partition.Role(LeaderOnly, kafka.NoLeaderEpoch)
			leader, epoch = r.Leader, r.LeaderEpoch
		}
		e.out.CurrentLeader.LeaderID, e.out.CurrentLeader.LeaderEpoch = int32(leader), int32(epoch)
	}
}

// told is what the entry tells the client.
func (e *readEntry) told() fetchsession.Told {
	return fetchsession.Told{
		Code:          kafka.ErrorCode(e.out.ErrorCode),
		HighWatermark: kafka.Offset(e.out.HighWatermark),
		LogStart:      kafka.Offset(e.out.LogStartOffset),
		Records:       e.records.Length > 0,
		Diverging:     e.out.DivergingEpoch.Epoch >= 0,
		Redirected:    e.out.PreferredReadReplica >= 0,
	}
}

// readLog reads the log of a partition that may be read in the role r, at most limit
// bytes unless nothing else was read yet. It says whether there is nothing left to read.
func (srv *Server) readLog(f *Fetch, e *readEntry, r Role, limit int) (done bool) {
	part := e.slot.Value.partition
	for range staleLimit {
		snap := r.Log.Snapshot()
		switch now := part.Role(LeaderOnly, kafka.NoLeaderEpoch); {
		case now.LeaderEpoch != r.LeaderEpoch || now.Code != r.Code:
			// The snapshot may be that of a follower that has truncated its log since.
			f.read.final = true
			srv.tellLeader(e, now.Gone)
			return e.refuse(now.Gone)
		case now.Log != r.Log:
			r = now // moved to another directory
			continue
		}
		if f.inspecting() && e.compareEmptied(snap) {
			f.read.final = true
			return false
		}
		if code := e.checkOffset(snap, f.importEnd(r)); code != kafka.ErrNone {
			f.read.final = true
			e.refuse(code)
			srv.guardPosition(f, e, r, snap)
			return false
		}
		if e.out.DivergingEpoch.Epoch >= 0 {
			f.read.final = true
			srv.guardPosition(f, e, r, snap)
			return false
		}
		upTo := f.readEnd(snap)
		if e.delay > 0 || f.Throttle > 0 || f.read.full(f) {
			return e.slot.FetchOffset >= upTo
		}
		err := srv.readRecords(f, e, snap, limit)
		switch {
		case err == nil:
			return e.slot.FetchOffset >= upTo
		case errors.Is(err, commitlog.ErrStale):
			continue
		}
		f.read.final = true
		e.refuse(part.ReadFailed(r.Log, err))
		return false
	}
	f.read.final = true
	e.refuse(part.Role(LeaderOnly, kafka.NoLeaderEpoch).Gone)
	return false
}

// staleLimit is how often a read that meets a changing log is tried again.
const staleLimit = 10

// checkOffset checks where the client wants to read, and fills in the offsets of
// the log, and the end of the client's last epoch if that diverges. A position in the
// gap that a restored log has yet to fill is valid.
func (e *readEntry) checkOffset(snap *commitlog.Snapshot, imported offsetgap.End) kafka.ErrorCode {
	at := e.slot.FetchOffset
	if last := e.slot.LastFetchedEpoch; last >= 0 {
		epoch, end := snap.EndOffsetForReader(last, imported.Records)
		if epoch < 0 || end < 0 || at < snap.LogStart() {
			return kafka.ErrOffsetOutOfRange
		}
		if epoch < last || end < at {
			e.out.DivergingEpoch.Epoch, e.out.DivergingEpoch.EndOffset = int32(epoch), int64(end)
			e.setOffsets(snap)
			return kafka.ErrNone
		}
	}
	if at < snap.LogStart() || at > max(snap.LogEnd(), imported.Next) {
		return kafka.ErrOffsetOutOfRange
	}
	e.setOffsets(snap)
	if at > snap.HighWatermark() && at > imported.Records && at <= imported.Next {
		// This consumer has read everything. librdkafka reports that only if the end equals its position,
		// and other clients would compute a negative lag.
		e.out.HighWatermark = int64(at)
		e.out.LastStableOffset = int64(at)
	}
	return kafka.ErrNone
}

// compareEmptied responds to a recovering leader for a log that has no epoch left because its records
// are all deleted. It reports whether the log is known to have reached the leader's last epoch.
func (e *readEntry) compareEmptied(snap *commitlog.Snapshot) bool {
	last := e.slot.LastFetchedEpoch
	if e.slot.FetchOffset != logcompare.BeyondEnd || last < 0 || snap.LatestEpoch() != kafka.NoLeaderEpoch {
		return false
	}
	if e.slot.Value.partition.CommittedEpoch(snap) < last {
		return false
	}
	e.out.DivergingEpoch.Epoch = int32(last)
	e.out.DivergingEpoch.EndOffset = int64(snap.LogEnd())
	e.setOffsets(snap)
	return true
}

func (e *readEntry) setOffsets(snap *commitlog.Snapshot) {
	e.out.HighWatermark = int64(snap.HighWatermark())
	e.out.LastStableOffset = int64(snap.LastStableOffset())
	e.out.LogStartOffset = int64(snap.LogStart())
}

// read reads from one snapshot. The first batch of the first partition that has
// any comes whole whatever the limits say; a batch that begins later and does not
// fit is left for the next fetch.
func (e *readEntry) read(f *Fetch, snap *commitlog.Snapshot, from, upTo kafka.Offset, limit int) error {
	partitionMax := int(e.slot.MaxBytes)
	slice, err := snap.Read(commitlog.ReadRequest{
		From: from, UpTo: upTo, MaxBytes: min(partitionMax, limit), WholeFirst: f.read.bytes == 0,
		Hint: e.slot.Value.tail, TrimLast: f.fromFollower() && f.minBytes <= 1, ForResponse: true,
		CheckEpoch: f.fromFollower() || f.inspecting(), SkipUnconfirmed: f.inspecting(),
	})
	if err != nil {
		return err
	}
	f.read.available += slice.Length
	if from < upTo && slice.Segment < snap.SegmentBase(upTo) {
		f.read.final = true // the rest of a sealed segment is not waited on top of
	}
	if slice.Length < int64(slice.FirstSize) {
		f.read.available += int64(min(slice.FirstSize, partitionMax)) - slice.Length
		if slice.FirstSize <= partitionMax {
			f.read.misfits++
		}
		partial := slice.Length > 0
		slice.Release()
		if slice = (commitlog.Slice{}); partial {
			return nil // Apache lists no transactions then, not even none
		}
	}
	if f.readCommitted() {
		if err := e.readAborted(snap, slice); err != nil {
			slice.Release()
			return err
		}
	}
	e.records = slice
	return nil
}

// readAborted lists the transactions that a reader of committed records leaves
// out. Without any the list is empty, not null.
func (e *readEntry) readAborted(snap *commitlog.Snapshot, slice commitlog.Slice) error {
	e.out.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	if slice.Length == 0 {
		return nil
	}
	aborted, err := snap.AbortedTxns(e.slot.FetchOffset, slice, nil)
	for _, t := range aborted {
		e.out.AbortedTransactions = append(e.out.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{
			ProducerID: int64(t.ProducerID), FirstOffset: int64(t.FirstOffset),
		})
	}
	return err
}

// buildAnswer makes the answer of what was read last: in an incremental one only
// what is news, what was not found at the end.
func (srv *Server) buildAnswer(f *Fetch) *Answer {
	a := f.newAnswer()
	s := f.session
	var bytes, throttled int64
	for _, unknown := range [...]bool{false, true} {
		for i := range f.read.entries {
			e := &f.read.entries[i]
			if e.unknown != unknown {
				continue
			}
			if e.outage != kafka.ErrNone && f.read.bytes == 0 {
				e.refuse(e.outage)
			}
			e.count(f)
			told := e.told()
			if s.Incremental() && !e.slot.IsNews(told) {
				continue
			}
			e.slot.Tell(told)
			if s.Incremental() && told.Records {
				s.MoveToEnd(e.slot)
			}
			a.add(e.slot.Topic, e.slot.ID, e.out, e.records)
			bytes += e.records.Length
			if e.throttled {
				throttled += e.records.Length
			}
			if told.Records {
				e.slot.Value.tail = e.records.End
			}
			e.records = commitlog.Slice{} // the answer's now
		}
	}
	switch {
	case f.fromFollower():
		srv.count.replicationBytes.Add(bytes)
		srv.throttle.Record(f.now, throttled)
	case f.comparing():
		srv.count.replicationBytes.Add(bytes)
	default:
		srv.count.consumerBytes.Add(bytes)
	}
	return a
}

// count adds the entry of an answered fetch to the numbers of its topic.
func (e *readEntry) count(f *Fetch) {
	p := e.slot.Value.partition
	if p == nil || e.unknown {
		return
	}
	consumed := e.records.Length
	if f.fromFollower() || f.comparing() {
		consumed = 0
	}
	p.Count(kafka.ErrorCode(e.out.ErrorCode), consumed)
}
