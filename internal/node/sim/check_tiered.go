package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/remoterec"
)

// tieredChecker checks remote storage against the batches that the replicas have shown. It replays
// the metadata and reads the objects itself, without package catalog.
type tieredChecker struct {
	w          *world
	remote     *remoteStorage
	partitions []*tieredPartition
	segments   map[kafka.UUID]*remoteSegment
}

// tieredPartition is what the checker knows of a partition besides its history.
type tieredPartition struct {
	segments []*remoteSegment // in the order of their first records
	// changes counts the changes of the segments.
	changes int
	// raised is the highest log start of any replica. requested and acknowledged are the highest
	// offsets of DeleteRecords.
	raised, requested, acknowledged kafka.Offset
	// checked is what checkReadable last looked at.
	checked readableState
}

type readableState struct {
	owner      any
	epoch      kafka.LeaderEpoch
	localStart kafka.Offset
	changes    int
}

type remoteSegment struct {
	remotelog.Segment
	batches entries // once it has been finished
}

func newTieredChecker(r *remoteStorage) *tieredChecker {
	c := &tieredChecker{w: r.w, remote: r, segments: map[kafka.UUID]*remoteSegment{}}
	for range r.w.Partitions {
		c.partitions = append(c.partitions, &tieredPartition{})
	}
	return c
}

func (s *remoteSegment) String() string {
	return fmt.Sprintf("segment %s of %s (%d..%d, state %d)", s.ID, s.Partition.TopicPartition(), s.Start, s.Last, s.State)
}

// recorded takes in a committed record of the metadata topic.
func (c *tieredChecker) recorded(value []byte) {
	m, err := remoterec.Decode(value)
	c.w.must(err)
	switch m := m.(type) {
	case *remoterec.RemoteLogSegmentMetadataRecord:
		id := m.RemoteLogSegmentID
		if c.segments[id.ID] != nil {
			return
		}
		p := kafka.TopicIDPartition{ID: id.TopicIDPartition.ID, Topic: topicName, Partition: id.TopicIDPartition.Partition}
		s := &remoteSegment{Partition: p, ID: id.ID, Start: m.StartOffset, Last: m.EndOffset, MaxTimestamp: m.MaxTimestampMs}
		c.segments[id.ID] = s
		c.partitions[p.Partition].segments = append(c.partitions[p.Partition].segments, s)
		c.w.tracef("=== broker %d begins %v with epochs %v", m.BrokerID, s, m.SegmentLeaderEpochs)
	case *remoterec.RemoteLogSegmentMetadataUpdateRecord:
		if s := c.segments[m.RemoteLogSegmentID.ID]; s != nil {
			c.update(s, remotelog.State(m.RemoteLogSegmentState), m.BrokerID)
		}
	}
}

func (c *tieredChecker) update(s *remoteSegment, state remotelog.State, broker kafka.BrokerID) {
	p := c.partitions[s.Partition.Partition]
	switch {
	case s.State == remotelog.CopyStarted && state == remotelog.CopyFinished:
		c.readObjects(s)
		c.w.note("segment uploaded", broker, s)
	case s.State == remotelog.CopyStarted && state == remotelog.DeleteStarted:
		c.w.note("unfinished upload deleted", broker, s)
	case s.State == remotelog.CopyFinished && state == remotelog.DeleteStarted && s.Last < p.raised:
		c.w.note("segment expired", broker, s)
	case s.State == remotelog.CopyFinished && state == remotelog.DeleteStarted:
		c.w.note("segment above the log start deleted", broker, s)
	case s.State == remotelog.DeleteStarted && state == remotelog.DeleteFinished:
	default:
		return
	}
	s.State = state
	p.changes++
}

func (c *tieredChecker) keys(s *remoteSegment) []string {
	stem, err := c.remote.bucket.Stem(s.Segment)
	c.w.must(err)
	return []string{stem.Key(bucket.LogSuffix), stem.Key(bucket.IndexesSuffix), stem.Key(bucket.ManifestSuffix)}
}

// readObjects checks a segment that has just been finished.
func (c *tieredChecker) readObjects(s *remoteSegment) {
	h := c.w.records.partitions[s.Partition.Partition]
	keys := c.keys(s)
	for _, key := range keys {
		if _, ok := c.remote.store.Object(key); !ok {
			c.w.fail(FinishedIsComplete, "%v is finished without %s", s, key)
		}
	}
	raw, _ := c.remote.store.Object(keys[0])
	next := s.Start
	for len(raw) > 0 {
		b, rest, err := record.Next(raw)
		c.w.must(err)
		e := entryOf(b)
		if e.base > next || !h.isWritten(e) || (!h.forked && !h.committed.contains(e)) {
			c.w.fail(FinishedIsComplete, "%v has %v at offset %d, which is not committed there", s, e, next)
		}
		s.batches = append(s.batches, e)
		next = e.next
		raw = rest
	}
	if next != s.Last+1 {
		c.w.fail(FinishedIsComplete, "the batches of %v end at %d", s, next)
	}
	overlaps := func(other *remoteSegment) bool {
		return other.State == remotelog.CopyFinished && other.Start <= s.Last && s.Start <= other.Last
	}
	if slices.ContainsFunc(c.partitions[s.Partition.Partition].segments, overlaps) {
		c.w.counts["segments overlap"]++
	}
}

// storeRequest takes in a request that is about to take effect.
func (c *tieredChecker) storeRequest(p *process, q memstore.Request) {
	name, _, ok := bucket.ParseName(strings.TrimPrefix(q.Key, c.remote.bucket.Prefix()))
	s := c.segments[name.ID]
	switch {
	case !ok:
	case q.Op == memstore.Put && s == nil:
		c.w.fail(ObjectsAreRecorded, "broker %d writes %s before its segment is recorded", p.id, q.Key)
	case q.Op == memstore.Delete && s != nil && s.State == remotelog.CopyFinished:
		c.w.fail(FinishedIsComplete, "broker %d deletes %s of %v", p.id, q.Key, s)
	}
}

// logStartSeen checks a replica's log start, which was before when the checker last looked.
func (c *tieredChecker) logStartSeen(number int, id kafka.BrokerID, m *mirror, before kafka.Offset) {
	h := c.w.records.partitions[number]
	p := c.partitions[number]
	if m.logStart < before && !h.forked {
		c.w.fail(LogStartIsRight, "%s: the log start of broker %d falls from %d to %d", h.name, id, before, m.logStart)
	}
	if m.logStart <= p.raised {
		return
	}
	if m.logStart > p.requested && !c.isExpired(h, m.logStart-1) {
		c.w.fail(LogStartIsRight, "%s: the log start of broker %d rises from %d to %d, which neither retention nor DeleteRecords allows", h.name, id, p.raised, m.logStart)
	}
	p.raised = m.logStart
}

// isExpired reports whether retention allows the deletion of a batch with an offset, in any history.
func (c *tieredChecker) isExpired(h *history, offset kafka.Offset) bool {
	policy := c.w.Tiering
	for _, written := range h.written {
		e := written.batch
		tooOld := policy.Retention > 0 && c.w.now().UnixMilli()-e.timestamp > policy.Retention.Milliseconds()
		tooMuch := policy.RetentionBytes > 0 && h.mostBytes-written.bytesThrough >= policy.RetentionBytes
		if e.base <= offset && offset < e.next && (tooOld || tooMuch) {
			return true
		}
	}
	return false
}

// checkLeader checks a replica that serves as the leader of the current epoch.
func (c *tieredChecker) checkLeader(number int, id kafka.BrokerID, epoch kafka.LeaderEpoch, m *mirror) {
	h := c.w.records.partitions[number]
	p := c.partitions[number]
	if m.logStart < p.acknowledged && !h.forked && c.w.keepsLogStart() {
		c.w.fail(LogStartIsRight, "%s: broker %d leads with the log start %d, but the records below %d were deleted", h.name, id, m.logStart, p.acknowledged)
	}
	now := readableState{owner: m.owner, epoch: epoch, localStart: m.start, changes: p.changes}
	if now == p.checked {
		return
	}
	p.checked = now
	// A leader may not have learned yet that its predecessor has raised the log start.
	if end := p.remoteEnd(m, p.raised); end < m.start {
		c.w.fail(Readable, "%s: offset %d is neither in remote storage nor on the leader %d, whose log starts at %d and locally at %d",
			h.name, end, id, m.logStart, m.start)
	}
}

// keepsLogStart reports whether the faults leave a replica that remembers an acknowledged deletion.
func (w *world) keepsLogStart() bool { return !w.LostDisks }

// remoteEnd returns the end of the gapless batches of a replica's history that finished segments
// have from an offset on.
func (p *tieredPartition) remoteEnd(m *mirror, from kafka.Offset) kafka.Offset {
	finished := slices.DeleteFunc(slices.Clone(p.segments), func(s *remoteSegment) bool { return s.State != remotelog.CopyFinished })
	slices.SortFunc(finished, func(a, b *remoteSegment) int { return cmp.Compare(a.Start, b.Start) })
	for _, s := range finished {
		for _, e := range s.batches[s.batches.search(from):] {
			if e.base > from || !m.hasEpochOf(e) {
				break
			}
			from = e.next
		}
	}
	return from
}

// leaderMirror returns the log of a partition's leader, or an empty one.
func (w *world) leaderMirror(number int) *mirror {
	if id := w.metadata.partition(number).Leader; id != kafka.NoBroker {
		return &w.nodes[id-1].replicas[number]
	}
	return &mirror{}
}

// missingWork names something that tiering has still to do.
func (c *tieredChecker) missingWork() string {
	if c.remote.inFlight > 0 {
		return "metadata is on its way"
	}
	var expected []string
	for number, p := range c.partitions {
		for _, s := range p.segments {
			if s.State == remotelog.CopyFinished {
				expected = append(expected, c.keys(s)...)
			}
		}
		if what := c.missingInPartition(number); what != "" {
			return what
		}
	}
	for _, key := range c.remote.store.Keys() {
		if !strings.Contains(key, "_clusters/") && !slices.Contains(expected, key) {
			return key + " belongs to no finished segment"
		}
	}
	return ""
}

func (c *tieredChecker) missingInPartition(number int) string {
	h := c.w.records.partitions[number]
	p := c.partitions[number]
	m := c.w.leaderMirror(number)
	if m.seen == nil {
		return h.name + " has no leader"
	}
	if end := p.remoteEnd(m, m.logStart); end < m.highWatermark {
		return fmt.Sprintf("%s is uploaded from %d to %d; its local log is %d to %d", h.name, m.logStart, end, m.start, m.highWatermark)
	}
	for _, s := range p.segments {
		isOwn := s.State == remotelog.CopyFinished && s.Last >= m.logStart && m.hasEpochOf(s.batches[s.batches.search(m.logStart)])
		if !isOwn && s.State != remotelog.DeleteFinished {
			return fmt.Sprintf("%v is not deleted; the log starts at %d", s, m.logStart)
		}
	}
	if retention := c.w.Tiering.Retention; retention > 0 && m.logStart < m.highWatermark {
		return fmt.Sprintf("%s has not expired from offset %d on", h.name, m.logStart)
	}
	for _, id := range c.w.metadata.partition(number).Replicas {
		if local := &c.w.nodes[id-1].replicas[number]; local.start < m.highWatermark {
			return fmt.Sprintf("broker %d keeps %s from offset %d on", id, h.name, local.start)
		}
	}
	return ""
}
