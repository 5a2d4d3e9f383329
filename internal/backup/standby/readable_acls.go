package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/sorting"
)

// If the source has an authorizer, a topic is readable only while the standby protects it too. That is judged by the
// ACLs that the standby has, and not by whether this round has applied any: the standby may have refused one, and
// after the first promotion of a topic the follower changes only some.

// protectionMaxAge is how long a follower relies on what it has read about the standby's ACLs, which an operator can change.
const protectionMaxAge = 30 * time.Second

// protection is what a session has read about the standby's access control.
type protection struct {
	readAt time.Time
	// after is what the session had applied at that time.
	after *appliedAccess
	// denied is set if the follower may not list the ACLs.
	denied          bool
	hasAuthorizer   bool
	mayAllowIfNoACL bool
	acls            []client.ACL
}

func readProtection(ctx context.Context, cluster *inspect.Cluster) (protection, error) {
	p := protection{readAt: time.Now()}
	acls, err := cluster.Admin.DescribeACLs(ctx, client.ACLFilter{})
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return p, nil
	case isRefusal(err):
		p.denied = true
		return p, nil
	case err != nil:
		return protection{}, fmt.Errorf("list the standby's ACLs: %w", err)
	}
	brokers, err := cluster.Brokers(ctx)
	if err != nil {
		return protection{}, fmt.Errorf("describe the standby's brokers: %w", err)
	}
	p.hasAuthorizer = true
	p.mayAllowIfNoACL = brokers.MayAllowIfNoACL || !brokers.Described
	p.acls = acls
	return p, nil
}

// The reasons for which a topic is unprotected.
const (
	aclsDenied   = "the follower may not list the standby's ACLs. Give it DESCRIBE on the cluster"
	noAuthorizer = "the source has an authorizer and the standby has none. Set authorizer.class.name on the standby, or read.without.acls=true in the follower's file"
	noACL        = "they have no ACL, and the standby may have allow.everyone.if.no.acl.found=true. Remove that setting, create ACLs, or set read.without.acls=true in the follower's file"
	aclsDiffer   = "the standby lacks some of their ACLs, or has ACLs that the source has deleted. Make the ACLs equal, or set skip.acls=true to manage them yourself"
)

// aclComparison judges the standby's ACLs against those of a point.
type aclComparison struct {
	protection
	// differing are the ACLs that the standby should have and lacks, or should have lost and has.
	differing []client.ACL
	// acceptsOpen is Options.ReadWithoutACLs.
	acceptsOpen bool
}

// whyUnprotected returns one of the reasons, or "" if a topic may be read.
func (c aclComparison) whyUnprotected(topic string) string {
	covers := func(acl client.ACL) bool { return apply.Covers(acl, topic) }
	switch {
	case slices.ContainsFunc(c.differing, covers):
		return aclsDiffer
	case c.denied:
		return aclsDenied
	case c.acceptsOpen:
		return ""
	case !c.hasAuthorizer:
		return noAuthorizer
	case c.mayAllowIfNoACL && !slices.ContainsFunc(c.acls, covers):
		return noACL
	}
	return ""
}

// compare leaves the standby's ACLs to the operator if the follower does.
func (p protection) compare(r *round) aclComparison {
	c := aclComparison{protection: p, acceptsOpen: r.readsWithoutACLs}
	if r.skipACLs || r.point.Access.ACLsUnknown || !p.hasAuthorizer {
		return c
	}
	plan := r.aclScope().plan(r.point.Access, p.acls)
	exists := setOfACLs(p.acls)
	revoked := slices.DeleteFunc(plan.revoked, func(acl client.ACL) bool { return !exists[acl] })
	c.differing = slices.Concat(plan.missing, revoked, plan.unapplied)
	return c
}

// findUnprotected returns those of some topics that must stay closed, and warns of them.
func (p *protection) findUnprotected(ctx context.Context, r *round, topics []*topic) (map[*topic]bool, error) {
	if !r.point.Access.Authorizer || len(topics) == 0 {
		return nil, nil
	}
	if err := p.refresh(ctx, r); err != nil {
		return nil, err
	}
	comparison := p.compare(r)
	unprotected := map[*topic]bool{}
	names := map[string][]string{}
	for _, t := range topics {
		if reason := comparison.whyUnprotected(t.Name); reason != "" {
			unprotected[t] = true
			names[reason] = append(names[reason], t.Name)
		}
	}
	for _, reason := range sorting.Keys(names) {
		r.warn("Clients cannot read these topics on the standby: %s. The reason is that %s.", listNames(names[reason]), reason)
	}
	return unprotected, nil
}

// refresh reads the standby again if the session has applied ACLs since, or has failed to. It waits a moment for a broker
// that does not show them yet, because that would close their topics.
func (p *protection) refresh(ctx context.Context, r *round) error {
	isNewlyApplied := r.access != nil && r.access != p.after
	if r.access != nil && !isNewlyApplied && time.Since(p.readAt) < protectionMaxAge {
		return nil
	}
	deadline := time.Now().Add(aclVisibilityTimeout)
	return await(ctx, r.cluster, func() (err error) {
		*p, err = readProtection(ctx, r.cluster)
		if err != nil {
			return err
		}
		p.after = r.access
		if isNewlyApplied && len(p.compare(r).differing) > 0 && time.Now().Before(deadline) {
			return errNotVisible
		}
		return nil
	})
}

// aclVisibilityTimeout limits that wait, because some differences last.
const aclVisibilityTimeout = time.Second
