package groups

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// groupType is what share-groups and streams-groups differ in when they list and delete groups.
type groupType struct {
	name   string   // as in ListGroups
	states []string // those that --list --state takes
	// unlisted is why a group that is not listed with this type cannot be deleted.
	unlisted func(group string) error
}

// typedTool is one run of share-groups or streams-groups.
type typedTool struct {
	groupsTool
	groupType
}

// parse reads the command line into the tool's options and checks them. If done is true, it has
// printed the help or a mistake, and the tool ends with exit.
func (t *typedTool) parse(args []string, check func(*options.Set) error) (done bool, exit int) {
	if done, exit := tool.Parse(t.set, args, t.o, "bootstrap-server"); done {
		return true, exit
	}
	if err := check(t.set); err != nil {
		return true, tool.UsageExit(t.set, t.o, err)
	}
	return false, 0
}

// typedActions are the options of which exactly one is given.
var typedActions = []string{"list", "describe", "delete", "reset-offsets", "delete-offsets"}

// sharedOption returns an option that consumer-groups also has, with the same meaning.
func sharedOption(name string) options.Option {
	all := ConsumerGroupsOptions().Options()
	return all[slices.IndexFunc(all, func(o options.Option) bool { return o.Name == name })]
}

// usagef returns a mistake on the command line in Apache Kafka's words.
func usagef(format string, args ...any) error {
	return &tool.UsageError{Text: fmt.Sprintf(format, args...)}
}

// bracketed lists options as Apache Kafka's tools do in their messages.
func bracketed(names ...string) string {
	return "[" + strings.Join(sorting.Sorted(slices.Values(names)), "], [") + "]"
}

// requireOne fails if an action is given without any of the options.
func requireOne(set *options.Set, action string, names ...string) error {
	if set.Has(action) && !set.HasAny(names...) {
		return usagef("Option [%s] takes one of these options: %s", action, bracketed(names...))
	}
	return nil
}

// allowOne fails if two of the options are given.
func allowOne(set *options.Set, names ...string) error {
	for _, one := range names {
		if err := tool.Excludes(set, one, names...); err != nil {
			return err
		}
	}
	return nil
}

// checkViews checks the options of --describe. views are those that choose what it prints.
func checkViews(set *options.Set, views ...string) error {
	for _, name := range append([]string{"verbose", "o"}, views...) {
		listed := set.Has("list") && (name == "state" || name == "o")
		if set.Has(name) && !set.Has("describe") && !listed {
			return usagef("Option(s) [%s] are unavailable given other options on the command line", name)
		}
	}
	if !set.Has("describe") {
		return nil
	}
	if err := requireOne(set, "describe", "group", "all-groups"); err != nil {
		return err
	}
	if allowOne(set, views...) != nil {
		return usagef("Option [describe] takes at most one of these options: %s", bracketed(views...))
	}
	if set.Get("state") != "" {
		return usagef("Option [describe] does not take a value for [state]")
	}
	return nil
}

func checkDryRunOrExecute(set *options.Set) error {
	switch {
	case !set.Has("reset-offsets"):
	case set.Has("dry-run") && set.Has("execute"):
		return usagef("Option [reset-offsets] only accepts one of [execute] and [dry-run]")
	case !set.HasAny("dry-run", "execute"):
		return usagef("Option [reset-offsets] takes the option: [execute] or [dry-run]")
	}
	return nil
}

// connect checks the numbers of the command line and opens t.admin. The caller calls its Done.
func (t *typedTool) connect(numbers ...string) (err error) {
	for _, name := range numbers {
		if _, _, err := t.set.Int(name, 64); err != nil {
			return err
		}
	}
	target := tool.TargetOf(t.set)
	target.Timeout, err = tool.MillisecondsOption(t.set, "timeout")
	if err != nil {
		return err
	}
	t.asJSON, err = tool.WantsJSON(t.set.Get("o"), t.set.Has("o"))
	if err != nil {
		return &tool.UsageError{Text: err.Error()}
	}
	if _, known := namesIn(t.set.Get("state"), t.states); !known {
		return usagef("Invalid state list '%s'. Valid states are: %s", t.set.Get("state"), strings.Join(t.states, ", "))
	}
	t.admin, err = tool.OpenAdmin(t.o, target)
	return err
}

// exit reports the error of a run. It returns onFailure if the cluster could not do what was asked.
func (t *typedTool) exit(err error, onFailure int) int {
	switch _, isUsage := errors.AsType[*tool.UsageError](err); {
	case err == nil:
		return 0
	case isUsage:
		return tool.UsageExit(t.set, t.o, err)
	case errors.Is(err, errReported):
		return 1
	case t.asJSON:
		return tool.Exit(t.o, err)
	}
	printGroupsError(t.o, fmt.Sprintf("Executing %s group command failed due to %s", strings.ToLower(t.name), err))
	t.o.PrintError(err)
	return onFailure
}

// listed returns the groups of the type that are in one of the states, or in any if none is given.
func (t *typedTool) listed(states ...string) ([]client.GroupListing, error) {
	groups, err := listGroups(t.admin, client.GroupFilter{Types: []string{t.name}, States: states})
	return groups, wrapped(err)
}

// chosenGroups returns the groups of --group or --all-groups, without repetitions.
func (t *typedTool) chosenGroups() ([]string, error) {
	if !t.set.Has("all-groups") {
		return tool.Distinct(t.set.All("group")), nil
	}
	listed, err := t.listed()
	var ids []string
	for _, g := range listed {
		ids = append(ids, g.GroupID)
	}
	return ids, err
}

func (t *typedTool) printList() error {
	states, _ := namesIn(t.set.Get("state"), t.states) // connect has checked them
	groups, err := t.listed(states...)
	switch {
	case err != nil:
		return err
	case t.asJSON:
		return tool.PrintJSON(t.o, listedGroups(groups))
	case !t.set.Has("state"):
		for _, g := range groups {
			t.o.Printf("%s\n", tool.Printable(g.GroupID))
		}
		return nil
	}
	table := newTable(fitted("GROUP", 15), fixed("STATE", 0))
	for _, g := range groups {
		table.add(g.GroupID, cmp.Or(g.State, "Unknown"))
	}
	table.print(t.o)
	return nil
}

// deletable returns the chosen groups that have the type and no members, and why each other one
// cannot be deleted. The request that deletes groups would take any type.
func (t *typedTool) deletable() (ids []string, failed map[string]error, err error) {
	chosen, err := t.chosenGroups()
	if err != nil {
		return nil, nil, err
	}
	listed, err := t.listed()
	if err != nil {
		return nil, nil, err
	}
	states := map[string]string{}
	for _, g := range listed {
		states[g.GroupID] = g.State
	}
	failed = map[string]error{}
	for _, id := range chosen {
		switch state, ok := states[id]; {
		case !ok:
			failed[id] = t.unlisted(id)
		case state == "Dead":
			failed[id] = tool.NewFailure("java.lang.IllegalStateException", fmt.Sprintf("%s group '%s' group state is DEAD.", t.name, id))
		case state != "Empty":
			failed[id] = tool.CodeFailure(kafka.ErrNonEmptyGroup, fmt.Sprintf("%s group '%s' is not EMPTY.", t.name, id))
		default:
			ids = append(ids, id)
		}
	}
	return ids, failed, nil
}

// deleteGroups returns the groups that it has deleted, and adds the others to failed.
func (t *typedTool) deleteGroups(ids []string, failed map[string]error) (deleted []string, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	refused, err := tool.ResourceErrors(t.admin.DeleteConsumerGroups(t.o.Context, ids...), "group ")
	if err != nil {
		return nil, err
	}
	maps.Copy(failed, refused)
	deleted = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return refused[id] != nil })
	return tool.AsInHashMap(deleted, java.StringHash, tool.SmallestTable), nil
}

// printUndeleted reports the groups that could not be deleted.
func (t *typedTool) printUndeleted(failed map[string]error) {
	printGroupsError(t.o, fmt.Sprintf("Deletion of some %s groups failed:", strings.ToLower(t.name)))
	for _, id := range keysInJavaOrder(failed) {
		t.o.Printf("* Group '%s' could not be deleted due to: %s\n", tool.Printable(id), tool.Printable(tool.ExceptionText(failed[id])))
	}
}

func keysInJavaOrder[V any](m map[string]V) []string {
	return tool.AsInHashMap(sorting.Keys(m), java.StringHash, tool.SmallestTable)
}

// quotedList is 'a', 'b'.
func quotedList(ids []string) string { return tool.Printable("'" + strings.Join(ids, "', '") + "'") }

// executionError returns an error of the client as Apache Kafka's tools print one that they have
// not caught, or nil for nil.
func executionError(err error) error {
	if err == nil {
		return nil
	}
	return &tool.ExecutionError{Err: tool.ClientError(err)}
}
