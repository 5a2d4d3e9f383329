package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// access is the settings of the backup that the target lacks.
type access struct {
	acls   []client.ACL
	quotas apply.QuotaChanges
	groups client.ConfigChanges
	// defaults are the dynamic defaults of all brokers.
	defaults []client.ConfigChange
	// producerIDFloor is the lowest producer id that the target may issue, or zero.
	producerIDFloor kafka.ProducerID
}

// accessPlanner compares the settings of a resolved point with the target's, and adds what that lacks to access.
type accessPlanner struct {
	*resolution
	access *access
}

func (p *Plan) accessPlanner() *accessPlanner {
	return &accessPlanner{resolution: &p.resolution, access: &p.access}
}

func (r *accessPlanner) planAccess(ctx context.Context) error {
	switch err := runSteps(ctx, r.planProducerIDs, r.planACLs); {
	case err != nil:
		return err
	case len(r.options.Topics) == 0:
		return errors.Join(r.planDefaults(ctx), r.planQuotas(ctx), r.planGroupConfigs(ctx, r.point.ConfiguredGroups()), r.planUsers(ctx))
	case r.options.Rules.settingsWithTopics:
		return errors.Join(r.planDefaults(ctx), r.planGroupConfigs(ctx, r.groupsOfTopics()), r.planUsers(ctx))
	}
	return nil
}

// wantedACLs returns the ACLs that the target should get. For the whole cluster, those are all ACLs of the point.
// For selected topics, they are the ACLs that applied to those topics. A prefix or a wildcard could also open
// other topics of the target, so each becomes a literal ACL of the topic's name in the target, unless the
// rules keep the patterns.
func (r *accessPlanner) wantedACLs() []client.ACL {
	var wanted []client.ACL
	for _, saved := range r.point.Access.ACLs {
		acl := client.ACL(saved)
		if r.options.Rules.omits(acl) {
			continue
		}
		if len(r.options.Topics) == 0 {
			wanted = append(wanted, acl)
			continue
		}
		for _, t := range r.Topics {
			if apply.Covers(acl, t.Source) && r.options.Rules.keepsACLPatterns {
				wanted = append(wanted, acl)
			} else if apply.Covers(acl, t.Source) {
				wanted = append(wanted, apply.Literal(acl, t.Name))
			}
		}
	}
	return wanted
}

// planACLsInPlace plans the ACLs of selected topics that return to their own cluster. Deleting a topic does not
// delete its ACLs, so the cluster still has the current ones, whereas those of the backup could grant what has
// been revoked since. No ACL of the backup is therefore restored. A topic that gets a new name gets literal copies
// of the current ACLs of its old name.
func (r *accessPlanner) planACLsInPlace(present []client.ACL) {
	for _, t := range r.Topics {
		for _, acl := range present {
			copied := apply.Literal(acl, t.Name)
			coversOnlyOldName := apply.Covers(acl, t.Source) && !apply.Covers(acl, t.Name)
			if coversOnlyOldName && !slices.Contains(present, copied) && !slices.Contains(r.access.acls, copied) {
				r.access.acls = append(r.access.acls, copied)
			}
			coversOnlyNewName := apply.Covers(acl, t.Name) && !apply.Covers(acl, t.Source)
			if coversOnlyNewName && !slices.Contains(present, apply.Literal(acl, t.Source)) && !t.createdEarlier {
				r.Warn("An ACL that does not apply to topic %s applies to %s: %s", t.Source, t.Name, acl)
			}
		}
		for _, saved := range r.point.Access.ACLs {
			if acl := client.ACL(saved); apply.Covers(acl, t.Source) && !slices.Contains(present, acl) {
				r.Warn("An ACL of topic %s has been deleted since the restore point, and is not restored: %s", t.Source, acl)
			}
		}
	}
	r.ACLs = len(r.access.acls)
}

func (r *accessPlanner) planACLs(ctx context.Context) error {
	if r.options.SkipACLs {
		r.Warn("No ACL is restored. The target's own ACLs decide who may read the topics.")
		return nil
	}
	inPlace := r.inPlace && len(r.options.Topics) > 0
	if r.point.Access.ACLsUnknown && !inPlace {
		r.Problem("Restore point %d has no ACLs, because the backup could not read them. Choose another, or create them and use --skip-acls.", r.Generation)
	}
	wanted := r.wantedACLs()
	present, err := r.options.Cluster.Admin.DescribeACLs(ctx, client.ACLFilter{})
	if errors.Is(err, kerr.SecurityDisabled) {
		if len(wanted) > 0 {
			r.Problem("The backup has ACLs to restore, and the target has no authorizer, so every client could read the records. Set authorizer.class.name, or use --skip-acls.")
		} else if r.point.Access.Authorizer {
			r.Problem("The source had an authorizer, and the target has no authorizer, so every client could read the records. Set authorizer.class.name, or use --skip-acls.")
		}
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the target's ACLs: %w", err)
	}
	if inPlace {
		r.planACLsInPlace(present)
		return nil
	}
	r.warnOfDefaultAccess(slices.Concat(wanted, present))
	r.warnOfDeniedWrites(wanted)
	missing := map[client.ACL]bool{}
	for _, acl := range wanted {
		missing[acl] = true
	}
	for _, acl := range present {
		r.warnOfWiderAccess(acl, missing)
	}
	for _, acl := range present {
		delete(missing, acl)
	}
	r.access.acls = sortedACLs(missing)
	r.confineACLs(present)
	r.ACLs = len(r.access.acls)
	return nil
}

func sortedACLs(set map[client.ACL]bool) []client.ACL {
	return sorting.KeysFunc(set, func(a, b client.ACL) int { return strings.Compare(a.String(), b.String()) })
}

func (r *accessPlanner) confineACLs(present []client.ACL) {
	confine := r.options.Rules.confineACLs
	if confine == nil {
		return
	}
	allowed, warnings := confine(r.access.acls, present)
	r.Warnings = append(r.Warnings, warnings...)
	missing := map[client.ACL]bool{}
	for _, acl := range allowed {
		missing[acl] = true
	}
	for _, acl := range present {
		delete(missing, acl)
	}
	r.access.acls = sortedACLs(missing)
}

// warnOfDefaultAccess names the topics that none of the target's future ACLs applies to, if the target
// may open them. It is only a warning, because neither cluster shows the value of the key.
func (r *accessPlanner) warnOfDefaultAccess(acls []client.ACL) {
	if !r.point.Access.Authorizer || !r.brokers.MayAllowIfNoACL {
		return
	}
	var open []string
	for _, t := range r.Topics {
		if !slices.ContainsFunc(acls, func(acl client.ACL) bool { return apply.Covers(acl, t.Name) }) {
			open = append(open, t.Name)
		}
	}
	if len(open) > 0 {
		r.Warn("The target sets allow.everyone.if.no.acl.found, and brokers do not show its value. If it is true, EVERY CLIENT CAN READ these topics, which have no ACL: %s. "+
			"Check that it is false or as in the source, or create ACLs first.", strings.Join(open, ", "))
	}
}

// warnOfDeniedWrites points out ACLs that were probably meant to stop only the source's producers, as those
// of a planned "cluster promote" are. That also denies the use of groups.
func (r *accessPlanner) warnOfDeniedWrites(acls []client.ACL) {
	var names, groups []string
	for _, acl := range acls {
		deniesAllUsers := acl.Permission == "DENY" && acl.Principal == "User:*" && acl.Host == "*"
		if deniesAllUsers && acl.ResourceType == "TOPIC" && acl.Operation == "WRITE" {
			names = append(names, acl.ResourceName)
		}
		if deniesAllUsers && acl.ResourceType == "GROUP" && acl.Operation == "READ" {
			groups = append(groups, acl.ResourceName)
		}
	}
	if len(groups) > 0 {
		r.Warn("The backup has ACLs that deny READ on groups to all users, as after a planned barnabas cluster promote, and the target gets them too. "+
			"Delete them before you start the consumers. Their groups are: %s.", listNames(groups))
	}
	if len(names) > 0 {
		r.Warn("The backup has ACLs that deny WRITE to all users, as after a planned barnabas cluster promote, and the target gets them too. "+
			"Delete them before you start the producers. Their topics are: %s.", listNames(names))
	}
}

// warnOfWiderAccess points out an ACL of the target that allows more than the backup did.
func (r *accessPlanner) warnOfWiderAccess(acl client.ACL, wanted map[client.ACL]bool) {
	if acl.Permission != "ALLOW" || wanted[acl] || isCopyOfPattern(acl, wanted) {
		return
	}
	if i := slices.IndexFunc(r.Topics, func(t *Topic) bool { return apply.Covers(acl, t.Name) && !wanted[apply.Literal(acl, t.Name)] }); i >= 0 {
		r.Warn("An ACL of the target that the backup does not have applies to topic %s: %s", r.Topics[i].Name, acl)
	}
}

// isCopyOfPattern reports whether a literal ACL says about its topic what a wanted prefix or wildcard says.
func isCopyOfPattern(acl client.ACL, wanted map[client.ACL]bool) bool {
	if acl.PatternType != "LITERAL" {
		return false
	}
	prefixed := acl
	prefixed.PatternType = "PREFIXED"
	for length := range len(acl.ResourceName) {
		prefixed.ResourceName = acl.ResourceName[:length+1]
		if wanted[prefixed] {
			return true
		}
	}
	return wanted[apply.Literal(acl, "*")]
}

func (r *accessPlanner) planQuotas(ctx context.Context) error {
	if len(r.point.Access.Quotas) == 0 {
		return nil
	}
	described, err := r.options.Cluster.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{})
	if err != nil {
		return fmt.Errorf("read the target's quotas: %w", err)
	}
	r.access.quotas, _, err = apply.PlanQuotas(described, r.point.Access.Quotas, nil)
	r.Quotas = len(r.access.quotas)
	return err
}

func (r *accessPlanner) planGroupConfigs(ctx context.Context, groups map[string]state.Group) error {
	present, err := r.options.Cluster.Configs(ctx, client.GroupConfigs, sorting.Keys(groups))
	if err != nil {
		return fmt.Errorf("read the configurations of the target's groups: %w", err)
	}
	r.access.groups = client.ConfigChanges{}
	for id, g := range groups {
		for key, value := range g.Configs {
			if _, set := present[id].Own[key]; !set {
				resource := client.GroupConfigs(id)
				r.access.groups[resource] = append(r.access.groups[resource], client.Set(key, value))
				r.GroupConfigs++
			}
		}
	}
	if len(r.access.groups) == 0 {
		return nil
	}
	if err := r.options.Cluster.Admin.ValidateOnly().AlterConfigs(ctx, r.access.groups); err != nil {
		r.Problem("The target refuses the configuration of a group. Set that key in the target first: %v", err)
	}
	return nil
}

func (r *accessPlanner) planUsers(ctx context.Context) error {
	if len(r.point.Access.Users) == 0 {
		return nil
	}
	present, err := r.options.Cluster.Admin.DescribeUserSCRAMCredentials(ctx)
	if err != nil {
		return fmt.Errorf("read the target's SCRAM users: %w", err)
	}
	for _, name := range r.point.Access.Users {
		if !slices.ContainsFunc(present, func(u client.SCRAMUser) bool { return u.Name == name }) {
			r.Users = append(r.Users, name)
		}
	}
	return nil
}

func (e *execution) applyAccess(ctx context.Context) error {
	if floor := e.access.producerIDFloor; floor > 0 {
		e.options.Progress("raising the producer ids")
		if err := apply.RaiseProducerIDs(ctx, e.options.Cluster, floor); err != nil {
			return err
		}
	}
	e.options.Progress("creating ACLs and quotas")
	admin := e.options.Cluster.Admin
	if len(e.access.defaults) > 0 {
		if err := admin.AlterConfigs(ctx, client.ConfigChanges{client.BrokerConfigs(""): e.access.defaults}); err != nil {
			return fmt.Errorf("set the cluster's defaults: %w", err)
		}
	}
	if err := apply.ACLs(ctx, admin, apply.ACLChanges{Missing: e.access.acls, Subject: "the ACLs"}); err != nil {
		return err
	}
	if err := apply.Quotas(ctx, admin, e.access.quotas); err != nil {
		return fmt.Errorf("set the quotas: %w", err)
	}
	if len(e.access.groups) == 0 {
		return nil
	}
	if err := admin.AlterConfigs(ctx, e.access.groups); err != nil {
		return fmt.Errorf("configure the groups: %w", err)
	}
	return nil
}

// groupsOfTopics returns the groups whose configurations come with the selected topics.
func (r *accessPlanner) groupsOfTopics() map[string]state.Group {
	groups := map[string]state.Group{}
	for _, t := range r.Topics {
		for _, id := range t.groups() {
			if group := r.point.Groups[id]; len(group.Configs) > 0 {
				groups[id] = group
			}
		}
	}
	return groups
}
