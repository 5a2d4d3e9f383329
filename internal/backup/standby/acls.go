package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// The follower saves each ACL and quota before it creates it, and changes or deletes only those. It creates DENY
// ACLs and deletes ALLOW ACLs first, so that an interruption grants nothing. After the first promotion of any topic
// the standby has clients of its own, so its quotas then change only in further promotions. aclScope has the rules
// for its ACLs.

// followAccess applies ACLs and quotas if the point has changed them. A refusal does not stop the round,
// because the topics that it concerns are closed to readers.
func (r *round) followAccess(ctx context.Context) error {
	if !r.followsAccess {
		return nil
	}
	scope := r.aclScope()
	if r.access != nil && reflect.DeepEqual(r.access.Access, r.point.Access) && r.access.scope.equal(scope) {
		r.warnings = append(r.warnings, r.access.warnings...)
		return nil
	}
	r.access = nil
	earlierWarnings := len(r.warnings)
	steps := []func(context.Context) error{r.followACLs, r.followQuotas}
	if scope.onlySelected {
		steps = steps[:1]
	}
	for _, step := range steps {
		if err := step(ctx); isRefusal(err) {
			r.fail("The standby refuses to %v", err)
		} else if err != nil {
			return err
		}
	}
	if len(r.failures) == 0 {
		r.access = &appliedAccess{Access: r.point.Access, scope: scope, warnings: slices.Clone(r.warnings[earlierWarnings:])}
	}
	return nil
}

func (r *round) aclScope() aclScope {
	if r.grantsOnlySelected {
		return promotionACLScope(r.saved, r.topics, r.point, r.promotes)
	}
	return followerACLScope(r.saved, r.topics, r.point)
}

// omitsACL reports whether an ACL of the source stays away from the standby: the denial of a planned
// promotion (invariant 7), or one that names a promoted topic (invariant 5).
func (s *savedState) omitsACL(acl client.ACL) bool {
	namesTopic := acl.ResourceType == "TOPIC" && acl.PatternType == "LITERAL"
	return s.denials[state.ACL(acl)] || (namesTopic && s.wasPromotedByName(acl.ResourceName))
}

// aclChanges returns the ACLs of a point that the standby lacks, and those that a writer has created and the point lacks.
func (s *savedState) aclChanges(point state.Access, present []client.ACL) (missing, revoked []client.ACL) {
	exists := setOfACLs(present)
	wanted := map[state.ACL]bool{}
	for _, acl := range point.ACLs {
		wanted[acl] = true
		if !exists[client.ACL(acl)] && !s.omitsACL(client.ACL(acl)) {
			missing = append(missing, client.ACL(acl))
		}
	}
	for acl := range s.acls {
		if !wanted[acl] && !s.omitsACL(client.ACL(acl)) {
			revoked = append(revoked, client.ACL(acl))
		}
	}
	sorting.SortFunc(revoked, func(a, b client.ACL) int { return cmp.Compare(a.String(), b.String()) })
	return missing, revoked
}

func (r *round) followACLs(ctx context.Context) error {
	if r.skipACLs || r.point.Access.ACLsUnknown {
		return nil
	}
	present, err := r.cluster.Admin.DescribeACLs(ctx, client.ACLFilter{})
	if errors.Is(err, kerr.SecurityDisabled) {
		if r.point.Access.Authorizer {
			r.warn("The source has an authorizer and the standby has none, so a promotion needs --skip-acls. Set authorizer.class.name on the standby, or skip.acls=true.")
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("list its ACLs: %w", err)
	}
	plan := r.aclScope().plan(r.point.Access, present)
	r.warnings = append(r.warnings, plan.warnings...)
	saveAs := func(value any) func(context.Context, []client.ACL) error {
		return func(ctx context.Context, acls []client.ACL) error {
			return hideRefusal(r.save(ctx, aclRecords(kindACL, acls, value)...))
		}
	}
	err = apply.ACLs(ctx, r.cluster.Admin, apply.ACLChanges{
		Missing: plan.missing, Revoked: plan.revoked, Subject: "ACLs",
		BeforeCreate: saveAs(false), AfterDelete: saveAs(nil),
	})
	if err == nil && len(plan.missing) > 0 {
		present, err = awaitACLs(ctx, r.cluster, plan.missing)
	}
	if err != nil {
		return err
	}
	// An ACL counts as created once a broker has shown it. If it is gone later, an operator has deleted it.
	return saveAs(true)(ctx, slices.DeleteFunc(present, func(acl client.ACL) bool {
		isCreated, isSaved := r.saved.acls[state.ACL(acl)]
		return isCreated || !isSaved
	}))
}

// awaitACLs returns the ACLs of a cluster when they include some new ones.
func awaitACLs(ctx context.Context, cluster *inspect.Cluster, created []client.ACL) (present []client.ACL, err error) {
	err = await(ctx, cluster, func() error {
		present, err = cluster.Admin.DescribeACLs(ctx, client.ACLFilter{})
		if err != nil {
			return fmt.Errorf("list its ACLs: %w", err)
		}
		exists := setOfACLs(present)
		if slices.ContainsFunc(created, func(acl client.ACL) bool { return !exists[acl] }) {
			return errNotVisible
		}
		return nil
	})
	return present, err
}

func setOfACLs(acls []client.ACL) map[client.ACL]bool {
	set := make(map[client.ACL]bool, len(acls))
	for _, acl := range acls {
		set[acl] = true
	}
	return set
}

// aclRecords returns the changes that save some ACLs under a kind, or forget them if the value is nil.
func aclRecords(kind string, acls []client.ACL, value any) []change {
	changes := make([]change, len(acls))
	for i, acl := range acls {
		changes[i] = change{kind: kind, subject: state.ACL(acl), value: value}
	}
	return changes
}

// hideRefusal removes the Kafka error code from a refused write of the saved state. followAccess goes on after a
// refusal, but this one must end the session, because the state in memory already has the change that the standby
// has refused.
func hideRefusal(err error) error {
	if isRefusal(err) {
		return errors.New(err.Error())
	}
	return err
}
