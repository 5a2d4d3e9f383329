package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
)

// ImportKeyPrefix begins the topic keys that belong to the import, and not to the source's configuration.
const ImportKeyPrefix = restoreKeyPrefix

// FollowerState is one reading of a standby's saved state. It says what a follower makes of a point, for those who check that.
type FollowerState struct{ saved *savedState }

// ReadFollowerState fails unless a follower has begun a point in the cluster, and can go on.
func ReadFollowerState(ctx context.Context, cluster *inspect.Cluster) (FollowerState, error) {
	saved, err := readSavedState(ctx, cluster)
	switch {
	case errors.Is(err, errNoState):
		return FollowerState{}, fmt.Errorf("%w; --bootstrap-server must name the cluster that barnabas standby writes to", err)
	case err != nil:
		return FollowerState{}, err
	case saved.standby.Point == 0:
		return FollowerState{}, errors.New("the follower has not begun a restore point yet")
	case saved.isWholePromoted():
		return FollowerState{}, errors.New("the cluster has been promoted, and follows no backup; barnabas cluster lost-records compares it with its source")
	}
	return FollowerState{saved: saved}, nil
}

// CheckBackup refuses another backup than the followed one.
func (f FollowerState) CheckBackup(backup *journal.Reader) error {
	return checkPoint(f.saved, backup, backup.Newest())
}

// Point returns the last point that a follower has begun to apply.
func (f FollowerState) Point() int64 { return f.saved.standby.Point }

// HasApplied reports whether the round of a point is over, with or without failures.
func (f FollowerState) HasApplied(point state.Header) bool {
	return f.Point() > point.Number || !f.saved.standby.CompleteUpTo.Before(point.Began)
}

// LastCopy returns the last copy of the backup from which a partition is loaded, or zero. A point with another one has
// another history.
func (f FollowerState) LastCopy(topic string, partition int32) state.Copy {
	extents := f.saved.topics[topic].Extents[partition]
	if len(extents) == 0 {
		return 0
	}
	return extents[len(extents)-1].Copy
}

// IsPromoted reports whether a promotion has taken a topic's name.
func (f FollowerState) IsPromoted(name string) bool { return f.saved.wasPromotedByName(name) }

// Follows reports whether a topic of a point belongs on the standby.
func (f FollowerState) Follows(t state.Topic) bool { return isFollowable(t) && !f.IsPromoted(t.Name) }

// FollowsAccess reports whether the follower still applies all ACLs and quotas.
func (f FollowerState) FollowsAccess() bool { return len(f.saved.promotions) == 0 }

// SkipsACLs reports whether the follower is told to leave ACLs alone.
func (f FollowerState) SkipsACLs() bool { return f.saved.standby.SkipACLs }

// FollowerRules says what a follower gives the standby in place of the source's configurations and ACLs.
type FollowerRules struct {
	saved      *savedState
	topics     map[string]*topic
	configurer restore.TopicConfigurer
}

// ReadRules reads the topics and the defaults of the standby, on which the rules depend.
func (f FollowerState) ReadRules(ctx context.Context, cluster *inspect.Cluster) (r FollowerRules, err error) {
	r.saved = f.saved
	r.topics, err = readTopics(ctx, cluster, nil)
	if err != nil {
		return r, err
	}
	r.configurer, err = restore.NewTopicConfigurer(ctx, cluster)
	return r, err
}

// TopicConfigs returns the keys that a topic of a point should have on the standby, and sentences about the values that
// the standby refuses.
func (r FollowerRules) TopicConfigs(ctx context.Context, t state.Topic) (configs map[string]string, refused []string, err error) {
	return r.configurer.Configs(ctx, t, r.saved.standby.Configs)
}

// ACLChanges returns the ACLs that the standby lacks at a point, and those that it still has from earlier points. The
// sentences are about those that it gets in another form.
func (r FollowerRules) ACLChanges(point state.Point, present []client.ACL) (missing, revoked []client.ACL, replaced []string) {
	plan := followerACLScope(r.saved, r.topics, point).plan(point.Access, present)
	return plan.missing, slices.DeleteFunc(plan.revoked, func(acl client.ACL) bool { return !slices.Contains(present, acl) }), plan.warnings
}

// DifferingQuotas returns the quotas in which the standby differs from a point, apart from additional ones of its own.
func (f FollowerState) DifferingQuotas(point state.Access, present []client.ClientQuotas) ([]apply.Quota, error) {
	changes, differing, err := apply.PlanQuotas(present, point.Quotas, f.saved.quotas)
	for quota := range changes {
		differing = append(differing, quota)
	}
	return differing, err
}
