package standby

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/standby/savedpoint"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/remotelog/bucket"
)

// PromotionOptions are the inputs of a promotion.
type PromotionOptions struct {
	// Cluster is the standby, and Backup the store that it follows. Without one, the saved point is promoted.
	Cluster *inspect.Cluster
	Backup  *bucket.Bucket
	Selection
	// Source makes the promotion a planned one. It is nil after a disaster.
	Source *inspect.Cluster
	// SourceConnection has the options with which barnabas acls reaches the Source.
	SourceConnection []string
	// Denial says whether ACLs are created in the Source, and RemoveMembers empties its groups once it is idle.
	Denial        DenialMode
	RemoveMembers bool
	// WritersStopped is the user's word that the clients of the Source stop, which is needed unless a denial stops them.
	WritersStopped bool
	// IdleTime, unless zero, is how long the Source must be silent, whatever its usual pauses. Timeout limits each wait for it.
	IdleTime, Timeout time.Duration
	// ConfirmedCluster, unless empty, must be the id of the Cluster, which is then promoted although its source is alive.
	ConfirmedCluster string
	// Confirm asks the user, and returns nil for yes. It is nil if nobody can be asked.
	Confirm func(question string, details []string) error
	// These are as in a restore. A promotion takes Replicas and SkipACLs from the follower if they are zero.
	OffsetMargin *int64
	Replicas     int
	SkipACLs     bool
	SkipOffsets  bool
	AllowGaps    bool
	// Configs replace the settings of each promoted topic. They are added to the follower's.
	Configs map[string]string
	// Progress gets the current step, and Waiting all that a planned promotion waits for, whenever that changes.
	Progress func(format string, args ...any)
	Waiting  func(reasons []string)
}

// Selection names what is promoted. Both lists are in order. A promotion is continued by one with an equal Selection.
type Selection struct {
	// Topics is empty for the whole cluster, or for all deleted topics.
	Topics  []string `json:"topics,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	// Deleted selects topics that the source has deleted, each as it was at its last point.
	Deleted bool `json:"deleted,omitempty"`
}

func (s Selection) equal(other Selection) bool {
	return slices.Equal(s.Topics, other.Topics) && slices.Equal(s.Exclude, other.Exclude) && s.Deleted == other.Deleted
}

func (s Selection) isWhole() bool { return len(s.Topics) == 0 && !s.Deleted }

// describe returns the options of the command that makes the selection.
func (s Selection) describe() string {
	text := "the whole cluster"
	switch {
	case len(s.Topics) > 0:
		text = "the topics " + strings.Join(s.Topics, ", ")
	case s.Deleted:
		text = "all deleted topics"
	}
	if len(s.Exclude) > 0 {
		text += " with --exclude " + strings.Join(s.Exclude, ",")
	}
	if s.Deleted {
		text += " with --deleted"
	}
	return text
}

// Report is the plan of a promotion, and after its execution the result.
type Report struct {
	// Planned is set if the source takes part.
	Planned bool `json:"planned"`
	// Finished is set if this run or an earlier one has released the topics.
	Finished bool `json:"finished"`
	// Restores has one restore for each point. Only deleted topics can have more than one.
	Restores []*restore.Plan `json:"restores"`
	// Ends has the promoted partitions, once the promotion has finished.
	Ends []ends.Partition `json:"ends,omitempty"`
	// WaitsFor is what keeps a planned promotion from going ahead at the time of the plan.
	WaitsFor []string `json:"waitsFor"`
	// These are as in a restore, and include those of the Restores.
	Notes    []string `json:"notes"`
	Warnings []string `json:"warnings"`
	Losses   []string `json:"losses"`
	Problems []string `json:"problems"`
}

// savedPromotion is the record of a promotion (invariant 5).
type savedPromotion struct {
	Selection
	Parts        []part `json:"parts"`
	Planned      bool   `json:"planned,omitempty"`
	OffsetMargin *int64 `json:"offsetMargin,omitempty"`
	// WithoutBackup is set once it has used the saved point.
	WithoutBackup bool `json:"withoutBackup,omitempty"`
	// HasEnds is set if the ends of its partitions are saved.
	HasEnds bool              `json:"hasEnds,omitempty"`
	Configs map[string]string `json:"topicConfigs,omitempty"`
	// Finished is when the last topic was released. Losses has the first maxSavedLosses of the result.
	Finished time.Time `json:"finished,omitzero"`
	Losses   []string  `json:"losses,omitempty"`
}

const maxSavedLosses = 20

// part is the topics that are promoted from one point. Its lists are those of restore.Options.
type part struct {
	Point   int64    `json:"point"`
	Topics  []string `json:"topics,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
}

func (p part) selects(name string) bool {
	return (len(p.Topics) == 0 || slices.Contains(p.Topics, name)) && !slices.Contains(p.Exclude, name)
}

func (s *savedState) isWholePromoted() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.promotions)), savedPromotion.isWhole)
}

// promotedByName yields the topics of the promotions that are not of the whole cluster.
func (s *savedState) promotedByName(yield func(string) bool) {
	for _, promotion := range s.promotions {
		for _, p := range promotion.Parts {
			for _, name := range p.Topics {
				if !yield(name) {
					return
				}
			}
		}
	}
}

func (s *savedState) wasPromotedByName(name string) bool {
	for promoted := range s.promotedByName {
		if promoted == name {
			return true
		}
	}
	return false
}

func (s *savedState) countPromotedByName() int { return len(slices.Collect(s.promotedByName)) }

// unfinishedPromotion returns the last promotion if it was interrupted. No other can begin after such a one.
func (s *savedState) unfinishedPromotion() (savedPromotion, bool) {
	last, found := s.promotions[len(s.promotions)-1]
	return last, found && last.Finished.IsZero()
}

// promotion is one look at the standby and the backup, with what a request would promote.
type promotion struct {
	PromotionOptions
	// points are those of backup or of view. The other one is nil.
	points archive.Points
	backup *journal.Reader
	view   *savedpoint.View
	saved  *savedState
	topics map[string]*topic
	// keptDeleted has the source's ids of the deleted topics that the standby had before the promotion.
	keptDeleted map[state.ID]bool
	// drainedShares are those of the last comparison with the source.
	drainedShares map[state.PositionKey]bool
	// newest is the newest point, or the one that the source was last compared with.
	newest state.Point
	// record is what is saved under number. continues is set if an earlier run has done that.
	record    savedPromotion
	number    int
	continues bool
}

// readBackup sets backup, points and newest. It reads up to a damaged entry if it must, as a restore does.
func (p *promotion) readBackup(ctx context.Context) (err error) {
	if err := inspect.Reach(ctx, p.Backup); err != nil {
		return &StoreError{Err: err}
	}
	p.backup, err = journal.Open(ctx, locationOf(p.Backup))
	if errors.Is(err, journal.ErrDamaged) {
		p.backup, err = journal.OpenIntact(ctx, locationOf(p.Backup))
	}
	if err == nil {
		p.points = archive.PointsOf(p.backup)
		p.newest = p.backup.Newest()
		err = checkPoint(p.saved, p.backup, p.newest)
	}
	if err != nil {
		return &StoreError{Err: err}
	}
	return nil
}

// newPromotion decides what is promoted, and from which points.
func newPromotion(ctx context.Context, o PromotionOptions, saved *savedState) (*promotion, error) {
	return newPromotionAs(ctx, o, saved, nil)
}

// newPromotionAs is newPromotion for the writer, which has a session.
func newPromotionAs(ctx context.Context, o PromotionOptions, saved *savedState, writer *session) (p *promotion, err error) {
	p = &promotion{PromotionOptions: o, saved: saved, number: len(saved.promotions)}
	if unfinished, found := saved.unfinishedPromotion(); found && !unfinished.equal(o.Selection) {
		return nil, fmt.Errorf("the promotion of %s was interrupted; run that one again first", unfinished.describe())
	}
	for number, earlier := range saved.promotions {
		// A request for all deleted topics means other topics each time. Once such a promotion has finished, the
		// same request begins a new one.
		isRepeatable := earlier.Finished.IsZero() || !earlier.Deleted || len(earlier.Topics) > 0
		if earlier.equal(o.Selection) && isRepeatable {
			p.record = earlier
			p.number = number
			p.continues = true
		}
	}
	if p.isFinished() {
		return p, p.checkMargin()
	}
	p.topics, err = readTopics(ctx, o.Cluster, nil)
	if err != nil {
		return nil, err
	}
	// A planned promotion adds no margin, and appends nothing that a later point could contradict. If it was
	// interrupted before it released a topic, it therefore starts over with the newest point. Continuing with its
	// old point would lose what the source has accepted since the interruption.
	if p.record.Planned && !p.hasReleasedAny() {
		p.continues = false
	}
	if p.usesSavedPoint() {
		err = readSavedPoint(ctx, p, writer)
	} else {
		err = p.readBackup(ctx)
	}
	if err != nil {
		return nil, err
	}
	p.keptDeleted = map[state.ID]bool{}
	for _, t := range deletedAtSource(p.topics, p.newest) {
		p.keptDeleted[t.source] = true
	}
	if p.continues {
		return p, p.checkMargin()
	}
	return p, p.chooseParts()
}

// checkMargin refuses a request for another margin than that of the promotion which it continues or repeats.
func (p *promotion) checkMargin() error {
	recorded := p.record.OffsetMargin
	if p.OffsetMargin == nil || (recorded != nil && *p.OffsetMargin == *recorded) {
		return nil
	}
	return errors.New("this promotion has begun with another offset margin, or without --offset-margin, and that of an open topic cannot change. " +
		"Omit the option. If the topics have no margin, set the offsets that readers store outside Kafka back to their promoted ends")
}

func (p *promotion) isFinished() bool { return !p.record.Finished.IsZero() }

// isReleased reports whether a topic of the standby was followed, and is not any more.
func (p *promotion) isReleased(name string) bool {
	return p.saved.hasReleased(p.topics, name)
}

func (p *promotion) hasReleasedAny() bool {
	for name := range p.topics {
		if p.isReleased(name) && slices.ContainsFunc(p.record.Parts, func(part part) bool { return part.selects(name) }) {
			return true
		}
	}
	return false
}

// chooseParts begins a promotion from the newest point.
func (p *promotion) chooseParts() error {
	p.record = savedPromotion{Selection: p.Selection, Configs: mergeConfigs(p.saved.standby.Configs, p.Configs), Planned: p.Source != nil, OffsetMargin: p.OffsetMargin}
	for _, name := range p.Topics {
		if p.isReleased(name) {
			return fmt.Errorf("topic %s has been promoted already", name)
		}
	}
	if p.Deleted {
		return p.chooseDeletedParts()
	}
	chosen := part{Point: p.newest.Number, Topics: p.Topics}
	if p.isWhole() {
		chosen.Exclude = slices.AppendSeq(slices.Clone(p.Exclude), p.saved.promotedByName)
		for _, t := range p.newest.Topics {
			if p.isReleased(t.Name) || (t.Kind != state.Followed && !isFollowable(t)) {
				chosen.Exclude = append(chosen.Exclude, t.Name)
			}
		}
		sorting.Sort(chosen.Exclude)
		chosen.Exclude = slices.Compact(chosen.Exclude)
	}
	for _, name := range p.Topics {
		id, _, exists := p.newest.TopicNamed(name)
		if !exists {
			return p.refuseUnknown(name)
		}
		// The follower has left the topics of an interrupted planned promotion at that one's point.
		if p.view != nil {
			chosen.Point = min(chosen.Point, p.view.NumberOf(id))
		}
	}
	p.record.Parts = []part{chosen}
	return nil
}

func (p *promotion) refuseUnknown(name string) error {
	if t := p.topics[name]; t != nil && t.followed {
		return fmt.Errorf("the source has deleted topic %s; add --deleted to promote it as it was before", name)
	}
	return fmt.Errorf("restore point %d has no topic %s; a plan without --topic lists its topics", p.newest.Number, name)
}

// chooseDeletedParts groups the selected deleted topics by their last points.
func (p *promotion) chooseDeletedParts() error {
	byPoint := map[int64][]string{}
	var found []string
	for _, t := range deletedAtSource(p.topics, p.newest) {
		deletion, inBackup := p.newest.Deleted[t.source]
		if inBackup && (part{Topics: p.Topics, Exclude: p.Exclude}).selects(t.Name) {
			byPoint[deletion.LastPoint] = append(byPoint[deletion.LastPoint], t.Name)
			found = append(found, t.Name)
		}
	}
	for _, name := range p.Topics {
		if !slices.Contains(found, name) {
			return fmt.Errorf("the standby has no deleted topic %s; barnabas cluster restore-points lists the deleted topics that barnabas cluster restore can bring back", name)
		}
	}
	if len(found) == 0 {
		return errors.New("the standby has no topic that the source has deleted")
	}
	for _, number := range sorting.Keys(byPoint) {
		p.record.Parts = append(p.record.Parts, part{Point: number, Topics: byPoint[number]})
	}
	return nil
}

// pointOf loads the point of a part.
func (p *promotion) pointOf(ctx context.Context, of part) (state.Point, error) {
	if of.Point == p.newest.Number {
		return p.newest, nil
	}
	point, err := p.points.Point(ctx, of.Point)
	switch {
	case err == nil:
		return point, nil
	case p.view != nil:
		// The point may well be in the backup, so the error must not count as its expiry.
		return point, errors.New(err.Error() + "; give the backup's store with --from")
	}
	return point, fmt.Errorf("--from: %w", err)
}
