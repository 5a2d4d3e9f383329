package tiered

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// History chooses between the history that a backup describes and a different one in the store.
type History string

// The choices. Without one, such a conflict is a problem of the plan.
const (
	NewestHistory History = "newest"
	BackupHistory History = "backup"
)

// piece is a segment that is restored. Its records up to end, exclusive, belong to the history.
type piece struct {
	*Segment
	end kafka.Offset
}

func (p piece) whole() bool { return p.end == p.manifest.Segment.Last+1 }

// Partition is the plan of one partition of a tiered topic.
type Partition struct {
	Source   *bucket.Bucket
	Segments []*Segment
	Saved    state.Partition
	Choice   History
	// stopsAtPoint leaves out the records after the end that the restore point wanted.
	stopsAtPoint bool
	// WithoutManifest are the segments that have a log and no manifest.
	WithoutManifest []bucket.Name

	// history is the one that is restored. It ends with the last piece.
	history remotelog.History
	// pieces ascend by their starts and ends.
	pieces  []piece
	markers []markerSegment
	Extent  progress.Extent
	// Conflict describes two histories between which the operator has not chosen.
	Conflict    string
	Gaps, Notes []string
}

// errDefect means that a segment was found to be unusable, so that the plan must be made again.
var errDefect = errors.New("a segment has a defect")

// NewestEpoch returns the highest leader epoch of the restore point and of all segments.
func (p *Partition) NewestEpoch() kafka.LeaderEpoch {
	epoch := lastEpoch(historyOf(p.Saved).Epochs)
	for _, s := range p.Segments {
		if s.manifest != nil {
			epoch = max(epoch, lastEpoch(s.manifest.Segment.Epochs))
		}
	}
	return epoch
}

// LimitToPoint drops the segments that cannot belong to a restore point which names some. The offsets of all
// segments count as issued.
func (p *Partition) LimitToPoint(named []state.ID) {
	for _, s := range p.Segments {
		if s.manifest != nil {
			p.Saved.Issued = max(p.Saved.Issued, s.manifest.Segment.Last+1)
		}
	}
	p.Segments = segmentsOfPoint(p.Segments, named, p.Saved)
}

// StopAtPoint leaves out the records after the end that the restore point wanted.
func (p *Partition) StopAtPoint() {
	p.stopsAtPoint = true
	p.Choice = cmp.Or(p.Choice, BackupHistory)
	p.Segments = slices.DeleteFunc(p.Segments, func(s *Segment) bool { return s.name.Start >= p.Saved.Wanted })
}

// RestoredSegments yields the source's segments that the plan restores, each with a text that identifies its content.
func (p *Partition) RestoredSegments(yield func(contentID string, segment remotelog.Segment) bool) {
	for _, piece := range p.pieces {
		if !yield(piece.contentID(), piece.manifest.Segment) {
			return
		}
	}
}

// Plan chooses the history and its segments, and adds markers in the leader epoch closingEpoch. It only reads.
func (p *Partition) Plan(ctx context.Context, closingEpoch kafka.LeaderEpoch) error {
	sorting.SortFunc(p.Segments, func(a, b *Segment) int {
		return cmp.Or(cmp.Compare(a.name.Start, b.name.Start), slices.Compare(a.name.ID[:], b.name.ID[:]))
	})
	for {
		*p = Partition{Source: p.Source, Segments: p.Segments, Saved: p.Saved, Choice: p.Choice, stopsAtPoint: p.stopsAtPoint, WithoutManifest: p.WithoutManifest}
		for _, s := range p.Segments {
			s.rebuilt = nil
		}
		err := p.chooseHistory(ctx)
		if err == nil {
			p.choosePieces()
			p.findGaps()
			err = p.rebuildIndexes(ctx)
		}
		if err == nil {
			err = p.planMarkers(ctx, closingEpoch)
		}
		if !errors.Is(err, errDefect) {
			return err
		}
	}
}

// readEnd downloads the state at the end of a segment.
func (p *Partition) readEnd(ctx context.Context, s *Segment) (end inspect.SegmentEnd, err error) {
	if s.rebuilt != nil {
		return inspect.DecodeIndexes(s.manifest, *s.rebuilt)
	}
	indexes, err := p.Source.ReadIndexes(ctx, s.manifest, bucket.ProducerSnapshot, bucket.TxnIndex)
	if err == nil {
		end, err = inspect.DecodeIndexes(s.manifest, indexes)
	}
	if inspect.IsUnusable(err) {
		s.badIndexes = err
		return end, errDefect
	}
	s.decoded = err == nil
	return end, err
}

func (s *Segment) noteDefect(err error) error {
	if !inspect.IsUnusable(err) {
		return err
	}
	s.defect = err
	return errDefect
}

// historyOf returns the history that a partition's leader had at a restore point.
func historyOf(p state.Partition) remotelog.History {
	h := remotelog.History{LogStart: p.Start, LocalStart: p.Start, LogEnd: p.Wanted}
	for _, e := range p.Epochs {
		h.Epochs = append(h.Epochs, kafka.EpochStart(e))
	}
	return h
}

func lastEpoch(epochs []kafka.EpochStart) kafka.LeaderEpoch {
	if len(epochs) == 0 {
		return kafka.NoLeaderEpoch
	}
	return epochs[len(epochs)-1].Epoch
}

// newestHistory returns the history of the last segment of the highest leader epoch.
func (p *Partition) newestHistory(ctx context.Context) (remotelog.History, error) {
	usable := slices.DeleteFunc(slices.Clone(p.Segments), func(s *Segment) bool { return s.defect != nil })
	if len(usable) == 0 {
		return remotelog.History{}, nil
	}
	newest := slices.MaxFunc(usable, func(a, b *Segment) int {
		x := a.manifest.Segment
		y := b.manifest.Segment
		return cmp.Or(cmp.Compare(lastEpoch(x.Epochs), lastEpoch(y.Epochs)), cmp.Compare(x.Last, y.Last))
	})
	epochs, err := p.epochsOf(ctx, newest)
	if err != nil {
		return remotelog.History{}, err
	}
	// A leader drops the epochs below its log start.
	return remotelog.History{Epochs: epochs, LogStart: epochs[0].Start, LogEnd: newest.manifest.Segment.Last + 1}, nil
}

// epochsOf returns the leader epochs of the log that a segment was part of, up to its end. There is at least one.
func (p *Partition) epochsOf(ctx context.Context, s *Segment) ([]kafka.EpochStart, error) {
	if s.badIndexes != nil {
		return p.deriveEpochs(ctx, s)
	}
	end, err := p.readEnd(ctx, s)
	if err != nil {
		return nil, err
	}
	h := remotelog.History{Epochs: end.Epochs, LogEnd: s.manifest.Segment.Last + 1}
	if len(h.Epochs) == 0 || h.SharedEnd(s.manifest.Segment) != h.LogEnd {
		s.badIndexes = fmt.Errorf("%q: %w: its leader epochs contradict the manifest", s.manifest.Stem.Key(bucket.IndexesSuffix), bucket.ErrDamaged)
		return nil, errDefect
	}
	return h.Epochs, nil
}

// divergence returns the first offset at which two histories have different records, or -1.
func divergence(a, b remotelog.History) kafka.Offset {
	common := remotelog.Segment{Start: max(a.LogStart, b.LogStart), Last: min(a.LogEnd, b.LogEnd) - 1, Epochs: a.Epochs}
	if len(a.Epochs) == 0 || len(b.Epochs) == 0 || common.Start > common.Last {
		return kafka.NoOffset
	}
	if end := b.SharedEnd(common); end <= common.Last {
		return end
	}
	return kafka.NoOffset
}

func (p *Partition) chooseHistory(ctx context.Context) (err error) {
	p.history, err = p.newestHistory(ctx)
	if err != nil {
		return err
	}
	saved := historyOf(p.Saved)
	at := divergence(p.history, saved)
	p.Extent.Diverged = at
	if at >= 0 {
		both := fmt.Sprintf("from offset %d on, the newest segments (leader epoch %d) have other records than the backup's history (leader epoch %d)",
			at, lastEpoch(p.history.Epochs), lastEpoch(saved.Epochs))
		switch p.Choice {
		case BackupHistory:
			p.Notes = append(p.Notes, both+". It follows the backup's history")
			p.Extent.Diverged = kafka.NoOffset
			p.history = saved
			// The leader may have gone on in its epoch after the backup.
			p.history.LogEnd = math.MaxInt64
		case NewestHistory:
			p.Notes = append(p.Notes, fmt.Sprintf("%s. It follows the newest history, and committed offsets are lowered to %d", both, at))
		default:
			p.Conflict = both
		}
	}
	p.history.LogStart = max(p.history.LogStart, p.Saved.Start)
	if p.stopsAtPoint {
		p.history.LogEnd = min(p.history.LogEnd, p.Saved.Wanted)
	}
	return nil
}

// choosePieces covers the history with as few segments as possible.
func (p *Partition) choosePieces() {
	ofOtherHistory := 0
	deleted := 0
	for _, s := range p.Segments {
		if s.defect != nil {
			continue
		}
		segment := s.manifest.Segment
		next := piece{Segment: s, end: p.history.SharedEnd(segment)}
		switch {
		case segment.Last < p.history.LogStart:
			deleted++
		case next.end <= max(segment.Start, p.history.LogStart):
			ofOtherHistory++
		case p.isImprovedBy(next):
			for len(p.pieces) > 0 && segment.Start <= max(p.reached(len(p.pieces)-1), p.pieces[len(p.pieces)-1].name.Start) {
				p.pieces = p.pieces[:len(p.pieces)-1]
			}
			p.pieces = append(p.pieces, next)
		}
	}
	p.history.LogEnd = p.reached(len(p.pieces))
	if ofOtherHistory > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("it follows the history of leader epoch %d, and leaves out the segments of another history (%d)", lastEpoch(p.history.Epochs), ofOtherHistory))
	}
	if deleted > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("it leaves out the segments below its log start %d (%d)", p.history.LogStart, deleted))
	}
}

// isImprovedBy reports whether a piece reaches further than the chosen ones, or ends at the same offset and is
// a whole segment where the last chosen one is not. The piece must end above the log start.
func (p *Partition) isImprovedBy(next piece) bool {
	reached := p.reached(len(p.pieces))
	if next.end != reached {
		return next.end > reached
	}
	return next.whole() && !p.pieces[len(p.pieces)-1].whole()
}

// reached returns the end of the first n pieces.
func (p *Partition) reached(n int) kafka.Offset {
	if n == 0 {
		return p.history.LogStart
	}
	return p.pieces[n-1].end
}

// findGaps names the offsets that the source should have and lacks. It moves the log
// start past a gap at the beginning.
func (p *Partition) findGaps() {
	end := p.history.LogEnd
	for i, next := range p.pieces {
		from := p.reached(i)
		to := next.name.Start
		switch {
		case from >= to:
		case i > 0 || len(p.defectsIn(from, to)) > 0:
			p.addGap(from, to, "")
		case len(p.Saved.Epochs) > 0:
			p.addGap(from, to, " (retention may have deleted them after the backup)")
		default:
			p.Notes = append(p.Notes, fmt.Sprintf("its oldest segment begins at offset %d", to))
			p.Notes = append(p.Notes, p.describeLogsWithoutManifest(from, to)...)
		}
	}
	if p.Extent.Diverged < 0 && p.Saved.End > end {
		p.addGap(end, p.Saved.End, " (they had been uploaded at the time of the backup)")
	} else if defects := p.defectsIn(end, math.MaxInt64); len(defects) > 0 {
		p.Gaps = append(p.Gaps, fmt.Sprintf("the offsets from %d on cannot be read: %s", end, strings.Join(append(defects, p.describeLogsWithoutManifest(end, math.MaxInt64)...), "; ")))
	} else {
		p.Notes = append(p.Notes, p.describeLogsWithoutManifest(end, math.MaxInt64)...)
	}
	if len(p.pieces) > 0 {
		p.history.LogStart = max(p.history.LogStart, p.pieces[0].name.Start)
	}
}

func (p *Partition) addGap(from, to kafka.Offset, remark string) {
	p.Extent.Gaps += int64(min(to, p.history.LogEnd) - from)
	gap := fmt.Sprintf("offsets %d to %d are missing%s", from, to-1, remark)
	p.Gaps = append(p.Gaps, strings.Join(slices.Concat([]string{gap}, p.defectsIn(from, to), p.describeLogsWithoutManifest(from, to)), ": "))
}

// defectsIn describes the unusable segments that hold, or may hold, some offsets of a range.
func (p *Partition) defectsIn(from, to kafka.Offset) []string {
	var defects []string
	for i, s := range p.Segments {
		if s.defect == nil {
			continue
		}
		// A segment without a readable manifest is taken to end where the next one starts.
		end := kafka.Offset(math.MaxInt64)
		if s.manifest != nil {
			end = s.manifest.Segment.Last + 1
		} else if next := slices.IndexFunc(p.Segments[i:], func(n *Segment) bool { return n.name.Start > s.name.Start }); next >= 0 {
			end = p.Segments[i+next].name.Start
		}
		if s.name.Start < to && end > from {
			defects = append(defects, s.defect.Error())
		}
	}
	return defects
}

// describeLogsWithoutManifest describes the logs without a manifest that may hold some offsets of a range that no piece has.
func (p *Partition) describeLogsWithoutManifest(from, to kafka.Offset) []string {
	var texts []string
	for _, name := range p.WithoutManifest {
		replaced := slices.ContainsFunc(p.pieces, func(x piece) bool { return x.name.Start >= name.Start && x.name.Start < from })
		if name.Start < to && !replaced {
			texts = append(texts, fmt.Sprintf("%q has records from offset %d on, but cannot be restored without its %s object, which is lost or belongs to an unfinished upload or deletion",
				p.Source.Prefix()+name.String()+string(bucket.LogSuffix), name.Start, bucket.ManifestSuffix))
		}
	}
	sorting.Sort(texts)
	return texts
}
