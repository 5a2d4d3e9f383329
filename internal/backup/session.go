package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/backup/upkeep"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// logReader has the methods of source.Source.
type logReader interface {
	List(context.Context) (source.Listing, error)
	LookUp(context.Context, []string) (source.Listing, error)
	AwaitMarkers(context.Context, time.Duration) error
	Committing(context.Context, time.Duration) (map[kafka.ProducerID]bool, error)
	Visible(context.Context, []kafka.ProducerID, time.Duration) map[kafka.ProducerID]bool
	Offsets(context.Context, []source.Query, time.Duration) ([]source.Offset, error)
	EpochEnds(context.Context, []source.EpochQuery, time.Duration) ([]source.EpochEnd, error)
	Fetch(context.Context, []source.Range, time.Duration, source.Take) ([]error, error)
}

// describer has the methods of admin.
type describer interface {
	topicConfigs(ctx context.Context, names []string) (map[string]inspect.Config, map[string]error)
	unusedOffsets(ctx context.Context, topics []string) (map[string]string, map[string]error)
	settings(ctx context.Context, old settings, listed map[string]inspect.Topic) settings
	committedOffsets(context.Context) requestedPositions
	shareOffsets(context.Context) requestedPositions
}

// environment is what the rounds use. A model test replaces the cluster and the clock, and lowers the sizes.
type environment struct {
	Options
	logs      logReader
	admin     describer
	location  journal.Location
	format    journal.WriterOptions
	now       func() time.Time
	sleep     func(context.Context, time.Duration) bool
	minGrowth int64
}

// session is the next restore point as far as it is known, with the journal that it continues.
type session struct {
	environment
	writer *journal.Writer
	// last is the journal's newest point, or an empty one.
	last state.Point
	// broken is set if the session and the journal may disagree, as after a failed write. The Runner then drops the
	// session.
	broken bool
	// openDiagnostics has the warnings from opening the journal. Each round repeats them.
	openDiagnostics diagnostics

	upkeep          *upkeep.Upkeep
	cancelUpkeep    context.CancelFunc
	upkeepGoroutine sync.WaitGroup
	checker         *upkeep.Checker
	repairs         repairs

	cluster state.Cluster
	// topics has no internal topic. Its order makes the rounds deterministic.
	topics   []*topic
	deleted  map[state.ID]state.Deleted
	lost     map[state.PartitionID][]state.LostRange
	settings settings
	// settingsDue is when the settings and the configurations of all topics are read again.
	settingsDue time.Time
	// hasNewTopics is set if a topic has joined the backup since the settings were read.
	hasNewTopics bool
	// listing is the last one. Its Topics is nil if the next round must begin with a new one.
	listing source.Listing
	following
	// idleListings is in how many listings readLaterEnds wants each producer to be idle. It is zero before the first
	// cut.
	idleListings int

	// opened is when the session began, lastBegan when its last round did, and lastEnded when the last attempt ended.
	opened, lastBegan, lastEnded time.Time
	// backlog is set if the last attempt fetched batches of a partition, but ran out of time before its end. The next
	// round then begins without a pause.
	backlog bool
	// notes and counts are the events since the last point, and since the last result.
	notes  []string
	counts counts
}

type counts struct{ bytes, lost, truncations int64 }

func (s *session) resume() {
	s.upkeep = upkeep.New(s.writer, upkeep.Options{Retention: s.Retention})
	s.checker = s.upkeep.NewChecker(upkeep.CheckOptions{Interval: s.CheckInterval, BytesPerDay: s.CheckBytesPerDay})
	s.repairs = newRepairs()
	s.opened = s.now()
	last, ok := s.writer.Last()
	if !ok {
		last.State = state.New()
		last.Cluster.Undecided = &state.Undecided{}
	}
	s.last = last
	s.lastBegan = last.Began
	s.cluster = last.Cluster
	s.cluster.Chosen = true
	s.cluster.IntervalMs = s.Interval.Milliseconds()
	s.settings = settings{access: last.Access, groups: last.ConfiguredGroups(), defaults: last.Cluster.Defaults, withheld: last.Cluster.Withheld, brokers: last.Cluster.Brokers}
	s.positions = last.Positions
	s.deleted = map[state.ID]state.Deleted{}
	maps.Copy(s.deleted, last.Deleted)
	s.lost = map[state.PartitionID][]state.LostRange{}
	maps.Copy(s.lost, last.Lost)
	for id, saved := range last.Topics {
		t := resumeTopic(id, saved, last)
		if saved.Kind == state.Followed {
			s.offsetsTopic = t
			s.saveOffsetsTopic()
			continue
		}
		s.classify(t)
		s.topics = append(s.topics, t)
	}
	sorting.SortFunc(s.topics, func(a, b *topic) int { return cmp.Compare(a.Name, b.Name) })
}

// invalidateCaches makes the next round list the topics, read the settings, try __consumer_offsets and check all
// histories, instead of relying on what earlier rounds have found.
func (s *session) invalidateCaches() {
	s.listing.Topics = nil
	s.settingsDue = time.Time{}
	s.followDue = time.Time{}
	for p := range s.partitionsToFetch {
		p.requireHistoryCheck()
	}
}

// partitionsToFetch yields the partitions whose batches are read.
func (s *session) partitionsToFetch(yield func(*partition) bool) {
	topics := s.topics
	if s.offsetsTopic != nil {
		topics = append([]*topic{s.offsetsTopic}, topics...)
	}
	for _, t := range topics {
		for i := 0; t.isFetched() && i < len(t.partitions); i++ {
			if !yield(t.partitions[i]) {
				return
			}
		}
	}
}

// idleUntil returns Header.IdleUntil of the next point.
func (s *session) idleUntil() time.Time {
	if s.lastBegan.After(s.last.Began) {
		return s.lastBegan
	}
	return time.Time{}
}

func (s *session) nextCopy() state.Copy {
	s.cluster.LastCopy++
	return s.cluster.LastCopy
}

func (s *session) add(ctx context.Context, run journal.Run) error {
	err := s.writer.Add(ctx, run)
	s.broken = s.broken || err != nil
	s.counts.bytes += int64(len(run.Batches))
	return err
}

// note records an event in the log and in the next point.
func (s *session) note(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.Log.Warn(text)
	s.notes = appendLimited(s.notes, text)
}

func (s *session) stopUpkeep() {
	if s.cancelUpkeep != nil {
		s.cancelUpkeep()
		s.upkeepGoroutine.Wait()
		s.cancelUpkeep = nil
	}
}

// diagnostics are what could not be read, which makes a point incomplete, and the warnings, which do not.
type diagnostics struct{ lacks, warnings []string }

// maxDiagnostics limits a list of lacks, warnings or notes.
const maxDiagnostics = 100

func appendLimited(list []string, text string) []string {
	if len(list) >= maxDiagnostics {
		text = "more than can be listed"
	}
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

func (r *diagnostics) warn(format string, args ...any) {
	r.warnings = appendLimited(r.warnings, fmt.Sprintf(format, args...))
}

// lack records that something could not be read, once for each resource that err names. It records nothing if err is
// nil.
func (r *diagnostics) lack(what string, err error) {
	for _, err := range adminconn.SplitErrors(err) {
		r.lacks = appendLimited(r.lacks, fmt.Sprintf("%s: %v", what, err))
	}
}

func (r *diagnostics) addAll(others diagnostics) {
	for _, text := range others.lacks {
		r.lacks = appendLimited(r.lacks, text)
	}
	for _, text := range others.warnings {
		r.warnings = appendLimited(r.warnings, text)
	}
}
