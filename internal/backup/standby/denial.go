package standby

import (
	"context"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/state"
)

// undoTimeout limits the removal of the denials after a promotion that was given up or interrupted.
const undoTimeout = 10 * time.Second

// denialOf returns the ACL that denies all writes to a topic, or with "*" to all topics.
func denialOf(topic string) client.ACL {
	return client.ACL{ResourceType: "TOPIC", ResourceName: topic, PatternType: "LITERAL", Principal: "User:*", Host: "*", Operation: "WRITE", Permission: "DENY"}
}

// describeDenials says what keeps producers from the source, and refuses a denial that would have no effect.
func (p *promotion) describeDenials(ctx context.Context, report *Report) {
	present, err := p.Source.Admin.DescribeACLs(ctx, client.ACLFilter{})
	leftOver := slices.IndexFunc(present, func(acl client.ACL) bool {
		return p.saved.denials[state.ACL(acl)] && !p.saved.wasPromotedByName(acl.ResourceName)
	})
	switch {
	case p.DenyWrites && err != nil:
		report.problem("--deny-writes cannot be used, because the source's ACLs cannot be read: %v", err)
	case leftOver >= 0:
		report.warn("An earlier run has left ACLs at the source that deny writes. If its clients are to go on, remove each one, as with %s", removalCommand(present[leftOver]))
	case p.DenyWrites:
		report.note("When the source stands still, it gets ACLs that deny WRITE on the promoted topics to all users. They do not stop super users.")
	case err == nil:
		report.note("Nothing keeps a forgotten producer from writing to the source after the promotion. --deny-writes adds an ACL for that.")
	}
}

// wantedDenials covers all topics, also future ones, unless the user leaves some behind.
func (e *execution) wantedDenials() (denials []client.ACL) {
	if e.isWhole() && len(e.Exclude) == 0 {
		return []client.ACL{denialOf("*")}
	}
	for _, t := range e.newest.Topics {
		if isFollowable(t) && e.record.Parts[0].selects(t.Name) {
			denials = append(denials, denialOf(t.Name))
		}
	}
	return denials
}

// denyWrites creates the denials at the source. It saves them first, because the backup copies them like any ACL,
// and a follower must know to leave them out (invariant 7). An equal ACL that the source already had is not
// treated as a denial, so that it is not removed there if the promotion is given up, and still reaches the
// standby.
func (e *execution) denyWrites(ctx context.Context) error {
	e.Progress("denying writes at the source")
	e.denied = slices.DeleteFunc(e.wantedDenials(), func(acl client.ACL) bool {
		return slices.Contains(e.newest.Access.ACLs, state.ACL(acl)) && !e.saved.denials[state.ACL(acl)]
	})
	if err := e.session.save(ctx, aclRecords(kindDenial, e.denied, true)...); err != nil {
		return err
	}
	for acls := range slices.Chunk(e.denied, apply.ChangesPerRequest) {
		if err := e.Source.Admin.CreateACLs(ctx, acls...); err != nil {
			return fmt.Errorf("deny writes at the source: %w", err)
		}
	}
	return e.checkStillVisible(ctx)
}

// checkStillVisible fails if the denials have locked this user out. A cluster with
// allow.everyone.if.no.acl.found=true closes a topic to all but super users when it gets its first ACL.
func (e *execution) checkStillVisible(ctx context.Context) error {
	return await(ctx, e.Source, func() error {
		source, err := e.readSource(ctx, e.record.Parts[0], e.newest)
		if err != nil {
			return fmt.Errorf("--source: %w", err)
		}
		if slices.ContainsFunc(e.denied, func(acl client.ACL) bool { return !source.acls[state.ACL(acl)] }) {
			return errNotVisible
		}
		for _, t := range e.newest.Topics {
			if _, visible := source.topics[t.Name]; !visible && isFollowable(t) && e.record.Parts[0].selects(t.Name) {
				return fmt.Errorf("with the denial, the source hides topic %s from this user, as it does with allow.everyone.if.no.acl.found=true; "+
					"give a super user in --source-config, or omit --deny-writes", t.Name)
			}
		}
		return nil
	})
}

// allowWritesAgain removes the denials of a promotion that has not begun, so that the source's clients can go on.
func (e *execution) allowWritesAgain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	for acls := range slices.Chunk(e.denied, apply.ChangesPerRequest) {
		if _, err := e.Source.Admin.DeleteACLs(ctx, apply.FiltersOf(acls)...); err != nil {
			return fmt.Errorf("the source may still deny writes; %s removes such an ACL: %w", removalCommand(acls[0]), err)
		}
	}
	return nil
}

func removalCommand(denial client.ACL) string {
	return fmt.Sprintf("barnabas acls --bootstrap-server SOURCE --remove --deny-principal 'User:*' --operation Write --topic '%s'", denial.ResourceName)
}

func (e *execution) describeOwnDenials(report *Report) {
	if len(e.denied) > 0 {
		report.note("The source denies writes to the promoted topics. To use them there again, remove each such ACL, as with %s", removalCommand(e.denied[0]))
	}
}
