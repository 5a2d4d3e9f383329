package topic

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/topicfit"
)

func alterCommand() short.Command {
	return short.Command{
		Name:  "alter",
		About: "change the configuration of topics, or add partitions",
		Help: "It asks before a change that can delete records: a lower retention, a further cleanup policy, or the end of remote storage. " +
			"Deleting such a key counts too, because the cluster's default then applies. " +
			"It also asks before it adds partitions to a topic that may have keys, because they then map to other partitions.",
		Examples: []string{"barnabas topic alter orders --set retention.ms=86400000", "barnabas topic alter orders -p 12"},
		Args:     topicArgs(),
		Options: []short.Option{
			{Name: "set", Letter: "s", Value: "KEY=VALUE", Many: true, Help: "Set a configuration."},
			{Name: "delete", Letter: "d", Value: "KEY,...", Many: true, Help: "Return configurations to the cluster's default."},
			{Name: "partitions", Letter: "p", Value: "N", Help: "Raise the number of partitions to N. Keys then map to other partitions."},
		},
		Habits: map[string]string{"-c": "--set changes a configuration.", "--config": "--set changes a configuration."},
		Uses:   short.Cluster | short.JSON | short.Confirmation,
		Run:    alter,
	}
}

// edits holds the new value of each changed key, or nil for a key that is deleted.
type edits map[string]*string

func editsOf(c *short.Call) (edits, error) {
	set, setErr := c.Pairs("set")
	deleted, deleteErr := c.List("delete")
	all := edits{}
	for key, value := range set {
		all[key] = &value
	}
	for _, key := range deleted {
		if all[key] != nil {
			return nil, short.Usagef("%s is both set and deleted", key)
		}
		all[key] = nil
	}
	return all, cmp.Or(setErr, deleteErr)
}

// alteration is what a command line changes in all of its topics.
type alteration struct {
	configs client.ConfigChanges
	growth  []client.NewPartitions
	losses  []string // the changes that can delete records, for the user
	moves   []string // the topics whose keys would map to other partitions, for the user
	results short.Results
}

// alter has the cluster validate everything before it asks, so that a mistake changes nothing.
func alter(c *short.Call) error {
	changed, editsErr := editsOf(c)
	total, totalErr := c.Int("partitions", 1, math.MaxInt32)
	if err := cmp.Or(editsErr, totalErr); err != nil {
		return err
	}
	if len(changed) == 0 && total == 0 {
		return short.Usagef("nothing to change: give --set, --delete or --partitions")
	}
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	topics, err := named(c, admin)
	if err != nil {
		return err
	}
	a := alteration{configs: client.ConfigChanges{}, results: short.Results{}}
	if err := a.planGrowth(c, admin, topics, int32(total)); err != nil {
		return err
	}
	if err := a.planConfigs(c, admin, topics, changed); err != nil {
		return err
	}
	if err := a.confirm(c); err != nil {
		return err
	}
	err = a.apply(c, admin, namesOf(topics))
	return errors.Join(err, c.PrintResults("topic", a.results))
}

func (a *alteration) confirm(c *short.Call) error {
	var actions []string
	if len(a.losses) > 0 {
		actions = append(actions, "make changes that can delete records")
	}
	if len(a.moves) > 0 {
		actions = append(actions, "map keys to other partitions")
	}
	if len(actions) == 0 {
		return nil
	}
	return c.Confirm(strings.Join(actions, " and "), slices.Concat(a.losses, a.moves)...)
}

// mayHaveKeys is false for a topic that is empty, or whose recent records have no keys.
func mayHaveKeys(c *short.Call, admin *tool.Admin, t kmsg.MetadataResponseTopic) bool {
	if recent, _ := topicfit.ReadSample(c.Context, admin.Conn.Engine, *t.Topic); len(recent) > 0 {
		return slices.ContainsFunc(recent, func(r client.Record) bool { return r.Key != nil })
	}
	topics := []kmsg.MetadataResponseTopic{t}
	bounds, err := readBounds(c.Context, admin, topics)
	return err != nil || slices.ContainsFunc(adminops.SortedPartitions(adminops.LeadersOf(t)), func(p client.TopicPartition) bool {
		end, isKnown := bounds.ends[p]
		return !isKnown || end > bounds.starts[p]
	})
}

// planGrowth does nothing for a total of 0. A topic that has the total already is no error.
func (a *alteration) planGrowth(c *short.Call, admin *tool.Admin, topics []kmsg.MetadataResponseTopic, total int32) error {
	for _, t := range topics {
		if total == 0 || int(total) == len(t.Partitions) {
			continue
		}
		if err := adminops.CheckGrowable(t); err != nil {
			return err
		}
		a.growth = append(a.growth, client.NewPartitions{Topic: *t.Topic, Total: total})
		if int(total) > len(t.Partitions) && mayHaveKeys(c, admin, t) {
			a.moves = append(a.moves, fmt.Sprintf("%s: from %d to %d partitions, which cannot be undone. Stored records stay where they are, "+
				"so the records of a key can be read out of order, and a tombstone can miss the older ones.", *t.Topic, len(t.Partitions), total))
		}
	}
	return admin.ValidateOnly().CreatePartitions(c.Context, a.growth...)
}

func (a *alteration) planConfigs(c *short.Call, admin *tool.Admin, topics []kmsg.MetadataResponseTopic, changed edits) error {
	if len(changed) == 0 {
		return nil
	}
	current, err := describeConfigs(c.Context, admin, topics)
	if err != nil {
		return err
	}
	for _, name := range namesOf(topics) {
		var changes []client.ConfigChange
		for _, key := range sorting.Keys(changed) {
			if changed[key] != nil {
				changes = append(changes, client.Set(key, *changed[key]))
				continue
			}
			// A broker ignores the deletion of a key that it does not know.
			if _, known := current[name][key]; !known {
				return withSuggestion(fmt.Errorf("topic %s has no configuration %q", name, key), changed, current[name])
			}
			changes = append(changes, client.Unset(key))
		}
		a.configs[client.TopicConfigs(name)] = changes
		for _, loss := range losses(current[name], changed) {
			a.losses = append(a.losses, name+": "+loss)
		}
	}
	return withSuggestion(admin.ValidateOnly().AlterConfigs(c.Context, a.configs), changed, current[*topics[0].Topic])
}

// withSuggestion names the key that a mistyped one stands for.
func withSuggestion(err error, changed edits, current map[string]setting) error {
	for _, key := range sorting.Keys(changed) {
		if _, known := current[key]; known || err == nil {
			continue
		}
		if near := short.Suggest(key, sorting.Keys(current)); near != "" {
			return tool.WithHint(tool.ClientError(err), "Did you mean: %s", near)
		}
	}
	return err
}

// apply adds partitions only to the topics whose configuration was accepted.
func (a *alteration) apply(c *short.Call, admin *tool.Admin, names []string) error {
	status := "unchanged"
	var configsErr error
	if len(a.configs) > 0 {
		status = "altered"
		configsErr = admin.AlterConfigs(c.Context, a.configs)
	}
	a.results.AddSucceeded(kmsg.ConfigResourceTypeTopic.String(), names, configsErr, status)
	growth := slices.DeleteFunc(a.growth, func(g client.NewPartitions) bool { return a.results[g.Topic] == "" })
	if len(growth) == 0 {
		return configsErr
	}
	var growing []string
	for _, g := range growth {
		growing = append(growing, g.Topic)
		if len(a.configs) > 0 {
			a.results[g.Topic] = "partly-altered" // until it has its partitions too
		}
	}
	growthErr := admin.CreatePartitions(c.Context, growth...)
	grown := a.results.AddSucceeded("topic", growing, growthErr, "altered")
	adminops.AwaitPartitions(c.Context, admin.Conn, admin.Conn.Metadata, grown, func(count int) bool { return count >= int(growth[0].Total) })
	return errors.Join(configsErr, growthErr)
}
