package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/remotelog/bucket"
)

// errPromoted ends the work of a follower for good.
var errPromoted = errors.New("the cluster has been promoted")

// Follower applies the restore points of a backup to a standby.
type Follower struct {
	options Options
	// backup is nil before the first look, and after an error.
	backup *journal.Reader
	watch  sourceWatch

	mu     sync.Mutex
	status Status // guarded by mu
}

// New returns a Follower that has not contacted anything yet. A zero Interval stands for the default.
func New(o Options) *Follower {
	o.Interval = cmp.Or(o.Interval, DefaultInterval)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Follower{options: o, status: Status{Phase: Starting}}
}

// Status returns the current state. Any goroutine may call it.
func (f *Follower) Status() Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.status
}

func (f *Follower) update(change func(*Status)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.status)
}

// Run follows until ctx ends. It logs failures and tries again, so it returns nil.
func (f *Follower) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		err := f.asWriter(ctx, func(ctx context.Context, s *session) error {
			for {
				if err := f.applyNewest(ctx, s); err != nil {
					return err
				}
				if !retry.Sleep(ctx, f.options.Interval) {
					return ctx.Err()
				}
			}
		}, f.retryAfter)
		if errors.Is(err, errPromoted) {
			f.options.Log.Info("the cluster has been promoted, so nothing is followed; this service reports the records that the source still takes, and can be removed with the source")
			f.watchPromoted(ctx)
		}
		f.retryAfter(ctx, err)
	}
	return nil
}

// Once applies the newest point, and returns. Status has the failures that did not end it.
func (f *Follower) Once(ctx context.Context) error {
	err := f.asWriter(ctx, f.applyNewest, func(context.Context, error) bool { return false })
	if errors.Is(err, errPromoted) {
		f.checkPromoted(ctx)
		return nil
	}
	return err
}

// retryAfter reports an error, and pauses. It returns false if ctx has ended.
func (f *Follower) retryAfter(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return false
	}
	if last := f.Status().Err; last == nil || last.Error() != err.Error() {
		f.options.Log.Error("cannot follow the backup; trying again", "error", err)
	}
	f.update(func(s *Status) { s.Err = err })
	return retry.Sleep(ctx, f.options.Interval)
}

// asWriter runs work with a new session whenever this process becomes the writer, and again after each
// error for which again returns true.
func (f *Follower) asWriter(ctx context.Context, work func(context.Context, *session) error, again func(context.Context, error) bool) error {
	if err := checkStandbyBrokers(ctx, f.options.Cluster); err != nil {
		return err
	}
	// This comes before the group, so that a follower with a wrong address leaves nothing in the cluster.
	if err := f.checkClusters(ctx); err != nil {
		return err
	}
	role := writerRole{cluster: f.options.Cluster, rank: followerRank}
	role.waiting = func() {
		f.options.Log.Info("waiting, because another follower or a promotion writes to the standby")
		f.update(func(s *Status) {
			s.Phase = Waiting
			s.Err = nil
		})
	}
	role.work = func(ctx context.Context, stillWriter func() error) error {
		for {
			err := f.inSession(ctx, stillWriter, work)
			mustStopWriting := errors.Is(err, errPromoted) || errors.Is(err, errNotWriter)
			if err == nil || mustStopWriting || !again(ctx, err) {
				return err
			}
		}
	}
	f.options.Log.Info("joining the group that chooses the writer; after a crash, that takes up to 10 seconds", "group", Group)
	return role.run(ctx)
}

// checkClusters refuses the backup's own cluster and any other that is in use, and prepares the saved state. It needs
// no store once the standby has a state, because the store may be gone after a promotion.
func (f *Follower) checkClusters(ctx context.Context) error {
	cluster := f.options.Cluster
	if exists, err := hasSavedState(ctx, cluster); exists || err != nil {
		return err
	}
	if err := f.refreshBackup(ctx); err != nil {
		return err
	}
	topics, err := cluster.Topics(ctx)
	if err != nil {
		return err
	}
	point := f.backup.Newest()
	for _, t := range topics {
		if _, same := point.Topics[state.ID(t.ID)]; same {
			return fmt.Errorf("bootstrap.servers names the cluster that the backup is of (%s); it must name the standby", point.Cluster.ID)
		}
	}
	if err := refuseClusterInUse(ctx, cluster); err != nil {
		return err
	}
	return createStateTopic(ctx, cluster)
}

func (f *Follower) inSession(ctx context.Context, stillWriter func() error, work func(context.Context, *session) error) error {
	s, err := openSession(ctx, f.options.Cluster, f.options.Log, stillWriter)
	if errors.Is(err, errNoState) {
		return errors.Join(err, f.checkClusters(ctx)) // An operator has emptied the standby.
	}
	if err != nil {
		return err
	}
	defer s.close()
	s.imported = func(bytes int) { f.update(func(status *Status) { status.ImportedBytes += int64(bytes) }) }
	if unfinished, found := s.saved.unfinishedPromotion(); found && unfinished.isWhole() {
		f.update(func(status *Status) { status.Phase = Following })
		return errors.New("the promotion of the cluster was interrupted, so nothing is followed; run the same barnabas cluster promote again")
	}
	if s.saved.isWholePromoted() {
		f.update(func(status *Status) { *status = Status{Phase: Promoted, SourceID: s.saved.standby.Cluster} })
		return errPromoted
	}
	f.update(func(status *Status) {
		status.Phase = Following
		status.SourceID = s.saved.standby.Cluster
		status.CompleteUpTo = s.saved.standby.CompleteUpTo
		status.PromotedTopics = s.saved.countPromotedByName()
	})
	return work(ctx, s)
}

func locationOf(b *bucket.Bucket) journal.Location {
	return journal.Location{Store: b.Store(), Prefix: b.Prefix()}
}

func (f *Follower) refreshBackup(ctx context.Context) (err error) {
	if f.backup == nil {
		f.backup, err = journal.Open(ctx, locationOf(f.options.Backup))
	} else {
		err = f.backup.Refresh(ctx)
	}
	if err != nil {
		f.backup = nil
		return fmt.Errorf("read the backup: %w", err)
	}
	return nil
}

// checkPoint refuses a point that a standby cannot be brought to.
func checkPoint(saved *savedState, backup *journal.Reader, point state.Point) error {
	if !point.Cluster.Chosen {
		return errors.New("the store has the points of barnabas cluster backup, which lack most records; a standby follows barnabas backup")
	}
	return saved.checkBackup(backup.ID(), point.Cluster.ID)
}

// applyNewest does nothing if the session has applied the newest point without a failure.
func (f *Follower) applyNewest(ctx context.Context, s *session) error {
	if err := f.refreshBackup(ctx); err != nil {
		return err
	}
	before := f.Status()
	isUpToDate := s.topics != nil && before.Applied.Number == f.backup.NewestHeader().Number
	if isUpToDate && len(before.Failures) == 0 && !s.groups.isBehind {
		return s.stillWriter()
	}
	point := f.backup.Newest()
	if err := checkPoint(s.saved, f.backup, point); err != nil {
		return err
	}
	if point.Number < s.saved.standby.Point { // invariant 8
		return fmt.Errorf("the store's newest restore point is %d, and the standby has point %d already; the store has lost entries, or is a copy that is behind", point.Number, s.saved.standby.Point)
	}
	f.update(func(status *Status) {
		status.Newest = point.Header
		status.SourceID = point.Cluster.ID
	})
	standby := savedStandby{Version: stateVersion, Backup: f.backup.ID(), Cluster: point.Cluster.ID, Point: point.Number,
		CompleteUpTo: s.saved.standby.CompleteUpTo, Replicas: f.options.Replicas, Configs: f.options.Configs, SkipACLs: f.options.SkipACLs}
	if err := s.saveStandby(ctx, standby); err != nil {
		return err
	}
	ctx, stop := withGrace(ctx, s.stillWriter)
	defer stop()
	result, err := s.apply(ctx, f.backup, point, f.scopeIn(s.saved))
	f.update(func(status *Status) { status.Reloads += result.reloads })
	if err == nil && point.IsCut() && len(result.failures) == 0 {
		standby.CompleteUpTo = point.Began
		err = s.saveStandby(ctx, standby)
	}
	f.examineSource(ctx, s.saved)
	if err == nil {
		f.report(s.saved, point.Header, result)
	}
	return err
}

func (s *session) saveStandby(ctx context.Context, standby savedStandby) error {
	if standby.equal(s.saved.standby) {
		return nil
	}
	return s.save(ctx, change{kind: kindStandby, subject: "", value: standby})
}

// scopeIn leaves out what promotions have taken (invariant 5).
func (f *Follower) scopeIn(saved *savedState) scope {
	return scope{
		selects:          func(name string) bool { return !saved.wasPromotedByName(name) },
		followsAccess:    true,
		skipACLs:         f.options.SkipACLs,
		readsWithoutACLs: f.options.ReadWithoutACLs,
		replicas:         f.options.Replicas,
		configs:          f.options.Configs,
		deletedRetention: f.options.DeletedRetention,
	}
}

// report publishes the outcome of a round, and logs what is new in it.
func (f *Follower) report(saved *savedState, point state.Header, result outcome) {
	if unfinished, found := saved.unfinishedPromotion(); found {
		result.fail("The promotion of %s was interrupted, so they are neither followed nor all open. Run the same barnabas cluster promote again.", unfinished.describe())
	}
	// Such a lack lasts until someone gives the backup a permission. That of a point which is no cut shows as lag.
	if point.IsCut() {
		for _, lack := range point.Lacks {
			result.warn("The backup's restore point lacks %s", lack)
		}
	}
	before := f.Status()
	if before.Err != nil || before.Applied.Number == 0 {
		f.options.Log.Info("following", "point", point.Number, "topics", result.topicCount)
	}
	for _, text := range slices.Concat(result.failures, result.warnings) {
		if !slices.Contains(before.Failures, text) && !slices.Contains(before.Warnings, text) {
			f.options.Log.Warn(text)
		}
	}
	for _, d := range result.deleted {
		if !slices.ContainsFunc(before.Deleted, func(known DeletedTopic) bool { return known.Name == d.Name && known.NameInUse == d.NameInUse }) {
			f.options.Log.Warn("keeping a topic that the source has deleted", "topic", d.Name, "until", d.Until, "newTopicWaits", d.NameInUse)
		}
	}
	f.update(func(s *Status) {
		s.Applied = point
		s.CompleteUpTo = saved.standby.CompleteUpTo
		s.Topics = result.topicCount
		s.Partitions = result.partitionCount
		s.Deleted = result.deleted
		s.Failures = result.failures
		s.Warnings = result.warnings
		s.Err = nil
	})
}
