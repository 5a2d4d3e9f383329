package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tools/why"
	"barnabas/internal/protocol/kafka"
)

func TopicsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Help: "The Kafka server to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "Properties for the admin client."},
		options.Option{Name: "list", Help: "List all topics."},
		options.Option{Name: "create", Help: "Create a new topic."},
		options.Option{Name: "delete", Help: "Delete a topic."},
		options.Option{Name: "alter", Help: "Raise the number of partitions of a topic."},
		options.Option{Name: "describe", Help: "Print the partitions, replicas and configuration of topics."},
		options.Option{Name: "topic", Argument: options.Required, Value: "topic", Help: "The topic; a regular expression except with --create."},
		options.Option{Name: "topic-id", Argument: options.Required, Value: "topic-id", Help: "The topic to describe, by id."},
		options.Option{Name: "config", Argument: options.Required, Many: true, Value: "name=value", Help: "A configuration of the topic to create."},
		options.Option{Name: "delete-config", Argument: options.Required, Value: "name", Help: "Not supported; use the configs tool.", Deprecated: true},
		options.Option{Name: "partitions", Argument: options.Required, Value: "# of partitions", Help: "The number of partitions of a new topic, or the new total with --alter."},
		options.Option{Name: "replication-factor", Argument: options.Required, Value: "replication factor", Help: "The replication factor of the topic to create."},
		options.Option{Name: "replica-assignment", Argument: options.Required, Value: "broker:broker,broker:broker,...", Help: "The replicas of each partition."},
		options.Option{Name: "under-replicated-partitions", Help: "With --describe: only partitions whose ISR is smaller than their replica set."},
		options.Option{Name: "unavailable-partitions", Help: "With --describe: only partitions without a live leader."},
		options.Option{Name: "under-min-isr-partitions", Help: "With --describe: only partitions below min.insync.replicas."},
		options.Option{Name: "at-min-isr-partitions", Help: "With --describe: only partitions at min.insync.replicas."},
		options.Option{Name: "topics-with-overrides", Help: "With --describe: only topics that override a configuration."},
		options.Option{Name: "if-exists", Help: "With --alter, --delete, --describe: no error if the topic does not exist."},
		options.Option{Name: "if-not-exists", Help: "With --create: no error if the topic exists."},
		options.Option{Name: "exclude-internal", Help: "With --list, --describe: skip internal topics."},
		options.Option{Name: "partition-size-limit-per-response", Argument: options.Required, Value: "maximum number of partitions per response", Help: "With --describe: the number of partitions to fetch per request (default 2000)."},
		tool.OutputOption,
	)
}

// topicActions are the options of which exactly one is given.
var topicActions = []string{"list", "describe", "create", "alter", "delete"}

// Topics is kafka-topics, with one action more: "topics why TOPIC".
func Topics(args []string, o tool.IO) int {
	if rest, ok := why.Arguments(args); ok {
		return why.Run(&why.TopicReport{}, rest, o)
	}
	set := TopicsOptions()
	set.About = "Creates, lists, describes, alters and deletes topics.\nbarnabas topics why TOPIC explains when a topic's old records are deleted."
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	action, err := checkTopicsOptions(set)
	if err != nil {
		return tool.UsageExit(set, o, err)
	}
	if !set.Has("bootstrap-server") {
		fmt.Fprintln(o.Stderr, "--bootstrap-server must be specified")
		return 1
	}
	err = tool.WithAdmin(set, o, tool.TargetOf(set), func(a *tool.Admin, asJSON bool) error { return runTopics(set, action, a, asJSON) })
	if err := tool.ClientError(err); err != nil {
		fmt.Fprintf(o.Stdout, "Error while executing topic command : %s\n", err)
		o.PrintError(err)
		return 1
	}
	return 0
}

// onlyWith lists, for options that belong to some actions, those actions.
var onlyWith = map[string][]string{
	"config": {"create", "alter"}, "partitions": {"create", "alter"}, "replication-factor": {"create"},
	"replica-assignment": {"create", "alter"}, "if-not-exists": {"create"}, "if-exists": {"alter", "delete", "describe"},
	"under-replicated-partitions": {"describe"}, "unavailable-partitions": {"describe"}, "under-min-isr-partitions": {"describe"},
	"at-min-isr-partitions": {"describe"}, "topics-with-overrides": {"describe"}, "exclude-internal": {"list", "describe"},
	"partition-size-limit-per-response": {"describe"}, "topic-id": {"describe"}, "o": {"list", "describe"},
}

func checkTopicsOptions(set *options.Set) (string, error) {
	action, ok := set.OneOf(topicActions...)
	if !ok {
		return "", fmt.Errorf("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
	}
	if action != "list" && action != "describe" && !set.Has("topic") {
		return "", tool.MissingArgument(set, "topic")
	}
	if set.Has("delete-config") {
		return "", fmt.Errorf("Option \"[delete-config]\" is not supported; the configs tool changes configurations of topics.")
	}
	if action == "alter" {
		if set.Has("config") {
			return "", fmt.Errorf(`Option combination "[[bootstrap-server], [config]]" can't be used with option "[alter]" (To alter topic configurations, the kafka-configs tool can be used.)`)
		}
		if !set.Has("partitions") {
			return "", tool.MissingArgument(set, "partitions")
		}
	}
	if action == "create" && set.Has("replica-assignment") {
		for _, other := range []string{"partitions", "replication-factor"} {
			if set.Has(other) {
				return "", fmt.Errorf(`Option "[replica-assignment]" can't be used with option "[%s]"`, other)
			}
		}
	}
	for _, name := range set.Given() {
		if actions, ok := onlyWith[name]; ok && !slices.Contains(actions, action) {
			return "", fmt.Errorf(`Option "[%s]" can't be used with option "[%s]"`, action, name)
		}
	}
	return action, nil
}

func runTopics(set *options.Set, action string, admin *tool.Admin, asJSON bool) error {
	t := topicsTool{ctx: admin.IO.Context, admin: admin, set: set, o: admin.IO, asJSON: asJSON}
	switch action {
	case "list":
		return t.list()
	case "describe":
		return t.describe()
	case "create":
		return t.create()
	case "alter":
		return t.alter()
	}
	return t.delete()
}

// topicsTool is one run of the tool.
type topicsTool struct {
	ctx   context.Context
	admin *tool.Admin
	set   *options.Set
	o     tool.IO

	asJSON bool
}

// names returns the sorted names of the topics that --topic selects.
func (t topicsTool) names() ([]string, error) {
	matcher, err := tool.NewTopicMatcher(t.set.Get("topic"))
	if err != nil {
		return nil, err
	}
	listed, err := t.admin.Conn.Metadata(t.ctx, nil)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, d := range listed.Topics {
		if matcher.Match(*d.Topic) && (!t.set.Has("exclude-internal") || !kafka.IsInternalTopic(*d.Topic)) {
			names = append(names, *d.Topic)
		}
	}
	if err := matcher.Err(); err != nil {
		return nil, err
	}
	return names, nil
}

// mustMatch is names, but no match is an error unless --if-exists is given.
func (t topicsTool) mustMatch() ([]string, error) {
	names, err := t.names()
	if err == nil && len(names) == 0 {
		err = t.noMatch()
	}
	return names, err
}

// noMatch is the result of a command whose --topic or --topic-id selects nothing.
func (t topicsTool) noMatch() error {
	const hint = "barnabas topics --list prints the topics that exist."
	switch {
	case t.set.Has("if-exists"):
	case t.set.Has("topic-id"):
		return tool.WithHint(tool.IllegalArgument("TopicId '%s' does not exist as expected", t.set.Get("topic-id")), hint)
	case t.set.Has("topic"):
		return tool.WithHint(tool.IllegalArgument("Topic '%s' does not exist as expected", t.set.Get("topic")), hint)
	}
	return nil
}

func (t topicsTool) list() error {
	names, err := t.names()
	if t.asJSON && err == nil {
		return tool.PrintJSON(t.o, append([]string{}, names...))
	}
	for _, n := range names {
		fmt.Fprintln(t.o.Stdout, n)
	}
	return err
}

func (t topicsTool) create() error {
	topic := t.set.Get("topic")
	if strings.ContainsAny(topic, "._") {
		fmt.Fprintln(t.o.Stdout, "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.")
	}
	spec, err := t.newTopic(topic)
	if err != nil {
		return err
	}
	switch err := t.admin.CreateTopics(t.ctx, spec); {
	case errors.Is(err, client.ErrTopicExists) && t.set.Has("if-not-exists"):
		return nil
	case errors.Is(err, client.ErrTopicExists):
		return tool.WithHint(tool.ClientError(err), "--if-not-exists accepts a topic that exists.")
	case err != nil:
		return err
	}
	t.o.Printf("Created topic %s.\n", topic)
	return nil
}

func (t topicsTool) newTopic(name string) (client.NewTopic, error) {
	topic := client.NewTopic{Name: name, Configs: map[string]string{}}
	partitions, given, err := t.set.Int("partitions", 32)
	if err != nil {
		return topic, err
	}
	if given && partitions < 1 {
		return topic, tool.IllegalArgument("The partitions must be greater than 0")
	}
	factor, given, err := t.set.Int("replication-factor", 32)
	if err != nil {
		return topic, err
	}
	if given && (factor < 1 || factor > 32767) {
		return topic, tool.IllegalArgument("The replication factor must be between 1 and 32767 inclusive")
	}
	topic.Partitions, topic.ReplicationFactor = int32(partitions), int16(factor)
	for _, pair := range t.set.All("config") {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return topic, tool.IllegalArgument("requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".")
		}
		topic.Configs[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	if t.set.Has("replica-assignment") {
		topic.Assignments, err = replicaAssignment(t.set.Get("replica-assignment"))
	}
	return topic, err
}

// replicaAssignment parses "1:2,2:1": the replicas of partition 0, of 1 and so on.
func replicaAssignment(text string) ([][]int32, error) {
	var out [][]int32
	for i, part := range tool.SplitList(text, ",") {
		var replicas []int32
		for _, word := range tool.SplitList(part, ":") {
			id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
			if err != nil {
				return nil, tool.NumberFormatError(strings.TrimSpace(word))
			}
			if slices.Contains(replicas, int32(id)) {
				return nil, tool.AdminCommandError("Partition replica lists may not contain duplicate entries: %d", id)
			}
			replicas = append(replicas, int32(id))
		}
		if i > 0 && len(replicas) != len(out[0]) {
			return nil, tool.IllegalArgument("Partition %d has different replication factor: %v", i, replicas)
		}
		out = append(out, replicas)
	}
	return out, nil
}

func (t topicsTool) alter() error {
	names, err := t.mustMatch()
	if err != nil {
		return err
	}
	total, _, err := t.set.Int("partitions", 32)
	if err != nil {
		return err
	}
	changes := make([]client.NewPartitions, len(names))
	for i, name := range names {
		changes[i] = client.NewPartitions{Topic: name, Total: int32(total)}
	}
	if t.set.Has("replica-assignment") {
		all, err := replicaAssignment(t.set.Get("replica-assignment"))
		if err != nil {
			return err
		}
		current, err := t.admin.DescribeTopics(t.ctx, names...)
		if err != nil {
			return err
		}
		// The option also lists the existing partitions, which the request must leave out.
		for i, name := range names {
			changes[i].Assignments = all[min(len(all), len(current[name].Partitions)):]
		}
	}
	err = t.admin.CreatePartitions(t.ctx, changes...)
	t.reportPartialGrowth(changes, err)
	return err
}

// reportPartialGrowth prints the result for each of several topics if any has failed. The tool's
// error names only the first failure, and the other topics have grown in spite of it.
func (t topicsTool) reportPartialGrowth(changes []client.NewPartitions, err error) {
	failed, whole := tool.ResourceErrors(err, "topic ")
	if len(changes) < 2 || len(failed) == 0 || whole != nil {
		return
	}
	for _, c := range changes {
		if cause := failed[c.Topic]; cause != nil {
			t.o.Errorf("Topic %s failed: %s\n", c.Topic, tool.Message(cause))
		} else {
			t.o.Errorf("Topic %s now has %d partitions.\n", c.Topic, c.Total)
		}
	}
}

func (t topicsTool) delete() error {
	names, err := t.mustMatch()
	if err != nil {
		return err
	}
	failed, err := tool.ResourceErrors(t.admin.DeleteTopics(t.ctx, names...), "")
	for _, name := range names {
		// With --if-exists it does not matter who deleted a topic.
		if cause := failed["topic "+name]; tool.CodeOf(cause) != kafka.ErrUnknownTopicOrPartition || !t.set.Has("if-exists") {
			err = errors.Join(err, cause)
		}
	}
	return err
}
