package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	// groupsAtATime is how many groups get their offsets, or are described, at a time.
	groupsAtATime = 16
	// maxNamed is how many names a sentence has.
	maxNamed = 10
)

// PlanPromotion reads the standby, the backup and the source, and changes nothing.
func PlanPromotion(ctx context.Context, o PromotionOptions) (*Report, error) {
	p, err := readPromotion(ctx, o)
	if err != nil {
		return nil, err
	}
	if p.isFinished() {
		return p.reviewFinished(ctx)
	}
	report, err := p.plan(ctx)
	if err != nil {
		return nil, err
	}
	p.describeLag(report)
	describeLivingSource(p, report)
	if err := p.describeACLChanges(ctx, report); err != nil {
		return nil, err
	}
	if o.Source == nil || p.continues {
		return report, nil
	}
	if err := p.checkSourceID(ctx); err != nil {
		return nil, err
	}
	if err := describeSwitchover(ctx, p, report); err != nil {
		return nil, err
	}
	p.compareEarlierPromotions(ctx, report)
	report.WaitsFor = append(report.WaitsFor, p.compare(ctx, p.record.Parts[0], p.newest)...)
	return report, nil
}

func readPromotion(ctx context.Context, o PromotionOptions) (*promotion, error) {
	if err := checkConfirmedCluster(ctx, o); err != nil {
		return nil, err
	}
	saved, err := readSavedState(ctx, o.Cluster)
	if errors.Is(err, errNoState) {
		return nil, fmt.Errorf("%w; --bootstrap-server must name the cluster that barnabas standby writes to, and barnabas cluster restore fills any other", err)
	}
	if err != nil {
		return nil, err
	}
	return newPromotion(ctx, o, saved)
}

func (p *promotion) newReport() *Report {
	return &Report{Planned: p.record.Planned, Restores: []*restore.Plan{}, WaitsFor: []string{}, Notes: []string{}, Warnings: []string{}, Losses: []string{}, Problems: []string{}}
}

func (r *Report) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

func (r *Report) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *Report) lose(format string, args ...any) {
	r.warn(format, args...)
	r.Losses = append(r.Losses, fmt.Sprintf(format, args...))
}

func (r *Report) problem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// reviewFinished is reportFinished with another look at the source, if that is given.
func (p *promotion) reviewFinished(ctx context.Context) (*Report, error) {
	report := p.reportFinished()
	if p.Source == nil {
		return report, nil
	}
	if err := p.readBackup(ctx); err != nil {
		return nil, err
	}
	if err := p.checkSourceID(ctx); err != nil {
		return nil, err
	}
	p.comparePromoted(ctx, report, p.record)
	if len(report.Losses) == 0 {
		report.note("The source has accepted no record and no commit since then.")
	}
	return report, nil
}

// reportFinished repeats the result of an earlier run.
func (p *promotion) reportFinished() *Report {
	report := p.newReport()
	report.Finished = true
	report.Ends = endsOf(p.saved, p.number)
	report.note("The promotion of %s ended at %s, from restore point %d. It is not repeated.", p.describe(), formatTime(p.record.Finished), p.record.Parts[0].Point)
	for _, loss := range p.record.Losses {
		report.lose("%s", loss)
	}
	return report
}

// plan plans the restore of each part.
func (p *promotion) plan(ctx context.Context) (*Report, error) {
	report := p.newReport()
	if p.continues {
		report.note("This continues an interrupted promotion, with its restore point and its offset margin.")
	}
	if !maps.Equal(mergeConfigs(p.record.Configs, p.Configs), p.record.Configs) {
		report.problem("This promotion has begun with other settings for its topics. Omit --config, and change them afterwards with barnabas configs --alter.")
	}
	for _, part := range p.record.Parts {
		point, err := p.pointOf(ctx, part)
		if p.continues && errors.Is(err, journal.ErrNoPoint) {
			p.describeExpiredPart(report, part)
			continue
		}
		if err != nil {
			return nil, err
		}
		plan, err := restore.NewPlan(ctx, p.restoreOptions(part, point))
		if err != nil {
			return nil, err
		}
		report.Restores = append(report.Restores, plan)
		report.Notes = append(report.Notes, plan.Notes...)
		report.Warnings = append(report.Warnings, plan.Warnings...)
		report.Losses = append(report.Losses, plan.Losses...)
		report.Problems = append(report.Problems, plan.Problems...)
		describeSavedPoint(report, p.view, point)
		p.describeWindow(report, plan)
		if p.record.Planned && p.isWhole() && !p.continues {
			refuseLeftBehind(report, part, point, plan.Topics)
		}
		p.describeSharedGroups(report, part, point)
	}
	if err := p.describeDeleted(ctx, report); err != nil {
		return nil, err
	}
	if len(p.Topics) > 0 {
		report.note("The standby creates no topic automatically until all its topics are promoted. Create the topics that the promoted applications need.")
	}
	return report, nil
}

// describeExpiredPart lets an interrupted promotion end although the backup has dropped its point. Another point
// cannot finish its topics, because they may have records after a transaction that has committed since.
func (p *promotion) describeExpiredPart(report *Report, expired part) {
	var held []string
	for _, name := range sorting.Keys(p.topics) {
		if p.topics[name].followed && expired.selects(name) {
			held = append(held, name)
		}
	}
	if len(held) == 0 {
		report.lose("Restore point %d has expired during the interruption. Topics that were opened by hand may lack their last records and the offsets of their groups.", expired.Point)
		return
	}
	report.problem("Restore point %d has expired during the interruption, so these topics cannot be finished: %s. Delete each one and restore it, or open it as it is with "+
		"barnabas configs --alter --topic TOPIC --delete-config %s,%s. Then run this command again.", expired.Point, listNames(held), kafka.RestoreInProgressKey, kafka.RestoreFollowsKey)
}

func (p *promotion) skipsACLs() bool { return p.SkipACLs || p.saved.standby.SkipACLs }

func (p *promotion) replicas() int { return cmp.Or(p.Replicas, p.saved.standby.Replicas) }

func (p *promotion) restoreOptions(of part, point state.Point) restore.Options {
	var points archive.Points
	if p.view != nil {
		points = p.view
	}
	return restore.Options{
		Cluster: p.Cluster, Source: p.Backup, Points: points, Generation: of.Point, Topics: of.Topics, Exclude: of.Exclude,
		AllowGaps: p.AllowGaps, SkipACLs: p.skipsACLs(), SkipOffsets: p.SkipOffsets, OffsetMargin: p.record.OffsetMargin, Replicas: p.replicas(),
		Configs:     p.record.Configs,
		Rules:       p.describeStandby(of, point).Rules(),
		Parallelism: groupsAtATime, Progress: p.Progress,
	}
}

// describeStandby returns what the restore of a part must know about the standby.
func (p *promotion) describeStandby(of part, point state.Point) restore.Promotion {
	// A followed topic that is an earlier one with the name is replaced before the restore runs.
	topics := map[string]state.ID{}
	for id, saved := range point.Topics {
		t := p.topics[saved.Name]
		if t == nil || !of.selects(saved.Name) {
			continue
		}
		releasedByEarlierRun := p.continues && p.isReleased(saved.Name)
		if t.followed || releasedByEarlierRun {
			topics[saved.Name] = id
		}
	}
	omits := func(acl client.ACL) bool {
		isOfThisPromotion := acl.PatternType == "LITERAL" && slices.Contains(of.Topics, acl.ResourceName) && !p.saved.denials[state.ACL(acl)]
		// The last point of a deleted topic can have ACLs for other topics too, which have been revoked since.
		isRevoked := p.Deleted && !slices.Contains(p.newest.Access.ACLs, state.ACL(acl))
		return (p.saved.omitsACL(acl) || isRevoked) && !isOfThisPromotion
	}
	return restore.Promotion{Topics: topics, Deleted: p.keptDeleted, Omits: omits, Confine: promotionACLScope(p.saved, p.topics, point, of).confine,
		DrainedShares: p.drainedShares, SourceHasStopped: p.record.Planned}
}

// describeWindow states the window of loss after a disaster.
func (p *promotion) describeWindow(report *Report, plan *restore.Plan) {
	if p.record.Planned || p.Deleted {
		return
	}
	since := cmp.Or(plan.Complete, plan.Time)
	report.warn("The window of loss begins at %s, which was %v ago. What the source acknowledged from then until it failed may be missing. "+
		"Make sure that clients cannot write to the source if it returns.", formatTime(since), time.Since(since).Round(time.Second))
	if plan.Generation < p.saved.standby.Point && !p.continues && p.view == nil {
		report.warn("The standby has restore point %d, but the store's newest is %d. Each partition that has later records is loaded again.", p.saved.standby.Point, plan.Generation)
	}
}

// describeLag says how much a promotion may have to load itself.
func (p *promotion) describeLag(report *Report) {
	switch complete := p.saved.standby.CompleteUpTo; {
	case p.continues || p.Deleted || p.view != nil:
	case complete.IsZero():
		report.warn("The follower has not caught up yet. The promotion loads the rest from the backup, which can take as long as a restore.")
	default:
		report.note("The follower is %v behind the newest restore point. The promotion loads the rest from the backup.", max(0, p.newest.Began.Sub(complete)).Round(time.Second))
	}
}

// describeDeleted offers the topics that the source has deleted and the standby has kept.
func (p *promotion) describeDeleted(ctx context.Context, report *Report) error {
	if p.Deleted {
		return nil
	}
	var kept, replaced []string
	for _, t := range deletedAtSource(p.topics, p.newest) {
		deletion, inBackup := p.newest.Deleted[t.source]
		_, _, nameInUse := p.newest.TopicNamed(t.Name)
		switch {
		case !p.record.Parts[0].selects(t.Name):
		case !nameInUse:
			kept = append(kept, t.Name)
		case p.view != nil:
			report.problem("The source deleted topic %s, and has a new topic with that name, whose records only the backup has. "+
				"Promote the old one first with --topic %[1]s --deleted, or use --exclude, or delete it on the standby to get the new one empty.", t.Name)
		case inBackup:
			replaced = append(replaced, t.Name)
			report.warn("The source deleted topic %s by %s, and has a new topic with that name. The standby has the old one. This promotion replaces it by the new one, which it loads from the backup. "+
				"To promote the old one instead, first run the promotion with --topic %[1]s --deleted. Afterwards only barnabas cluster restore --topic %[1]s --generation %[3]d --as NAME brings it back.",
				t.Name, formatTime(deletion.Noticed), deletion.LastPoint)
		default:
			report.problem("The standby has the only copy of a deleted topic %s, whose name the source has used again. Delete it on the standby, or use --exclude.", t.Name)
		}
	}
	if len(kept) > 0 {
		report.warn("The source has deleted these topics, and the standby still has them: %s. A promotion with --deleted opens them. Until you do that or delete them, clients cannot use their names.", listNames(kept))
	}
	return describeReadersOfReplaced(ctx, p.Cluster, replaced, report)
}

// describeSharedGroups names the groups that also read topics which stay behind.
func (p *promotion) describeSharedGroups(report *Report, of part, point state.Point) {
	inside := map[string]bool{}
	outside := map[string]bool{}
	for key := range archive.UserPositions(point) {
		name := point.Topics[key.Topic].Name
		if of.selects(name) {
			inside[key.Group] = true
		} else if t := p.topics[name]; t != nil && t.followed {
			outside[key.Group] = true
		}
	}
	maps.DeleteFunc(inside, func(group string, _ bool) bool { return !outside[group] })
	if len(inside) > 0 && len(p.record.Parts) == 1 {
		report.warn("These groups also read topics that are not promoted: %s. No client can read those on the standby then, and the groups must be stopped again when those are promoted.", listNames(sorting.Keys(inside)))
	}
}

// followsAccess reports whether the promotion brings ACLs and quotas up to its point.
func (p *promotion) followsAccess() bool {
	for number, earlier := range p.saved.promotions {
		if number != p.number && earlier.isWhole() {
			return false
		}
	}
	return !p.Deleted
}

// describeACLChanges lists the ACLs that the promotion does not copy as they are, and those that it deletes in a
// cluster that has clients already.
func (p *promotion) describeACLChanges(ctx context.Context, report *Report) error {
	appliesACLs := p.followsAccess() && !p.skipsACLs() && !p.newest.Access.ACLsUnknown
	if p.continues || !appliesACLs {
		return nil
	}
	present, err := p.Cluster.Admin.DescribeACLs(ctx, client.ACLFilter{})
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	if err != nil {
		return err
	}
	plan := promotionACLScope(p.saved, p.topics, p.newest, p.record.Parts[0]).plan(expectedAccess(ctx, p), present)
	report.Warnings = append(report.Warnings, slices.DeleteFunc(plan.warnings, func(text string) bool { return slices.Contains(report.Warnings, text) })...)
	for _, acl := range plan.revoked {
		if isFirstPromotion := p.number == 0; !isFirstPromotion && !plan.replaces(acl) {
			report.warn("The source has deleted this ACL since an earlier promotion, so it is deleted on the standby too: %s", acl)
		}
	}
	return nil
}

// expectedAccess returns the ACLs that a promotion will apply. A planned one waits for a point that has the source's current ones.
func expectedAccess(ctx context.Context, p *promotion) state.Access {
	var source sourceState
	if p.Source != nil {
		source.readACLs(ctx, p.Source)
	}
	if source.acls == nil {
		return p.newest.Access
	}
	return state.Access{ACLs: sorting.KeysFunc(source.acls, func(a, b state.ACL) int { return cmp.Compare(client.ACL(a).String(), client.ACL(b).String()) })}
}

// listNames joins the first maxNamed names, and counts the others.
func listNames(names []string) string { return phrase.FirstFew(names, maxNamed, ", ") }

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
