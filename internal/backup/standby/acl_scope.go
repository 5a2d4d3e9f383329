package standby

import (
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// The source's ACLs are about the source's data. The standby can also have topics that the source has no say in:
// its own, such as those of a registry, and those that were promoted earlier. These rules keep invariant 12:
//
//   - An ALLOW whose prefix or wildcard covers such a topic is created only as literal ACLs of the selected topics.
//     Until the first promotion, that also replaces one which was created before a service's topic appeared.
//   - A promotion creates the pattern itself if the only such topics were promoted earlier, and it allows nothing that
//     an operator has revoked. So a move in several steps ends with the same patterns as a move in one.
//   - A DENY that covers such a topic leaves a literal DENY on it when it is deleted.
//   - After the first promotion, an ACL that a writer has created and an operator has deleted is not created again.
//   - After the first promotion, a follower changes only the ACLs of followed topics, because the standby has
//     clients. The other changes wait for the next promotion, whose plan lists the deletions.

// aclScope says which topics of the standby get their ACLs from the source.
type aclScope struct {
	saved *savedState
	// selected are the topics that get the source's grants, and others the remaining ones, without the internal
	// topics of Kafka and of the standby. Both are in order.
	selected, others []string
	// ownServices are those of the others in which a registry or Connect of the standby keeps its state. It is empty
	// after the first promotion.
	ownServices []string
	// promoted are those of the others that were promoted by name and are still the same topics, and awaited those
	// that a promotion of chosen topics leaves to a later one.
	promoted, awaited []string
	isPromotion       bool
	// onlySelected leaves alone each ACL that is not about selected topics alone.
	onlySelected bool
}

// followerACLScope selects all topics that are followed, or are about to be.
func followerACLScope(saved *savedState, topics map[string]*topic, point state.Point) aclScope {
	selected := map[string]bool{}
	for _, t := range point.Topics {
		selected[t.Name] = isFollowable(t) && topics[t.Name] == nil && !saved.wasPromotedByName(t.Name)
	}
	for name, t := range topics {
		selected[name] = t.followed && !saved.wasPromotedByName(name)
	}
	s := newACLScope(saved, topics, selected)
	s.onlySelected = len(saved.promotions) > 0
	return s
}

// promotionACLScope selects the topics that a promotion opens, or has opened before an interruption.
func promotionACLScope(saved *savedState, topics map[string]*topic, point state.Point, of part) aclScope {
	selected := map[string]bool{}
	var awaited []string
	for _, inPoint := range point.Topics {
		t := topics[inPoint.Name]
		isOwn := t != nil && !t.followed && saved.topics[t.Name].ID != state.ID(t.ID)
		selected[inPoint.Name] = isFollowable(inPoint) && of.selects(inPoint.Name) && !isOwn
		if t != nil && t.followed && len(of.Topics) > 0 && !of.selects(t.Name) && !saved.isWholePromoted() {
			awaited = append(awaited, t.Name)
		}
	}
	s := newACLScope(saved, topics, selected)
	s.awaited = awaited
	s.isPromotion = true
	return s
}

func newACLScope(saved *savedState, topics map[string]*topic, selected map[string]bool) aclScope {
	s := aclScope{saved: saved}
	for _, name := range sorting.Keys(selected) {
		if selected[name] {
			s.selected = append(s.selected, name)
		}
	}
	s.others = slices.AppendSeq(sorting.Keys(topics), saved.promotedByName)
	s.others = slices.DeleteFunc(s.others, func(name string) bool { return selected[name] || isInternalTopic(name) })
	sorting.Sort(s.others)
	s.others = slices.Compact(s.others)
	for _, earlier := range saved.promotions {
		if !earlier.Deleted {
			isNoLongerTheSources := func(name string) bool {
				return selected[name] || (topics[name] != nil && !saved.hasReleased(topics, name))
			}
			s.promoted = append(s.promoted, slices.DeleteFunc(slices.Clone(earlier.Topics), isNoLongerTheSources)...)
		}
	}
	if len(saved.promotions) == 0 {
		s.ownServices = slices.DeleteFunc(slices.Clone(s.others), func(name string) bool { return topics[name].followed || !isServiceTopic(name) })
	}
	return s
}

func isInternalTopic(name string) bool {
	return kafka.IsInternalTopic(name) || name == kafka.RemoteLogMetadataTopic || kafka.IsStandbyTopic(name)
}

func (s aclScope) equal(other aclScope) bool {
	return slices.Equal(s.selected, other.selected) && slices.Equal(s.others, other.others) && s.onlySelected == other.onlySelected
}

func namesOneTopic(acl client.ACL) bool {
	return acl.ResourceType == "TOPIC" && acl.PatternType == "LITERAL" && acl.ResourceName != "*"
}

// covered returns those of some sorted topics that an ACL is about.
func covered(acl client.ACL, sorted []string) []string {
	if !namesOneTopic(acl) {
		return slices.DeleteFunc(slices.Clone(sorted), func(name string) bool { return !apply.Covers(acl, name) })
	}
	if _, found := slices.BinarySearch(sorted, acl.ResourceName); found {
		return []string{acl.ResourceName}
	}
	return nil
}

func literals(acl client.ACL, topics []string) []client.ACL {
	acls := make([]client.ACL, len(topics))
	for i, name := range topics {
		acls[i] = apply.Literal(acl, name)
	}
	return acls
}

// wasDeletedByOperator reports whether an ACL that the standby lacks was there when it had clients.
func (s aclScope) wasDeletedByOperator(missing client.ACL) bool {
	return len(s.saved.promotions) > 0 && s.saved.acls[state.ACL(missing)]
}

// revocations returns the ALLOWs that an operator has deleted.
func (s aclScope) revocations(present []client.ACL) (revoked []client.ACL) {
	exists := setOfACLs(present)
	for saved := range s.saved.acls {
		if acl := client.ACL(saved); acl.Permission == "ALLOW" && !exists[acl] && s.wasDeletedByOperator(acl) {
			revoked = append(revoked, acl)
		}
	}
	return revoked
}

// obstacles returns the topics that keep an ALLOW from being created now, and those of them that will still do so
// in the last promotion.
func (s aclScope) obstacles(acl client.ACL, revocations []client.ACL) (now, lasting []string) {
	isRevoked := func(name string) bool {
		return slices.ContainsFunc(revocations, func(revoked client.ACL) bool {
			sharesUsers := revoked.Principal == acl.Principal || revoked.Principal == "User:*" || acl.Principal == "User:*"
			return sharesUsers && apply.Covers(revoked, name)
		})
	}
	others := covered(acl, s.others)
	if namesOneTopic(acl) || len(others) == 0 {
		return others, others
	}
	lasting = slices.DeleteFunc(covered(acl, s.selected), func(name string) bool { return !isRevoked(name) })
	for _, name := range others {
		isPromoted := slices.Contains(s.promoted, name)
		switch {
		case isRevoked(name) || (!isPromoted && !slices.Contains(s.awaited, name)):
			lasting = append(lasting, name)
		case !isPromoted || !s.isPromotion:
			now = append(now, name)
		}
	}
	return append(now, lasting...), lasting
}

// confine returns what the standby may get in place of some ACLs that it lacks, and a sentence for each difference.
func (s aclScope) confine(missing, present []client.ACL) (allowed []client.ACL, warnings []string) {
	revocations := s.revocations(present)
	for _, acl := range missing {
		others, lasting := s.obstacles(acl, revocations)
		switch {
		case s.wasDeletedByOperator(acl):
			warnings = append(warnings, fmt.Sprintf("This ACL of the source has been deleted on the standby, and is not created again: %s", acl))
		case acl.Permission != "ALLOW" || len(others) == 0:
			allowed = append(allowed, acl)
		case !namesOneTopic(acl):
			copies := slices.DeleteFunc(literals(acl, covered(acl, s.selected)), s.wasDeletedByOperator)
			allowed = append(allowed, copies...)
			if len(lasting) > 0 || len(copies) > 0 {
				warnings = append(warnings, describeCopies(acl, lasting))
			}
		}
	}
	return allowed, warnings
}

// describeCopies says why a pattern is replaced by literal copies, and for how long.
func describeCopies(pattern client.ACL, lastingObstacles []string) string {
	if len(lastingObstacles) == 0 {
		return fmt.Sprintf("An ACL of the source covers both promoted and followed topics, so they have literal copies until the last of them is promoted: %s", pattern)
	}
	return fmt.Sprintf("An ACL of the source would also open other topics of the standby: %s. So each of the source's topics gets a literal "+
		"copy, and topics that are created later get none. If it should apply to all of them, create it on the standby: %s", listNames(lastingObstacles), pattern)
}

// aclPlan is the changes that bring the ACLs of a scope up to a point.
type aclPlan struct {
	missing, revoked []client.ACL
	// unapplied are the restrictions of the source that the standby lacks, and that this plan does not bring.
	unapplied []client.ACL
	warnings  []string
}

// plan compares the ACLs of a point with those that are present on the standby.
func (s aclScope) plan(point state.Access, present []client.ACL) (p aclPlan) {
	exists := setOfACLs(present)
	missing, revoked := s.saved.aclChanges(point, present)
	for _, inPoint := range point.ACLs {
		if acl := client.ACL(inPoint); exists[acl] && s.opensService(acl) {
			missing = append(missing, acl)
			revoked = append(revoked, acl)
		}
	}
	allowed, warnings := s.confine(missing, present)
	p.warnings = warnings
	wanted := map[client.ACL]bool{}
	for _, acl := range allowed {
		if !exists[acl] && !wanted[acl] && s.mayChange(acl) {
			p.missing = append(p.missing, acl)
		}
		wanted[acl] = true
	}
	isCopy := map[client.ACL]bool{}
	for _, acl := range missing {
		switch {
		case acl.Permission == "DENY" && (!wanted[acl] || !s.mayChange(acl)):
			p.unapplied = append(p.unapplied, acl)
		case acl.Permission == "ALLOW" && !wanted[acl]:
			for _, literal := range literals(acl, slices.Concat(covered(acl, s.selected), covered(acl, s.others))) {
				isCopy[literal] = true
			}
		}
	}
	for _, acl := range revoked {
		switch {
		case isCopy[acl]: // It stays saved even if an operator has deleted it, so that it is not created again.
		case !exists[acl]:
			p.revoked = append(p.revoked, acl)
		case s.mayChange(acl):
			p.revoke(s, acl)
		case acl.Permission == "ALLOW":
			p.unapplied = append(p.unapplied, acl)
		}
	}
	return p
}

// replaces reports whether the plan creates a pattern that allows all that a literal ACL does.
func (p *aclPlan) replaces(literal client.ACL) bool {
	return namesOneTopic(literal) && slices.ContainsFunc(p.missing, func(pattern client.ACL) bool {
		return apply.Covers(pattern, literal.ResourceName) && apply.Literal(pattern, literal.ResourceName) == literal
	})
}

// opensService reports whether a writer has created a pattern that allows access to the topic of a service.
func (s aclScope) opensService(acl client.ACL) bool {
	_, isOfWriter := s.saved.acls[state.ACL(acl)]
	return isOfWriter && acl.Permission == "ALLOW" && !namesOneTopic(acl) && len(covered(acl, s.ownServices)) > 0
}

func (s aclScope) mayChange(acl client.ACL) bool {
	return !s.onlySelected || (len(covered(acl, s.selected)) > 0 && len(covered(acl, s.others)) == 0)
}

// revoke deletes an ACL that the standby has, without opening any other topic.
func (p *aclPlan) revoke(s aclScope, acl client.ACL) {
	others := covered(acl, s.others)
	if acl.Permission == "DENY" {
		if namesOneTopic(acl) && len(others) > 0 {
			return
		}
		p.missing = append(p.missing, literals(acl, others)...)
	}
	p.revoked = append(p.revoked, acl)
}
