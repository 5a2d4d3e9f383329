package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
)

// readACLs reads the ACLs and sorts them, as readQuotas and readUsers sort their results. The same entries in another
// order would count as a change, and cause a new point.
func (a *admin) readACLs(ctx context.Context, s *settings) {
	acls, err := a.Admin.DescribeACLs(ctx, client.ACLFilter{})
	s.access.Authorizer = !errors.Is(err, kerr.SecurityDisabled)
	if s.access.Authorizer && !a.checkSetting(s, ACLs, "the ACLs", err) {
		s.access.ACLsUnknown = s.access.ACLs == nil
		if errors.Is(err, client.ErrClusterAuthorization) && !a.acceptsDenial(ACLs, err) {
			s.lack("the groups that the principal may not describe", errors.New("listing all needs DESCRIBE on the cluster"))
		}
		return
	}
	s.access.ACLsUnknown = false
	s.access.ACLs = nil
	for _, acl := range slices.DeleteFunc(acls, adminops.IsUserMark) {
		s.access.ACLs = append(s.access.ACLs, state.ACL(acl))
	}
	sorting.SortFunc(s.access.ACLs, func(a, b state.ACL) int {
		return cmp.Or(cmp.Compare(a.ResourceType, b.ResourceType), cmp.Compare(a.ResourceName, b.ResourceName), cmp.Compare(a.PatternType, b.PatternType),
			cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Permission, b.Permission))
	})
}

func (a *admin) readQuotas(ctx context.Context, s *settings) {
	quotas, err := a.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{})
	if !a.checkSetting(s, Quotas, "the quotas", err) {
		return
	}
	byEntity := map[string]state.Quota{}
	for _, q := range quotas {
		var entity strings.Builder
		for _, kind := range sorting.Keys(q.Entity) {
			fmt.Fprintf(&entity, "%s %t %q", kind, q.Entity[kind] != nil, ptr.Value(q.Entity[kind]))
		}
		byEntity[entity.String()] = state.Quota{Entity: q.Entity, Values: q.Values}
	}
	s.access.Quotas = nil
	for _, entity := range sorting.Keys(byEntity) {
		s.access.Quotas = append(s.access.Quotas, byEntity[entity])
	}
}

func (a *admin) readUsers(ctx context.Context, s *settings) {
	users, err := a.Admin.DescribeUserSCRAMCredentials(ctx)
	if !a.checkSetting(s, Users, "the names of the SCRAM users", err) {
		return
	}
	s.access.Users = nil
	for _, user := range users {
		s.access.Users = append(s.access.Users, user.Name)
	}
	sorting.Sort(s.access.Users)
}

// findHiddenTopics records a lack if there may be topics that the backup has no permission to describe.
func (a *admin) findHiddenTopics(ctx context.Context, s *settings, listed map[string]inspect.Topic) {
	hidden, err := a.HiddenTopics(ctx, s.access.ACLs, listed, func(name string) bool { return !isInternal(name) && a.scope.includes(name) })
	if !s.checkRead(state.LacksHiddenTopics, err) {
		return
	}
	if slices.Contains(hidden, inspect.AbsentTopic) {
		s.lack(state.LacksHiddenTopics, errors.New("listing all needs DESCRIBE on the topic *"))
		return
	}
	for _, name := range hidden {
		s.lack(state.LacksHiddenTopic+name, errors.New("the principal may not describe it"))
	}
}
