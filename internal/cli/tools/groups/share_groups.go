package groups

import (
	"cmp"
	"fmt"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// ShareGroupsOptions returns the options of share-groups.
func ShareGroupsOptions() *options.Set {
	return options.New(
		sharedOption("bootstrap-server"),
		sharedOption("command-config"),
		sharedOption("timeout"),
		options.Option{Name: "list", Help: "List all share groups."},
		options.Option{Name: "describe", Help: "Print the offsets, members or state of share groups."},
		options.Option{Name: "delete", Help: "Delete share groups that have no members, with all their state."},
		options.Option{Name: "reset-offsets", Help: "Set the start offsets of a share group that has no members, and drop its acknowledgements and delivery counts in those partitions. Needs --dry-run or --execute."},
		options.Option{Name: "delete-offsets", Help: "Delete a share group's state of the topics given with --topic."},
		options.Option{Name: "group", Argument: options.Required, Many: true, Value: "group id", Help: "The group to act on. May be repeated with --describe and --delete."},
		options.Option{Name: "all-groups", Help: "With --describe and --delete: all share groups."},
		options.Option{Name: "topic", Argument: options.Required, Many: true, Value: "topic", Help: "The topic whose offsets are reset or deleted. A reset also takes some of its partitions, as topic:0,1,2. May be repeated."},
		sharedOption("all-topics"),
		sharedOption("members"),
		options.Option{Name: "offsets", Help: "With --describe: print start offsets and lag (the default)."},
		sharedOption("state"),
		options.Option{Name: "verbose", Help: "With --describe: also print epochs."},
		sharedOption("dry-run"),
		sharedOption("execute"),
		sharedOption("export"),
		sharedOption("to-offset"),
		sharedOption("from-file"),
		sharedOption("to-datetime"),
		sharedOption("to-earliest"),
		sharedOption("to-latest"),
		options.Option{Name: "to-current", Help: "Reset to the current start offsets."},
		tool.OutputOption,
	)
}

var shareScenarios = []string{"to-offset", "to-datetime", "to-earliest", "to-latest", "to-current", "from-file"}

// shareTool is one run of share-groups.
type shareTool struct{ typedTool }

// ShareGroups is kafka-share-groups. Like Apache Kafka's tool it exits with 0 when the cluster
// refuses an operation, except for a reset of a group that has members. With -o json it exits with 1.
func ShareGroups(args []string, o tool.IO) int {
	t := &shareTool{typedTool{
		set: ShareGroupsOptions(), o: o,
		name:   "Share",
		states: []string{"Stable", "Dead", "Empty"},
		unlisted: func(group string) error {
			return tool.CodeFailure(kafka.ErrGroupIDNotFound, fmt.Sprintf("Group '%s' is not a share group.", group))
		},
	}}
	if done, exit := t.parse(args, checkShareGroupsOptions); done {
		return exit
	}
	return t.exit(t.perform(), 0)
}

func checkShareGroupsOptions(set *options.Set) error {
	err := cmp.Or(
		checkViews(set, "members", "offsets", "state"),
		checkShareDeletion(set),
		checkDryRunOrExecute(set),
		checkShareReset(set),
		tool.Excludes(set, "group", "all-groups", "list"),
		tool.Excludes(set, "topic", "list", "describe"),
	)
	if _, ok := set.OneOf(typedActions...); err == nil && !ok {
		return usagef("Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets.")
	}
	return err
}

func checkShareDeletion(set *options.Set) error {
	switch {
	case set.Has("delete") && !set.HasAny("group", "all-groups"):
		return usagef("Option [delete] takes the options [group] or [all-groups].")
	case set.Has("delete") && set.Has("group") && set.Has("all-groups"):
		return usagef("Option [delete] takes either [group] or [all-groups], not both.")
	case set.Has("delete") && set.HasAny("topic", "all-topics"):
		return usagef("Option [delete] does not take the options [topic] or [all-topics].")
	case set.Has("delete-offsets") && (!set.Has("group") || !set.Has("topic")):
		return usagef("Option [delete-offsets] takes the following options: [group], [topic]")
	case set.HasAny("delete", "delete-offsets") && set.Has("dry-run"):
		// Apache Kafka's tool ignores the option and deletes.
		return usagef("Only Option [reset-offsets] accepts [dry-run]")
	}
	return nil
}

func checkShareReset(set *options.Set) error {
	if !set.Has("reset-offsets") {
		return nil
	}
	if !set.Has("group") {
		return usagef("Option [reset-offsets] takes the option: [group]")
	}
	return cmp.Or(
		requireOne(set, "reset-offsets", "topic", "all-topics", "from-file"),
		allowOne(set, "topic", "all-topics", "from-file"),
		requireOne(set, "reset-offsets", shareScenarios...),
		allowOne(set, shareScenarios...),
	)
}

func (t *shareTool) perform() error {
	if t.set.HasAny("reset-offsets", "delete-offsets") && len(t.set.All("group")) > 1 {
		return tool.Plain("Found multiple arguments for option group, but you asked for only one")
	}
	if err := t.connect("to-offset"); err != nil {
		return err
	}
	defer t.admin.Done()
	switch {
	case t.set.Has("list"):
		return t.printList()
	case t.set.Has("describe"):
		return t.describeShareGroups()
	case t.set.Has("delete"):
		return t.deleteShareGroups()
	case t.set.Has("reset-offsets"):
		return t.resetStartOffsets(t.set.Get("group"))
	}
	t.deleteStartOffsets(t.set.Get("group"))
	return nil
}

func (t *shareTool) deleteShareGroups() error {
	ids, failed, err := t.deletable()
	if err != nil {
		return err
	}
	deleted, err := t.deleteGroups(ids, failed)
	if err != nil {
		return err
	}
	names := ""
	if len(deleted) > 0 {
		names = quotedList(deleted)
	}
	if len(failed) == 0 {
		t.o.Printf("Deletion of requested share groups (%s) was successful.\n", names)
		return nil
	}
	t.printUndeleted(failed)
	if len(deleted) > 0 {
		t.o.Printf("\nThese share groups were deleted successfully: %s\n", names)
	}
	return nil
}
