package catalog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// modelRecord is a record of the model, which keeps every log and segment record by record.
type modelRecord struct {
	epoch     kafka.LeaderEpoch
	size      int64
	timestamp kafka.TimestampMs
}

type modelLog []modelRecord

type modelSegment struct {
	remotelog.Segment
	log modelLog
}

// model is a partition with elections, many of them unclean, and uploads from each of its leaders.
type model struct {
	*fixture
	random   *rand.Rand
	logs     []modelLog // by leader epoch
	segments []*modelSegment
}

func (l modelLog) epochs(start, end kafka.Offset) (list []kafka.EpochStart) {
	for offset := start; offset < end; offset++ {
		if offset == start || l[offset].epoch != l[offset-1].epoch {
			list = append(list, kafka.EpochStart{Epoch: l[offset].epoch, Start: offset})
		}
	}
	return list
}

func (l modelLog) local(start, end kafka.Offset) remotelog.LocalSegment {
	s := remotelog.LocalSegment{Start: start, Next: end}
	for _, r := range l[start:end] {
		s.Size += r.size
		s.MaxTimestamp = max(s.MaxTimestamp, r.timestamp)
	}
	return s
}

func (s *modelSegment) holds(l modelLog, offset kafka.Offset) bool {
	return s.Start <= offset && offset <= s.Last && int(offset) < len(l) && s.log[offset].epoch == l[offset].epoch
}

func (m *model) between(low, high kafka.Offset) kafka.Offset {
	return low + kafka.Offset(m.random.IntN(int(high-low)+1))
}

func (m *model) elect() {
	var log modelLog
	if len(m.logs) > 0 {
		log = m.logs[len(m.logs)-1]
		if m.random.IntN(3) == 0 {
			log = m.logs[m.random.IntN(len(m.logs))]
			log = log[:m.random.IntN(len(log)+1)]
		}
	}
	log = slices.Clone(log)
	for range m.random.IntN(4) * 12 {
		log = append(log, modelRecord{
			epoch:     kafka.LeaderEpoch(len(m.logs)),
			size:      1 + m.random.Int64N(9),
			timestamp: int64(len(log) + m.random.IntN(10)),
		})
	}
	m.logs = append(m.logs, log)
	end := kafka.Offset(len(log))
	for start := m.between(0, end) / kafka.Offset(1+m.random.IntN(3)); start < end && m.random.IntN(15) > 0; {
		next := min(end, start+m.between(1, 8))
		m.uploadRange(log, start, next)
		start = next
	}
}

func (m *model) uploadRange(log modelLog, start, end kafka.Offset) {
	s := m.segment(end, 0, int(start))
	s.Epochs = log.epochs(start, end)
	s.Size = int32(log.local(start, end).Size)
	s.MaxTimestamp = log.local(start, end).MaxTimestamp
	s = m.record(s, remotelog.CopyStarted)
	if m.random.IntN(20) > 0 {
		s = m.record(s, remotelog.CopyFinished, remotelog.CopyFinished)
	}
	m.segments = append(m.segments, &modelSegment{Segment: s, log: log})
	if victim := m.segments[m.random.IntN(len(m.segments))]; m.random.IntN(20) == 0 {
		victim.Segment = m.record(victim.Segment, remotelog.DeleteStarted)
	}
}

// view returns a leader of the last epoch that has a log.
func (m *model) view(log modelLog) remotelog.View {
	end := kafka.Offset(len(log))
	h := remotelog.History{Partition: orders, LogStart: m.between(0, end/3), LogEnd: end}
	h.LocalStart = m.between(h.LogStart, end)
	h.Epochs = append(log.epochs(h.LogStart, end), kafka.EpochStart{Epoch: kafka.LeaderEpoch(len(m.logs)), Start: end})
	v := remotelog.View{
		History:     h,
		LeaderEpoch: kafka.LeaderEpoch(len(m.logs)),
		Leads:       true,
		LastStable:  m.between(h.LocalStart, end),
		AllInSync:   m.random.IntN(2) == 0,
		Policy:      remotelog.Policy{Retention: -1, RetentionBytes: -1, KeepReplaced: time.Millisecond},
	}
	start := h.LocalStart
	for next := start + m.between(1, 8); next <= end; next += m.between(1, 8) {
		v.Sealed = append(v.Sealed, log.local(start, next))
		start = next
	}
	v.ActiveSize = log.local(start, end).Size
	return v
}

// holders returns the finished segments that hold an offset of a log, and those of them that are whole.
func (m *model) holders(log modelLog, offset kafka.Offset) (all, whole []*modelSegment) {
	for _, s := range m.segments {
		if s.State == remotelog.CopyFinished && s.holds(log, offset) {
			all = append(all, s)
			if s.holds(log, s.Last) {
				whole = append(whole, s)
			}
		}
	}
	return all, whole
}

func (m *model) byID(id kafka.UUID) *modelSegment {
	return m.segments[slices.IndexFunc(m.segments, func(s *modelSegment) bool { return s.ID == id })]
}

func (m *model) checkLookups(log modelLog, h remotelog.History) {
	highest := kafka.NoOffset
	covered := h.LogEnd
	listed := map[kafka.UUID]bool{}
	for offset := h.LogEnd - 1; offset >= h.LogStart; offset-- {
		what := fmt.Sprint("offset ", offset)
		all, whole := m.holders(log, offset)
		found, err := m.Find(h, offset)
		expect(m.t, what+" is found", err == nil, len(all) > 0)
		if err == nil {
			s := m.byID(found.ID)
			end := h.SharedEnd(found)
			expect(m.t, what+" is in the segment", slices.Contains(all, s) && (whole == nil || slices.Contains(whole, s)), true)
			expect(m.t, what+": the shared end is exact", s.holds(log, end-1) && !s.holds(log, end), true)
		}
		if all == nil || (whole == nil && covered == offset+1) {
			covered = offset
		}
		expect(m.t, what+" is covered to", must(m.Covered(h, offset)), covered)
		if whole != nil {
			highest = max(highest, offset)
		}
		for _, s := range all {
			listed[s.ID] = true
		}
		segments := must(m.Segments(h, offset))
		expect(m.t, what+": listed segments", len(segments), len(listed))
		for i, s := range segments {
			expect(m.t, what+": listed in order", listed[s.ID] && (i == 0 || segments[i-1].Start <= s.Start), true)
		}
	}
	if last, epoch, _ := m.Highest(h); highest >= 0 || last >= h.LogStart {
		expect(m.t, "the highest offset", last, highest)
		expect(m.t, "its epoch", epoch, log[last].epoch)
	}
}

func (m *model) checkUpload(log modelLog, v remotelog.View, plan Plan) {
	var missing []remotelog.LocalSegment
	for _, local := range v.Sealed {
		for offset := max(local.Start, plan.LogStart); offset < local.Next; offset++ {
			if _, whole := m.holders(log, offset); whole == nil {
				missing = append(missing, local)
				break
			}
		}
	}
	expect(m.t, "the lag", plan.CopyLag.Segments, len(missing))
	expect(m.t, "an upload is planned", plan.Upload != nil, missing != nil && missing[0].Next <= v.LastStable)
	if plan.Upload != nil && missing != nil {
		expect(m.t, "the upload starts at", plan.Upload.Start, missing[0].Start)
		expect(m.t, "its epochs are the log's", slices.Equal(plan.Upload.Epochs, log.epochs(missing[0].Start, missing[0].Next)), true)
	}
}

// checkRetention requires that each readable record below the new log start has expired, and that
// the first one that is kept has a reason.
func (m *model) checkRetention(log modelLog, v remotelog.View, plan Plan, now kafka.TimestampMs) {
	h := v.History
	expect(m.t, "the log start is in range", h.LogStart <= plan.LogStart && plan.LogStart <= v.LastStable, true)
	expired := func(timestamp kafka.TimestampMs) bool {
		return v.Policy.Retention >= 0 && now-timestamp > v.Policy.Retention.Milliseconds()
	}
	for offset := h.LogStart; offset < plan.LogStart; offset++ {
		if all, _ := m.holders(log, offset); all == nil && offset < h.LocalStart {
			continue
		}
		isExcess := v.Policy.RetentionBytes >= 0 && log.local(offset+1, h.LogEnd).Size >= v.Policy.RetentionBytes
		expect(m.t, fmt.Sprint("offset ", offset, " may be deleted"), isExcess || expired(log[offset].timestamp), true)
	}
	if plan.LogStart == v.LastStable {
		return
	}
	all, _ := m.holders(log, plan.LogStart)
	for _, s := range all {
		expect(m.t, "the first segment has expired", expired(s.MaxTimestamp), false)
	}
}

// checkDeletions requires that the log loses no record to the deletions, and that another log loses
// none above the log start unless all replicas are in sync.
func (m *model) checkDeletions(log modelLog, v remotelog.View, plan Plan) {
	deleted := map[kafka.UUID]bool{}
	for _, s := range plan.Delete {
		expect(m.t, "a segment is listed twice", deleted[s.ID], false)
		deleted[s.ID] = true
	}
	expect(m.t, "the deletion lag", plan.DeleteLag.Segments, len(deleted))
	for _, s := range m.segments {
		if s.State == remotelog.DeleteStarted || s.Last < plan.LogStart {
			expect(m.t, ranges(s.Segment)+" is deleted", deleted[s.ID], true)
			continue
		}
		for offset := max(s.Start, plan.LogStart); deleted[s.ID] && offset <= s.Last; offset++ {
			_, whole := m.holders(log, offset)
			isKept := slices.ContainsFunc(whole, func(w *modelSegment) bool { return !deleted[w.ID] })
			expect(m.t, ranges(s.Segment)+" is not needed", (s.holds(log, offset) && isKept) || (!s.holds(log, offset) && v.AllInSync), true)
		}
	}
}

func TestCatalogAgreesWithAModelOfSingleRecords(t *testing.T) {
	for seed := range uint64(150) {
		m := &model{fixture: newFixture(t), random: rand.New(rand.NewPCG(seed, 1))}
		for range 6 {
			m.elect()
			log := m.logs[m.random.IntN(len(m.logs))]
			v := m.view(log)
			m.checkLookups(log, v.History)
			now := int64(len(log))
			if m.random.IntN(2) == 0 {
				v.Policy.Retention = time.Duration(m.random.IntN(len(log)+1)) * time.Millisecond
			}
			if m.random.IntN(2) == 0 {
				v.Policy.RetentionBytes = m.random.Int64N(5*now + 1)
			}
			plan := m.Plan(v, now)
			m.checkUpload(log, v, plan)
			m.checkRetention(log, v, plan, now)
			m.checkDeletions(log, v, plan)
			if t.Failed() {
				t.Fatalf("seed %d\nview %+v\nplan %+v\nsegments %s", seed, v, plan, ranges(m.All(orders)...))
			}
		}
	}
}

// Without overlaps, the size is exact.
func TestRetentionBySizeKeepsAsLittleAsTheLimitAllows(t *testing.T) {
	f, v := filled(t, 100)
	for limit := int64(0); limit <= 10100; limit += 37 {
		v.Policy.RetentionBytes = limit
		expect(t, fmt.Sprint("the log start for ", limit), f.Plan(v, 0).LogStart, max(0, v.History.LogEnd-kafka.Offset(limit))/100*100)
	}
}
