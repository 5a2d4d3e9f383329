package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/retry"
)

// A planned promotion adds no margin of offsets or schema ids, so its topics could still be followed. If it is
// interrupted before it has released one, the next run therefore starts over with the newest point.

const (
	// applyAttempts is how often a promotion tries to bring the standby to its point. A broker that is behind,
	// or has just failed, can spoil one attempt.
	applyAttempts = 3
	applyPause    = time.Second
)

// errNothingPromoted is wrapped by the error of a promotion that has not been saved. The follower goes on after it.
var errNothingPromoted = errors.New("nothing was promoted")

var errProblems = errors.New("the plan has problems")

// Promote runs a promotion, or continues one with the same Selection. The report is nil if there was no plan yet.
func Promote(ctx context.Context, o PromotionOptions) (report *Report, err error) {
	p, err := readPromotion(ctx, o)
	if err != nil {
		return nil, err
	}
	if p.isFinished() {
		return p.reportFinished(), nil
	}
	// The follower keeps working during this wait, because the promotion is not the writer yet.
	source := &switchover{}
	if o.Source != nil && !p.continues {
		source, err = stopSource(ctx, p)
	} else {
		err = confirmLostSource(ctx, p)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNothingPromoted, err)
	}
	o.Progress("waiting for the follower to stop")
	role := writerRole{cluster: o.Cluster, rank: promotionRank}
	role.waiting = func() { o.Waiting([]string{"another promotion, which is running"}) }
	// The error of the work says how far it came, also if the context has ended.
	var workErr error
	role.work = func(ctx context.Context, stillWriter func() error) error {
		report, workErr = promoteAsWriter(ctx, o, source, stillWriter)
		return workErr
	}
	err = role.run(ctx)
	if ctx.Err() != nil && workErr != nil {
		err = workErr
	} else if err != nil && workErr == nil && report == nil && !p.continues {
		err = fmt.Errorf("%w: %w", errNothingPromoted, err)
	}
	return report, err
}

// execution is a promotion that is the writer.
type execution struct {
	*promotion
	session *session
	// warnings are those of the last attempt to apply the points.
	warnings []string
	// switchover is the source's side of a planned promotion.
	switchover *switchover
}

func promoteAsWriter(ctx context.Context, o PromotionOptions, source *switchover, stillWriter func() error) (*Report, error) {
	s, err := openSession(ctx, o.Cluster, slog.New(slog.DiscardHandler), stillWriter)
	if err != nil {
		return nil, err
	}
	e := &execution{session: s, switchover: source}
	defer func() { e.session.close() }()
	// Another promotion may have run since the first look.
	e.promotion, err = newPromotionAs(ctx, o, s.saved, s)
	if err != nil {
		return nil, err
	}
	if e.isFinished() {
		return e.reportFinished(), nil
	}
	var report *Report
	if e.continues {
		report, err = e.plan(ctx)
	} else {
		report, err = e.begin(ctx)
	}
	if err != nil {
		return report, err
	}
	if err := e.finish(ctx, report); err != nil {
		return report, fmt.Errorf("the promotion is not complete, and the same command continues it: %w", err)
	}
	return report, nil
}

// begin brings the standby to the points, and saves the promotion (invariant 5).
func (e *execution) begin(ctx context.Context) (*Report, error) {
	report, err := e.prepare(ctx)
	if err != nil {
		return report, e.switchover.giveUp(ctx, e.PromotionOptions, err)
	}
	if err := savePromotion(ctx, e); err != nil {
		return report, fmt.Errorf("the promotion may have begun, and the same command continues it: %w", err)
	}
	return report, nil
}

func (e *execution) prepare(ctx context.Context) (*Report, error) {
	// The deleted topics are checked before catchUp, which removes any of them whose name the source has used
	// again. The standby may have the only copy of such a topic.
	replaced := e.newReport()
	if err := e.describeDeleted(ctx, replaced); err != nil {
		return nil, err
	}
	if len(replaced.Problems) > 0 {
		return replaced, errProblems
	}
	if err := e.catchUp(ctx); err != nil {
		return nil, err
	}
	report, err := e.plan(ctx)
	if err != nil {
		return nil, err
	}
	// The restores have some of these warnings too.
	report.Warnings = append(report.Warnings, slices.DeleteFunc(e.warnings, func(text string) bool { return slices.Contains(report.Warnings, text) })...)
	if len(report.Problems) > 0 {
		return report, errProblems
	}
	return report, nil
}

// catchUp applies the points. In a planned promotion, the source equals the point at its end (invariant 6).
func (e *execution) catchUp(ctx context.Context) error {
	if e.Source == nil {
		return e.applyParts(ctx)
	}
	if e.switchover.reading == nil {
		return errors.New("the standby has changed since the plan; run the command again")
	}
	for {
		if err := e.switchover.await(ctx, e.promotion); err != nil {
			return err
		}
		// Each round denies again, because a later point may have more topics and groups.
		created, err := e.switchover.denyWrites(ctx, e.promotion, e.session.save)
		if err != nil {
			return err
		}
		if created {
			continue
		}
		if err := e.applyParts(ctx); err != nil {
			return err
		}
		if len(e.compare(ctx, e.record.Parts[0], e.newest)) == 0 {
			return nil
		}
	}
}

// applyParts repeats applyPartsOnce with a new session after a failure.
func (e *execution) applyParts(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		err := e.applyPartsOnce(ctx)
		mayRetry := attempt < applyAttempts && !errors.Is(err, errNotWriter)
		if err == nil || !mayRetry || !retry.Sleep(ctx, applyPause) {
			return err
		}
		renewed, err := openSession(ctx, e.Cluster, e.session.log, e.session.stillWriter)
		if err != nil {
			return err
		}
		e.session.close()
		e.session = renewed
		e.saved = renewed.saved
	}
}

func (e *execution) applyPartsOnce(ctx context.Context) error {
	e.warnings = nil
	for _, part := range e.record.Parts {
		point, err := e.pointOf(ctx, part)
		if err != nil {
			return err
		}
		e.Progress("bringing the standby to restore point %d", point.Number)
		within := scope{selects: part.selects, promotes: part, followsAccess: e.followsAccess(), skipACLs: e.skipsACLs(), replicas: e.replicas(), configs: e.record.Configs, rules: promotionRules()}
		loaded := 0
		e.session.imported = func(bytes int) {
			loaded += bytes
			e.Progress("loaded %d MB from the backup", loaded/1e6)
		}
		result, err := e.session.apply(ctx, e.backup, point, within)
		if err != nil {
			return err
		}
		if len(result.failures) > 0 {
			return errors.New(strings.Join(result.failures, "\n"))
		}
		e.warnings = append(e.warnings, result.warnings...)
		e.topics = e.session.topics
	}
	return nil
}

// finish runs the restores, and compares the source once more (invariant 6).
func (e *execution) finish(ctx context.Context, report *Report) error {
	if len(report.Problems) > 0 {
		return errProblems
	}
	if e.view != nil && !e.record.WithoutBackup {
		if err := savePromotion(ctx, e); err != nil {
			return err
		}
	}
	if err := saveEnds(ctx, e.session, e.number, report.Restores); err != nil {
		return err
	}
	groups, err := newGroupPromotion(ctx, e.promotion, &e.session.groups)
	if err != nil {
		return err
	}
	if err := groups.removeStalePositions(ctx); err != nil {
		return err
	}
	for _, plan := range report.Restores {
		if err := e.session.stillWriter(); err != nil {
			return err
		}
		warnings, err := plan.Execute(ctx)
		report.Warnings = append(report.Warnings, warnings...)
		if err != nil {
			return groups.openAfterFailure(ctx, err)
		}
		// With AllowGaps, the execution finds damage that the plan could not.
		for _, loss := range plan.Losses {
			if !slices.Contains(report.Losses, loss) {
				report.lose("%s", loss)
			}
		}
	}
	if err := groups.openGroups(ctx); err != nil {
		return err
	}
	if err := saveEnds(ctx, e.session, e.number, report.Restores); err != nil {
		return err
	}
	report.Ends = endsOf(e.session.saved, e.number)
	e.record.HasEnds = len(report.Restores) > 0 || len(report.Ends) > 0
	if e.record.Planned {
		e.confirmSource(ctx, report)
	}
	if !e.saved.awaitsPromotion(e.newest) {
		if err := setStandbyKey(ctx, e.Cluster, false); err != nil {
			return err
		}
	}
	e.record.Finished = time.Now().UTC()
	e.record.Losses = report.Losses[:min(len(report.Losses), maxSavedLosses)]
	if err := e.session.save(ctx, change{kind: kindPromotion, subject: e.number, value: e.record}); err != nil {
		return err
	}
	report.Finished = true
	return nil
}

// confirmSource reports a loss unless the source still equals the point.
func (e *execution) confirmSource(ctx context.Context, report *Report) {
	promoted := e.record.Parts[0]
	if e.Source == nil {
		report.lose("The promotion began as a planned one, and the source could not be compared again. What it has accepted since restore point %d is missing.", promoted.Point)
		return
	}
	e.Progress("comparing the source again")
	point, err := e.pointOf(ctx, promoted)
	compared := time.Now()
	var source *sourceState
	if err == nil {
		source, err = e.readSourceWithRetries(ctx, promoted, point)
	}
	if err != nil {
		report.lose("The source could not be compared again, so what it has accepted since restore point %d may be missing: %v", promoted.Point, err)
		return
	}
	for _, difference := range source.dataDifferences(promoted, point) {
		report.lose("The source has changed during the promotion, and the standby lacks that: %s.", difference)
	}
	if groups := source.repeatingShareGroups(e.drainedShares); len(groups) > 0 && !e.SkipOffsets {
		report.lose("These share groups have acknowledged records after one that they have not finished, and get them again: %s. barnabas share-groups --describe at the source shows their start offsets and lags.", listNames(groups))
	}
	e.compareEarlierPromotions(ctx, report)
	describeOutcome(ctx, e.promotion, point, compared, report)
}
