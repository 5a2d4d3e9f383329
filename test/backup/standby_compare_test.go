package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// These are the follower's own topics, which a restored cluster does not have.
const (
	standbyStateTopic  = "__barnabas_standby"
	standbyPointsTopic = "__barnabas_standby_points"
)

// contents is all that clients can find in a cluster.
type contents struct {
	*snapshot
	// facts has all but the records, such as "end of orders-0": "17".
	facts map[string]string
}

func (s *site) readContents() (c *contents) {
	s.t.Helper()
	s.await("the contents of the cluster", func() error {
		c = &contents{facts: map[string]string{}}
		ctx := s.t.Context()
		admin := kadm.NewClient(s.client)
		topics, err := c.addTopics(ctx, admin)
		if err != nil {
			return err
		}
		c.snapshot, err = s.read(topics...)
		return errors.Join(err, c.addOffsets(ctx, admin, topics), c.addConfigs(ctx, admin, topics), c.addGroups(ctx, admin), c.addACLs(ctx, admin), c.addQuotas(ctx, admin))
	})
	return c
}

// addTopics returns the names of the topics that are not internal.
func (c *contents) addTopics(ctx context.Context, admin *kadm.Client) ([]string, error) {
	topics, err := admin.ListTopics(ctx)
	delete(topics, standbyStateTopic)
	delete(topics, standbyPointsTopic)
	for name, t := range topics {
		c.facts["topic "+name] = fmt.Sprintf("%d partitions with %d replicas", len(t.Partitions), t.Partitions.NumReplicas())
	}
	return topics.Names(), errors.Join(err, topics.Error())
}

func (c *contents) addOffsets(ctx context.Context, admin *kadm.Client, topics []string) error {
	starts, startsErr := admin.ListStartOffsets(ctx, topics...)
	starts.Each(func(o kadm.ListedOffset) {
		c.facts[fmt.Sprintf("start of %s-%d", o.Topic, o.Partition)] = fmt.Sprint(o.Offset)
	})
	ends, endsErr := admin.ListEndOffsets(ctx, topics...)
	ends.Each(func(o kadm.ListedOffset) {
		c.facts[fmt.Sprintf("end of %s-%d", o.Topic, o.Partition)] = fmt.Sprint(o.Offset)
	})
	return errors.Join(startsErr, starts.Error(), endsErr, ends.Error())
}

func (c *contents) addConfigs(ctx context.Context, admin *kadm.Client, topics []string) error {
	described, err := admin.DescribeTopicConfigs(ctx, topics...)
	for _, topic := range described {
		err = errors.Join(err, topic.Err)
		for _, config := range topic.Configs {
			c.facts[fmt.Sprintf("config %s of %s", config.Key, topic.Name)] = fmt.Sprint(config.MaybeValue(), " from ", config.Source)
		}
	}
	return err
}

func (c *contents) addGroups(ctx context.Context, admin *kadm.Client) error {
	groups, err := admin.ListGroups(ctx)
	for name := range groups {
		offsets, fetchErr := admin.FetchOffsets(ctx, name)
		err = errors.Join(err, fetchErr, offsets.Error())
		offsets.Each(func(o kadm.OffsetResponse) {
			c.facts[fmt.Sprintf("offset of %s in %s-%d", name, o.Topic, o.Partition)] = fmt.Sprintf("%d with the epoch %d and the metadata %q", o.At, o.LeaderEpoch, o.Metadata)
		})
	}
	return err
}

func (c *contents) addACLs(ctx context.Context, admin *kadm.Client) error {
	results, err := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Deny().DenyHosts().Operations())
	for _, result := range results {
		err = errors.Join(err, result.Err)
		for _, acl := range result.Described {
			c.facts[fmt.Sprint("ACL ", acl)] = "present"
		}
	}
	return err
}

func (c *contents) addQuotas(ctx context.Context, admin *kadm.Client) error {
	quotas, err := admin.DescribeClientQuotas(ctx, false, nil)
	for _, quota := range quotas {
		for _, v := range quota.Values {
			c.facts[fmt.Sprintf("quota %s of %s", v.Key, quota.Entity)] = fmt.Sprint(v.Value)
		}
	}
	return err
}

func (c *contents) countRecords() (count int) {
	for _, records := range c.records {
		count += len(records)
	}
	return count
}

// differences returns each fact that differs, and the first record of each topic that does.
func (c *contents) differences(restored *contents) (found []string) {
	for _, name := range keysOfBoth(c.facts, restored.facts) {
		if c.facts[name] != restored.facts[name] {
			found = append(found, fmt.Sprintf("%s is %q, and after the restore %q", name, c.facts[name], restored.facts[name]))
		}
	}
	for _, topic := range keysOfBoth(c.records, restored.records) {
		ours := c.comparedRecords(topic)
		theirs := restored.comparedRecords(topic)
		same := 0
		for same < min(len(ours), len(theirs)) && ours[same] == theirs[same] {
			same++
		}
		if same < max(len(ours), len(theirs)) {
			found = append(found, fmt.Sprintf("records of %s: after %d equal ones comes %s, and after the restore %s", topic, same, describeFirst(ours[same:]), describeFirst(theirs[same:])))
		}
	}
	return found
}

func keysOfBoth[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

func describeFirst(records []record) string {
	if len(records) == 0 {
		return "no record"
	}
	r := records[0]
	return fmt.Sprintf("%s (timestamp %d, key %q, value %.100q, headers %s)", r, r.timestamp, r.key, r.value, r.headers)
}

// comparedRecords returns a topic's records in the order of their partitions and offsets. It leaves out the two
// things that also differ between two restores: how far the brokers have compacted churnTopic, and the time at
// which the schema ids were reserved.
func (c *contents) comparedRecords(topic string) []record {
	records := slices.Clone(c.records[topic])
	if topic == churnTopic {
		records = liveRecords(records)
	}
	for i, r := range records {
		if topic == schemasTopic && strings.Contains(r.key, "_reserved_by_restore_") {
			records[i].timestamp = 0
		}
	}
	slices.SortFunc(records, func(a, b record) int {
		return cmp.Or(cmp.Compare(a.partition.index, b.partition.index), cmp.Compare(a.offset, b.offset))
	})
	return records
}

// liveRecords returns the last record of each key, unless that is a tombstone.
func liveRecords(records []record) []record {
	live := map[string]record{}
	for _, r := range records {
		live[r.key] = r
		if r.value == "" {
			delete(live, r.key)
		}
	}
	return slices.Collect(maps.Values(live))
}

// checkComparison damages copies of the promoted contents. It also fails if the drill has made no fact of some kind.
func (d *standbyDrill) checkComparison(promoted, restored *contents) {
	expect := func(message string, damage func(*contents)) {
		c := &contents{snapshot: &snapshot{records: map[string][]record{}}, facts: maps.Clone(promoted.facts)}
		for topic, records := range promoted.records {
			c.records[topic] = slices.Clone(records)
		}
		damage(c)
		if found := c.differences(restored); len(found) != 1 || !strings.HasPrefix(found[0], message) {
			d.t.Errorf("a difference in %q is reported as %q", message, found)
		}
	}
	for _, kind := range []string{"topic added-", "start of", "end of", "config retention.bytes of " + growingTopic, "offset of " + copierGroup, "ACL", "quota"} {
		expect(kind, func(c *contents) {
			for name := range c.facts {
				if strings.HasPrefix(name, kind) {
					delete(c.facts, name)
					return
				}
			}
		})
	}
	expect("records of "+debitsTopic, func(c *contents) { dropFirst(debitsTopic)(c.snapshot, nil) })
	expect("records of "+changelogTopic, func(c *contents) { repeatLast(changelogTopic)(c.snapshot, nil) })
	expect("records of "+linesTopic, func(c *contents) { c.records[linesTopic][0].timestamp++ })
	expect("records of "+growingTopic, func(c *contents) { c.records[growingTopic][0].headers = "other" })
	expect("records of "+churnTopic, func(c *contents) {
		c.records[churnTopic] = slices.DeleteFunc(c.records[churnTopic], func(r record) bool { return r.value == "" })
	})
}
