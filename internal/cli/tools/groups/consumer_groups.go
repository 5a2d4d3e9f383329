package groups

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

func ConsumerGroupsOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Help: "Brokers to connect to, as host:port separated by commas."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "command config property file", Help: "A file of properties for the admin client."},
		options.Option{Name: "list", Help: "List all consumer groups."},
		options.Option{Name: "describe", Help: "Print the offsets, members or state of groups."},
		options.Option{Name: "delete", Help: "Delete groups that have no members, with all their offsets."},
		options.Option{Name: "reset-offsets", Help: "Set the offsets of groups that have no members. --dry-run prints the new offsets, --execute commits them."},
		options.Option{Name: "delete-offsets", Help: "Delete a group's offsets of the topics given with --topic."},
		options.Option{Name: "validate-regex", Argument: options.Required, Value: "regex", Help: "Check whether a regular expression is valid in a subscription (RE2 syntax)."},
		options.Option{Name: "group", Argument: options.Required, Many: true, Value: "group id", Help: "The group to act on. May be repeated."},
		options.Option{Name: "all-groups", Help: "Act on all consumer groups."},
		options.Option{Name: "topic", Argument: options.Required, Many: true, Value: "topic", Help: "The topic whose offsets are reset or deleted, or some of its partitions as topic:0,1,2. May be repeated."},
		options.Option{Name: "all-topics", Help: "With --reset-offsets: all topics for which the group has offsets."},
		options.Option{Name: "members", Help: "With --describe: print the members."},
		options.Option{Name: "offsets", Help: "With --describe: print offsets and lag (the default)."},
		options.Option{Name: "state", Argument: options.Optional, Value: "states", Help: "With --describe: print the state and the coordinator. With --list: print states, or list only groups in the given states, such as stable,empty."},
		options.Option{Name: "type", Argument: options.Optional, Value: "types", Help: "With --list: print types, or list only groups of the given types: classic, consumer."},
		options.Option{Name: "verbose", Help: "With --describe: also print epochs and assignments."},
		options.Option{Name: "timeout", Argument: options.Required, Value: "timeout (ms)", Default: "30000", Help: "How long each operation waits for the cluster, in milliseconds."},
		options.Option{Name: "dry-run", Help: "With --reset-offsets: print the new offsets without committing them."},
		options.Option{Name: "execute", Help: "With --reset-offsets: commit the new offsets."},
		options.Option{Name: "export", Help: "With --reset-offsets: print the new offsets as CSV."},
		options.Option{Name: "to-offset", Argument: options.Required, Value: "offset", Help: "Reset to this offset."},
		options.Option{Name: "from-file", Argument: options.Required, Value: "path to CSV file", Help: "Reset to the offsets in a CSV file of the form that --export prints."},
		options.Option{Name: "to-datetime", Argument: options.Required, Value: "datetime", Help: "Reset to the first record at or after this time: YYYY-MM-DDThh:mm:ss.sss, in UTC unless a zone such as +02:00 follows."},
		options.Option{Name: "by-duration", Argument: options.Required, Value: "duration", Help: "Reset to the first record that is at most this old: PnDTnHnMnS, such as PT1H30M."},
		options.Option{Name: "to-earliest", Help: "Reset to the earliest offsets."},
		options.Option{Name: "to-latest", Help: "Reset to the latest offsets."},
		options.Option{Name: "to-current", Help: "Reset to the committed offsets."},
		options.Option{Name: "shift-by", Argument: options.Required, Value: "number-of-offsets", Help: "Move the committed offsets by this number, which may be negative."},
		tool.OutputOption,
	)
}

// groupActions are the options of which exactly one is given.
var groupActions = []string{"list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"}

// resetScenarios are the options that say what offsets are reset to.
var resetScenarios = []string{"to-offset", "to-datetime", "by-duration", "to-earliest", "to-latest", "to-current", "shift-by", "from-file"}

// ConsumerGroups is kafka-consumer-groups. Like Apache Kafka's tool it exits with 0 when the
// cluster refuses an operation. With -o json, which only Barnabas has, it exits with 1, also if
// only one of several groups or partitions was refused.
func ConsumerGroups(args []string, o tool.IO) int {
	set := ConsumerGroupsOptions()
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	action, err := checkConsumerGroupsOptions(set, o)
	if err != nil {
		return tool.UsageExit(set, o, err)
	}
	if action == "validate-regex" {
		validateRegex(set.Get("validate-regex"), o)
		return 0
	}
	t := &groupsTool{set: set, o: o}
	t.asJSON, err = tool.WantsJSON(set.Get("o"), set.Has("o"))
	if err != nil {
		return tool.Exit(o, err)
	}
	err = t.run(action)
	var usage *tool.UsageError
	switch {
	case errors.As(err, &usage):
		return tool.UsageExit(set, o, err)
	case errors.Is(err, errReported):
		return 1
	case t.asJSON:
		return tool.Exit(o, err)
	case err != nil:
		printGroupsError(o, "Executing consumer group command failed due to "+err.Error())
		o.PrintError(err)
	}
	return 0
}

// errReported makes the tool exit with 1 after the reason has been printed.
var errReported = errors.New("already reported")

func printGroupsError(o tool.IO, text string) { o.Printf("\nError: %s\n", tool.Printable(text)) }

// wrapped returns an error of the client as Apache Kafka's tool prints one that it has rethrown,
// or nil for nil.
func wrapped(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("java.util.concurrent.ExecutionException: %w", &tool.ExecutionError{Err: tool.ClientError(err)})
}

func checkConsumerGroupsOptions(set *options.Set, o tool.IO) (action string, err error) {
	action, _ = set.OneOf(groupActions...)
	if !set.Has("validate-regex") && !set.Has("bootstrap-server") {
		return "", tool.MissingArgument(set, "bootstrap-server")
	}
	for _, check := range []func(*options.Set, tool.IO) error{checkGroupsAvailable, checkDescribeGroups, checkDeleteGroups, checkResetOffsets, checkGroupsScope} {
		if err := check(set, o); err != nil {
			return "", err
		}
	}
	if action == "" {
		return "", errors.New("Command must include exactly one action: --" + strings.Join(groupActions, ", --"))
	}
	return action, nil
}

func checkGroupsAvailable(set *options.Set, _ tool.IO) error {
	for name, with := range map[string][]string{"members": {"describe"}, "offsets": {"describe"}, "verbose": {"describe"}, "state": {"describe", "list"}, "type": {"list"}, "o": {"describe", "list", "delete", "reset-offsets", "delete-offsets"}} {
		if set.Has(name) && !set.HasAny(with...) {
			return fmt.Errorf("Option(s) [%s] are unavailable given other options on the command line", name)
		}
	}
	return nil
}

func checkDescribeGroups(set *options.Set, _ tool.IO) error {
	switch {
	case !set.Has("describe"):
	case !set.HasAny("group", "all-groups"):
		return errors.New("Option [describe] takes one of these options: [group], [all-groups]")
	case set.Has("members") && set.HasAny("offsets", "state"), set.Has("offsets") && set.Has("state"):
		return errors.New("Option [describe] takes at most one of these options: [members], [offsets], [state]")
	case set.Get("state") != "":
		return errors.New("Option [describe] does not take a value for [state]")
	}
	return nil
}

func checkDeleteGroups(set *options.Set, _ tool.IO) error {
	switch {
	case set.Has("delete") && !set.HasAny("group", "all-groups"):
		return errors.New("Option [delete] takes one of these options: [group], [all-groups]")
	case set.Has("delete") && set.Has("topic"):
		return errors.New("The consumer does not support topic-specific offset deletion from a consumer group.")
	case set.Has("delete-offsets") && !(set.Has("group") && set.Has("topic")):
		return errors.New("Option [delete-offsets] takes the following options: [topic], [group]")
	}
	return nil
}

func checkResetOffsets(set *options.Set, o tool.IO) error {
	if !set.Has("reset-offsets") {
		return nil
	}
	if set.Has("dry-run") && set.Has("execute") {
		return errors.New("Option [reset-offsets] only accepts one of [execute] and [dry-run]")
	}
	if !set.HasAny("dry-run", "execute") {
		o.Warnf("No offsets are committed without --execute. Add --dry-run to say that this is intended.")
	}
	if !set.HasAny("group", "all-groups") {
		return errors.New("Option [reset-offsets] takes one of these options: [group], [all-groups]")
	}
	if set.Has("export") && set.Has("o") {
		return errors.New("Option [export] prints CSV and can't be used with option [o]")
	}
	for _, one := range resetScenarios {
		if err := tool.Excludes(set, one, resetScenarios...); err != nil {
			return err
		}
	}
	return nil
}

func checkGroupsScope(set *options.Set, _ tool.IO) error {
	if err := tool.Excludes(set, "group", "all-groups", "list"); err != nil {
		return err
	}
	return tool.Excludes(set, "topic", "list", "describe")
}

// validateRegex says whether groups can subscribe to the pattern. Brokers read it
// as RE2, which is Go's syntax.
func validateRegex(pattern string, o tool.IO) {
	_, err := regexp.Compile(pattern)
	var bad *syntax.Error
	if errors.As(err, &bad) {
		o.Printf("The regular expression `%s` is invalid: %s.\n", pattern, bad.Code)
		return
	}
	o.Printf("The regular expression `%s` is valid.\n", pattern)
}

// groupsTool is one run of the tool.
type groupsTool struct {
	admin  *tool.Admin
	set    *options.Set
	o      tool.IO
	asJSON bool
	plan   resetPlan // of --from-file; nil until it is read
}

func (t *groupsTool) run(action string) error {
	for _, name := range []string{"to-offset", "shift-by"} {
		if _, _, err := t.set.Int(name, 64); err != nil {
			return err
		}
	}
	timeout, err := tool.MillisecondsOption(t.set, "timeout")
	if err != nil {
		return err
	}
	var filter client.GroupFilter
	if action == "list" {
		if filter, err = t.listFilter(); err != nil {
			return err
		}
	}
	target := tool.TargetOf(t.set)
	target.Timeout = timeout
	t.admin, err = tool.OpenAdmin(t.o, target)
	if err != nil {
		return err
	}
	defer t.admin.Done()
	switch action {
	case "list":
		return t.list(filter)
	case "describe":
		return t.describe()
	case "delete":
		return t.delete()
	case "reset-offsets":
		return t.resetOffsets()
	}
	return t.deleteOffsets()
}

// groups are the groups of the command line, without repetitions.
func (t *groupsTool) groups() ([]string, error) {
	if !t.set.Has("all-groups") {
		return tool.Distinct(t.set.All("group")), nil
	}
	listed, err := listGroups(t.admin, client.GroupFilter{Types: consumerGroupTypes, Protocols: consumerProtocols})
	if err != nil {
		return nil, &tool.ExecutionError{Err: err}
	}
	var ids []string
	for _, g := range listed {
		ids = append(ids, g.GroupID)
	}
	return ids, nil
}
