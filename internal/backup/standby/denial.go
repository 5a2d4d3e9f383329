package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/standby/quiesce"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// undoTimeout limits the removal of the denials after a promotion that was given up or interrupted.
const undoTimeout = 10 * time.Second

// DenialMode says when a planned promotion creates denials at its source.
type DenialMode int

// The modes of denial.
const (
	// DenyIfSafe creates them if that is possible, and known not to lock out readers.
	DenyIfSafe DenialMode = iota
	// DenyAlways creates them also at that risk. A source that cannot have them is a problem.
	DenyAlways
	// DenyNever leaves the source's ACLs alone.
	DenyNever
)

// denialPlan is what a planned promotion does about clients that were forgotten at its source.
type denialPlan struct {
	// denies is set if it creates denials.
	denies bool
	// doubt is why it does not, or why they may not stop ordinary clients. Unless it is empty, silence is all that
	// the promotion sees, so it needs the user's word that the clients have stopped.
	doubt string
}

func planDenial(ctx context.Context, o PromotionOptions) (denialPlan, error) {
	if o.Denial == DenyNever {
		return denialPlan{doubt: "--no-deny-writes is given"}, nil
	}
	support, err := quiesce.FindSupport(ctx, o.Source)
	if err != nil {
		return denialPlan{}, fmt.Errorf("--source: %w", err)
	}
	switch {
	case support.Impossible != "":
		return denialPlan{doubt: support.Impossible}, nil
	case support.Unsafe != "" && o.Denial != DenyAlways:
		return denialPlan{doubt: support.Unsafe + " (if it is false, add --deny-writes)"}, nil
	}
	return denialPlan{denies: true, doubt: support.Unreliable}, nil
}

// describeDoubt returns a sentence without its period.
func (d denialPlan) describeDoubt() string {
	if d.denies {
		return "Denying writes may not stop the source's clients, because " + d.doubt
	}
	return "The promotion does not deny writes at the source, because " + d.doubt
}

// promotedTopics returns the names of a part's topics at a point, in order.
func promotedTopics(of part, point state.Point) (names []string) {
	for _, t := range point.Topics {
		if isFollowable(t) && of.selects(t.Name) {
			names = append(names, t.Name)
		}
	}
	sorting.Sort(names)
	return names
}

// wantedDenials covers all topics and groups, also future ones, unless the user leaves topics behind. A group that
// also reads one of those must be able to go on at the source, and gets no denial.
func wantedDenials(s Selection, of part, point state.Point) (denials []client.ACL) {
	if s.isWhole() && len(s.Exclude) == 0 {
		return []client.ACL{quiesce.TopicDenial(quiesce.All), quiesce.GroupDenial(quiesce.All)}
	}
	for _, name := range promotedTopics(of, point) {
		denials = append(denials, quiesce.TopicDenial(name))
	}
	readsOthers := map[string]bool{}
	for key := range archive.UserPositions(point) {
		readsOthers[key.Group] = readsOthers[key.Group] || !of.selects(point.Topics[key.Topic].Name)
	}
	for _, group := range sorting.Keys(readsOthers) {
		// The ACL of a group that is named "*" would apply to all groups.
		if !readsOthers[group] && group != quiesce.All {
			denials = append(denials, quiesce.GroupDenial(group))
		}
	}
	return denials
}

// ownDenials returns the wanted denials without those that the source had by itself. Such an ACL is not removed if
// the promotion is given up, and still reaches the standby.
func ownDenials(p *promotion, point state.Point) []client.ACL {
	return slices.DeleteFunc(wantedDenials(p.Selection, p.record.Parts[0], point), func(acl client.ACL) bool {
		return slices.Contains(point.Access.ACLs, state.ACL(acl)) && !p.saved.denials[state.ACL(acl)]
	})
}

// describe says what keeps clients from the source after the promotion, and how to undo it.
func (d denialPlan) describe(ctx context.Context, p *promotion, report *Report) {
	if p.Denial == DenyAlways && !d.denies {
		report.problem("--deny-writes cannot be used at the source, because %s.", d.doubt)
	}
	if leftOver := leftOverDenials(ctx, p); len(leftOver) > 0 {
		report.warn("An earlier run has left ACLs at the source that deny writes. If its clients are to go on, run: %s", quiesce.RemovalCommand(p.SourceConnection, leftOver))
	}
	own := ownDenials(p, p.newest)
	if !d.denies || len(own) == 0 {
		return
	}
	scope := "the promoted topics, and the use of the groups that read only those. Other and future topics stay open"
	if own[0].ResourceName == quiesce.All {
		scope = "all topics, and the use of all groups"
	}
	report.note("When its clients have stopped, the source gets ACLs that deny writes to %s. They do not stop super users, the backup, or readers without a group. "+
		"--no-deny-writes omits them, and this removes them: %s", scope, quiesce.RemovalCommand(p.SourceConnection, own))
}

// leftOverDenials returns the denials at the source that no finished promotion is known to need.
func leftOverDenials(ctx context.Context, p *promotion) []client.ACL {
	wanted := wantedDenials(p.Selection, p.record.Parts[0], p.newest)
	isFirstPromotion := p.number == 0
	return slices.DeleteFunc(denialsOfPromotions(ctx, p), func(acl client.ACL) bool {
		isUnneeded := isFirstPromotion || slices.Contains(wanted, acl)
		return !isUnneeded
	})
}

// denialsOfPromotions returns the denials at the source that any promotion of this standby has created.
func denialsOfPromotions(ctx context.Context, p *promotion) []client.ACL {
	if len(p.saved.denials) == 0 {
		return nil
	}
	present, _ := p.Source.Admin.DescribeACLs(ctx, client.ACLFilter{Permission: "DENY"}) // Only a message depends on them.
	return slices.DeleteFunc(present, func(acl client.ACL) bool { return !p.saved.denials[state.ACL(acl)] })
}

// denyWrites creates the denials that this run has not created yet, and reports whether there were any. It saves
// them first, because the backup copies them like any ACL, and a follower must know to leave them out (invariant 7).
func (s *switchover) denyWrites(ctx context.Context, p *promotion, save func(context.Context, ...change) error) (created bool, err error) {
	missing := slices.DeleteFunc(ownDenials(p, p.newest), func(acl client.ACL) bool { return slices.Contains(s.denied, acl) })
	if !s.denial.denies || len(missing) == 0 {
		return false, nil
	}
	p.Progress("denying writes at the source")
	if err := save(ctx, aclRecords(kindDenial, missing, true)...); err != nil {
		return false, err
	}
	s.denied = append(s.denied, missing...)
	for acls := range slices.Chunk(missing, apply.ChangesPerRequest) {
		if err := p.Source.Admin.CreateACLs(ctx, acls...); err != nil {
			return false, fmt.Errorf("deny writes at the source, which --no-deny-writes omits: %w", err)
		}
	}
	err = await(ctx, p.Source, func() error { return s.checkDenials(ctx, p) })
	// A write that was authorized before a broker got the ACL may still arrive.
	s.denialTime = time.Now()
	return true, err
}

// checkDenials fails until each broker has the denials, and if they have locked this user out. A cluster with
// allow.everyone.if.no.acl.found=true closes a topic to all but super users when it gets its first ACL.
func (s *switchover) checkDenials(ctx context.Context, p *promotion) error {
	effect, err := quiesce.FindEffect(ctx, p.Source, s.denied, nil)
	if effect == quiesce.Missing {
		return fmt.Errorf("the denial of writes at the source: %w", errors.Join(errNotVisible, err))
	}
	visible, err := p.Source.Topics(ctx)
	if err != nil {
		return fmt.Errorf("--source: %w", err)
	}
	for _, name := range promotedTopics(p.record.Parts[0], p.newest) {
		if _, found := visible[name]; !found {
			return fmt.Errorf("with the denial, the source hides topic %s from this user, as it does with allow.everyone.if.no.acl.found=true; use --no-deny-writes", name)
		}
	}
	return nil
}

// giveUp removes the denials of a promotion that has not begun, so that the source's clients can go on. It
// returns the error of the promotion.
func (s *switchover) giveUp(ctx context.Context, o PromotionOptions, cause error) error {
	if len(s.denied) == 0 {
		return fmt.Errorf("%w: %w", errNothingPromoted, cause)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	for acls := range slices.Chunk(s.denied, apply.ChangesPerRequest) {
		if _, err := o.Source.Admin.DeleteACLs(ctx, apply.FiltersOf(acls)...); err != nil {
			return fmt.Errorf("%w: %w; the source may still deny writes (%w), and this allows them again: %s",
				errNothingPromoted, cause, err, quiesce.RemovalCommand(o.SourceConnection, s.denied))
		}
	}
	return fmt.Errorf("%w, and the source accepts writes again: %w", errNothingPromoted, cause)
}

// describeOutcome ends the result of a planned promotion whose source was read at a time. It looks at the source's
// ACLs itself, because an earlier run may have created them, and claims no more than it finds.
func describeOutcome(ctx context.Context, p *promotion, point state.Point, compared time.Time, report *Report) {
	of := p.record.Parts[0]
	// After an error the effect is Missing, for which nothing is claimed.
	effect, _ := quiesce.FindEffect(ctx, p.Source, wantedDenials(p.Selection, of, point), promotedTopics(of, point))
	created := slices.DeleteFunc(ownDenials(p, point), func(acl client.ACL) bool { return !p.saved.denials[state.ACL(acl)] })
	if effect == quiesce.Missing {
		created = nil
	}
	if !p.saved.awaitsPromotion(point) {
		created = append(created, slices.DeleteFunc(denialsOfPromotions(ctx, p), func(acl client.ACL) bool { return slices.Contains(created, acl) })...)
	}
	if len(created) > 0 {
		report.note("The source has ACLs that deny writes. To use it again, run: %s", quiesce.RemovalCommand(p.SourceConnection, created))
	}
	if len(report.Losses) > 0 {
		return
	}
	claim := "Nothing is lost"
	same := "the same records and committed offsets as the promoted topics"
	if p.SkipOffsets {
		report.note("The groups got no offsets, because of --skip-offsets.")
		claim = "No record is lost"
		same = "the same records as the promoted topics"
	}
	const later = "What it accepts from now on does not reach the standby. Run this command again to check that."
	switch effect {
	case quiesce.Enforced:
		report.note("%s: the source has %s, and refuses more records from all but its super users.", claim, same)
	case quiesce.Stored:
		report.note("At %s the source had %s. Its ACLs deny more, but were not seen to stop this login, and stop no super user. %s", formatTime(compared), same, later)
	default:
		report.note("At %s the source had %s. Nothing is known to keep a client from writing there. %s", formatTime(compared), same, later)
	}
}
