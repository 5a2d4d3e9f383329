package compare

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/adminconn"
)

// settings is one reading of all that the standby has besides records.
type settings struct {
	follower standby.FollowerState
	// selected is Options.Topics.
	selected []string
	topics   map[string]inspect.Topic
	configs  map[string]inspect.Config
	rules    standby.FollowerRules
	// hasAuthorizer is false if the standby cannot have ACLs.
	hasAuthorizer bool
	acls          []client.ACL
	quotas        []client.ClientQuotas
	positions     *positions
}

func readSettings(ctx context.Context, o Options, follower standby.FollowerState) (s *settings, err error) {
	s = &settings{follower: follower, selected: o.Topics}
	s.topics, err = o.Cluster.Topics(ctx)
	if err != nil {
		return nil, err
	}
	s.configs, err = o.Cluster.Configs(ctx, client.TopicConfigs, slices.DeleteFunc(slices.Collect(maps.Keys(s.topics)), func(name string) bool { return !s.selects(name) }))
	for _, failure := range adminconn.SplitErrors(err) {
		if !errors.Is(failure, client.ErrUnknownTopic) {
			return nil, fmt.Errorf("read the configurations of the topics: %w", failure)
		}
	}
	s.rules, err = follower.ReadRules(ctx, o.Cluster)
	if err != nil {
		return nil, err
	}
	s.positions, err = readPositions(ctx, o.Cluster, s.followedTopics())
	if err != nil {
		return nil, fmt.Errorf("read the positions of the groups: %w", err)
	}
	if !s.comparesAccess() {
		return s, nil
	}
	s.quotas, err = o.Cluster.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{})
	if err != nil {
		return nil, fmt.Errorf("list the quotas: %w", err)
	}
	if follower.SkipsACLs() {
		return s, nil
	}
	s.acls, err = o.Cluster.Admin.DescribeACLs(ctx, client.ACLFilter{})
	s.hasAuthorizer = err == nil
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		return nil, fmt.Errorf("list the ACLs: %w", err)
	}
	return s, nil
}

func (s *settings) selects(name string) bool {
	return (len(s.selected) == 0 || slices.Contains(s.selected, name)) && !s.follower.IsPromoted(name)
}

func (s *settings) comparesAccess() bool { return len(s.selected) == 0 && s.follower.FollowsAccess() }

// wantedTopics returns the topics of a point that the standby should follow, as far as they are compared.
func (s *settings) wantedTopics(point state.Point) map[state.ID]state.Topic {
	wanted := maps.Clone(point.Topics)
	maps.DeleteFunc(wanted, func(_ state.ID, t state.Topic) bool { return !s.follower.Follows(t) || !s.selects(t.Name) })
	return wanted
}

// followedTopics returns the compared topics of the standby, by the ids of their sources.
func (s *settings) followedTopics() map[state.ID]inspect.Topic {
	followed := map[state.ID]inspect.Topic{}
	for name, config := range s.configs {
		if source, isFollowed := config.FollowedTopic(); isFollowed {
			followed[state.ID(source)] = s.topics[name]
		}
	}
	return followed
}

// describe adds the counts to a report, and names what is not compared (invariant 2).
func (s *settings) describe(ctx context.Context, point state.Point, report *Report) error {
	note := func(format string, names []string) {
		if len(names) > 0 {
			report.Notes = append(report.Notes, fmt.Sprintf(format, listNames(names)))
		}
	}
	for _, name := range s.selected {
		if _, t, exists := point.TopicNamed(name); !exists || !s.follower.Follows(t) {
			return fmt.Errorf("the standby follows no topic %s at restore point %d", name, point.Number)
		}
	}
	var uncopied, promoted, deleted []string
	wanted := s.wantedTopics(point)
	for _, t := range wanted {
		_, refused, err := s.rules.TopicConfigs(ctx, t)
		if err != nil {
			return fmt.Errorf("check the configuration of topic %s: %w", t.Name, err)
		}
		report.Notes = append(report.Notes, refused...)
		report.Topics++
		report.Partitions += int(t.Partitions)
		if t.Kind != state.Copied {
			uncopied = append(uncopied, t.Name)
		}
	}
	for name := range s.topics {
		if len(s.selected) == 0 && s.follower.IsPromoted(name) {
			promoted = append(promoted, name)
		}
	}
	for source, t := range s.followedTopics() {
		if _, exists := point.Topics[source]; !exists {
			deleted = append(deleted, t.Name)
		}
	}
	note("The backup has no records of these topics, and so neither has the standby: %s.", uncopied)
	note("These topics are promoted, and were not compared: %s.", promoted)
	note("These topics are not in the restore point, as after their deletion, and were not compared: %s.", deleted)
	report.Positions = len(s.positions.wanted(point))
	s.describeAccess(point, report)
	return nil
}

func (s *settings) describeAccess(point state.Point, report *Report) {
	access := point.Access
	if len(s.selected) > 0 {
		report.Notes = append(report.Notes, "ACLs and quotas are compared only without --topic.")
		return
	}
	if !s.comparesAccess() {
		report.Notes = append(report.Notes, "ACLs and quotas were not compared, because the standby has clients of its own since a promotion.")
		return
	}
	report.Quotas = len(access.Quotas)
	switch {
	case s.follower.SkipsACLs():
		report.Notes = append(report.Notes, "ACLs were not compared, because the follower has skip.acls=true.")
	case access.ACLsUnknown:
		report.Incomplete = append(report.Incomplete, "ACLs were not compared, because the backup may not read those of the source.")
	case s.hasAuthorizer:
		_, _, replaced := s.rules.ACLChanges(point, s.acls)
		report.Notes = append(report.Notes, replaced...)
		report.ACLs = len(access.ACLs)
	}
}

// compareWith returns the differences from a point.
func (s *settings) compareWith(ctx context.Context, point state.Point) (findings, error) {
	found := findings{}
	followed := s.followedTopics()
	for id, wanted := range s.wantedTopics(point) {
		about := subject{topic: wanted.Name, what: "topic"}
		t, isFollowed := followed[id]
		_, isTaken := s.topics[wanted.Name]
		switch {
		case !isFollowed && isTaken:
			found.differ(about, "Topic %s of the standby is not the source's topic of that name.", wanted.Name)
		case !isFollowed:
			found.differ(about, "The standby lacks topic %s, or does not show it to this user.", wanted.Name)
		case t.Partitions != wanted.Partitions:
			found.differ(about, "Topic %s has %d partitions on the standby, and %d in the backup.", t.Name, t.Partitions, wanted.Partitions)
		}
		if !isFollowed {
			continue
		}
		configs, _, err := s.rules.TopicConfigs(ctx, wanted)
		if err != nil {
			return nil, fmt.Errorf("check the configuration of topic %s: %w", t.Name, err)
		}
		s.compareConfigs(t.Name, configs, found)
	}
	s.positions.compareWith(point, found)
	if !s.comparesAccess() {
		return found, nil
	}
	s.compareACLs(point, found)
	return found, s.compareQuotas(point.Access, found)
}

func (s *settings) compareConfigs(name string, wanted map[string]string, found findings) {
	present := s.configs[name].Own
	describe := func(configs map[string]string, key string) string {
		if value, isSet := configs[key]; isSet {
			return fmt.Sprintf("%.200q", value)
		}
		return "not set"
	}
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(present)), maps.Keys(wanted)) {
		value, isSet := present[key]
		wantedValue, isWanted := wanted[key]
		if (isSet != isWanted || value != wantedValue) && !strings.HasPrefix(key, standby.ImportKeyPrefix) {
			found.differ(subject{topic: name, what: key}, "%s of topic %s is %s on the standby, and should be %s.", key, name, describe(present, key), describe(wanted, key))
		}
	}
}

func (s *settings) compareACLs(point state.Point, found findings) {
	access := point.Access
	if s.follower.SkipsACLs() || access.ACLsUnknown {
		return
	}
	if !s.hasAuthorizer {
		if access.Authorizer {
			found.differ(subject{what: "authorizer"}, "The source has an authorizer, and the standby has none.")
		}
		return
	}
	missing, revoked, _ := s.rules.ACLChanges(point, s.acls)
	for _, acl := range missing {
		found.differ(subject{what: acl.String()}, "The standby lacks this ACL: %s", acl)
	}
	for _, acl := range revoked {
		found.differ(subject{what: acl.String()}, "The standby still has this ACL, which the source has deleted: %s", acl)
	}
}

func (s *settings) compareQuotas(access state.Access, found findings) error {
	differing, err := s.follower.DifferingQuotas(access, s.quotas)
	for _, quota := range differing {
		found.differ(subject{what: quota.Entity + quota.Key}, "The quota %s of %s is not that of the source.", quota.Key, quota.Entity)
	}
	return err
}
