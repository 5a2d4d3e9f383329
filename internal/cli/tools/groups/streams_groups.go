package groups

import (
	"cmp"
	"errors"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// StreamsGroupsOptions returns the options of streams-groups.
func StreamsGroupsOptions() *options.Set {
	return options.New(
		sharedOption("bootstrap-server"),
		sharedOption("command-config"),
		sharedOption("timeout"),
		options.Option{Name: "list", Help: "List all streams groups."},
		options.Option{Name: "describe", Help: "Print the lag, members, state or topology of streams groups."},
		sharedOption("delete"),
		sharedOption("reset-offsets"),
		options.Option{Name: "delete-offsets", Help: "Delete a group's offsets of the topics of --input-topic or --all-input-topics."},
		sharedOption("group"),
		options.Option{Name: "all-groups", Help: "Act on all streams groups."},
		options.Option{Name: "input-topic", Argument: options.Required, Many: true, Value: "topic", Help: sharedOption("topic").Help},
		options.Option{Name: "all-input-topics", Help: "With --reset-offsets and --delete-offsets: all source topics of the topology for which the group has offsets."},
		options.Option{Name: "delete-internal-topic", Argument: options.Required, Many: true, Value: "topic", Help: "With --reset-offsets --execute: also delete this repartition or changelog topic. The group's topology must declare it. May be repeated."},
		options.Option{Name: "delete-all-internal-topics", Help: "With --delete, or --reset-offsets --execute: also delete the repartition and changelog topics that the group's topology declares."},
		options.Option{Name: "members", Help: "With --describe: print the members and their tasks."},
		options.Option{Name: "offsets", Help: "With --describe: print the lag of the active tasks (the default)."},
		options.Option{Name: "topology", Help: "With --describe: print the processors of the topology, if the broker stores them."},
		sharedOption("state"),
		options.Option{Name: "verbose", Help: "With --describe: also print epochs, offsets and target assignments."},
		sharedOption("dry-run"),
		sharedOption("execute"),
		sharedOption("export"),
		sharedOption("to-offset"),
		sharedOption("from-file"),
		sharedOption("to-datetime"),
		sharedOption("by-duration"),
		sharedOption("to-earliest"),
		sharedOption("to-latest"),
		sharedOption("to-current"),
		sharedOption("shift-by"),
		tool.OutputOption,
	)
}

// streamsTool is one run of streams-groups.
type streamsTool struct{ typedTool }

// StreamsGroups is kafka-streams-groups. Like Apache Kafka's tool it exits with 1 if the command
// fails as a whole, and with 0 if it reports single groups or partitions as refused.
func StreamsGroups(args []string, o tool.IO) int {
	t := &streamsTool{typedTool{
		set: StreamsGroupsOptions(), o: o,
		name:   "Streams",
		states: []string{"Stable", "Dead", "Empty", "Assigning", "Reconciling", "NotReady"},
		unlisted: func(group string) error {
			return tool.IllegalArgument("Group '%s' does not exist or is not a streams group.", group)
		},
	}}
	if done, exit := t.parse(args, checkStreamsGroupsOptions); done {
		return exit
	}
	err := t.perform()
	if _, ok := errors.AsType[*options.Error](err); ok {
		return tool.UsageExit(t.set, o, err)
	}
	return t.exit(err, 1)
}

func checkStreamsGroupsOptions(set *options.Set) error {
	err := cmp.Or(
		checkViews(set, "members", "offsets", "state", "topology"),
		requireOne(set, "delete", "group", "all-groups"),
		checkStreamsDeletion(set),
		checkDryRunOrExecute(set),
		requireOne(set, "reset-offsets", "group", "all-groups"),
		allowOne(set, resetScenarios...),
		checkInternalTopicOptions(set),
		tool.Excludes(set, "group", "all-groups", "list"),
		tool.Excludes(set, "input-topic", "list", "describe", "all-input-topics"),
		tool.Excludes(set, "topology", "o"),
	)
	switch _, ok := set.OneOf(typedActions...); {
	case err != nil:
		return err
	case set.HasAny("dry-run", "execute") && !set.Has("reset-offsets"):
		return usagef("Only Option [reset-offsets] accepts [execute] or [dry-run]")
	case !ok:
		return usagef("Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.")
	}
	return nil
}

func checkStreamsDeletion(set *options.Set) error {
	switch {
	case set.Has("delete") && set.HasAny("input-topic", "all-input-topics"):
		return usagef("Kafka Streams does not support topic-specific offset deletion from a streams group.")
	case !set.Has("delete-offsets"):
	case !set.Has("group") || !set.HasAny("input-topic", "all-input-topics"):
		return usagef("Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]")
	case len(set.All("group")) > 1:
		return usagef("Option [delete-offsets] supports only one [group] at a time, but found: %s", javaList(set.All("group")))
	}
	return nil
}

func checkInternalTopicOptions(set *options.Set) error {
	switch {
	case set.Has("delete-all-internal-topics") && set.Has("reset-offsets") && !set.Has("execute"):
		return usagef("Option [delete-all-internal-topics] takes [execute] when [reset-offsets] is used.")
	case set.Has("delete-internal-topic") && (!set.Has("reset-offsets") || !set.Has("execute")):
		return usagef("Option [delete-internal-topic] takes [reset-offsets] when [execute] is used.")
	}
	return cmp.Or(requireOne(set, "delete-all-internal-topics", "delete", "reset-offsets"), allowOne(set, "delete-internal-topic", "delete-all-internal-topics"))
}

func (t *streamsTool) perform() error {
	if err := t.connect("to-offset", "shift-by"); err != nil {
		return err
	}
	defer t.admin.Done()
	switch {
	case t.set.Has("list"):
		return t.printList()
	case t.set.Has("topology"):
		return t.describeTopologies()
	case t.set.Has("describe"):
		return t.describeStreamsGroups()
	case t.set.Has("delete"):
		return t.deleteStreamsGroups()
	case t.set.Has("reset-offsets"):
		return t.resetInputOffsets()
	}
	return t.deleteInputOffsets(t.set.Get("group"))
}
