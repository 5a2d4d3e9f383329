package backups

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/restore/groupplan"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

func groupOption() options.Option {
	return options.Option{Name: "group", Argument: options.Required, Many: true, Value: "group",
		Help: "Restore only the offsets and the configuration of this consumer group or share group, and no records. " +
			"A group that still has offsets needs --at or --generation. --topic limits it to those topics. May be repeated."}
}

func prepareGroupRestore(set *options.Set) (func(*session) (int, error), error) {
	o := restore.Options{Topics: tool.SortedSet(set.All("topic"))}
	groups := tool.SortedSet(set.All("group"))
	err := errors.Join(tool.MissingArgument(set, "from"), tool.Excludes(set, "group", topicOnlyOptions()...), tool.Excludes(set, "at", "generation"),
		readTime(set, &o), readNumbers(set, &o), readNames(set, &o))
	if o.Generation == restore.NoGeneration {
		err = errors.New("--group needs a restore point, so --generation cannot be none")
	}
	if slices.Contains(groups, "") {
		err = errors.New("--group is empty")
	}
	request := groupplan.Options{Generation: o.Generation, At: o.At, Topics: o.Topics}
	return func(s *session) (int, error) { return runGroupRestore(s, set, request, groups) }, err
}

// topicOnlyOptions returns the options of restore that mean nothing for a group.
func topicOnlyOptions() (names []string) {
	for _, o := range restoreCommand().options {
		if !slices.Contains([]string{"from", "execute", "group", "topic", "at", "generation"}, o.Name) {
			names = append(names, o.Name)
		}
	}
	return names
}

func runGroupRestore(s *session, set *options.Set, o groupplan.Options, groups []string) (exit int, err error) {
	source, err := openStore(s.IO, set, "from")
	if err != nil {
		return 0, err
	}
	defer source.Close()
	o.Cluster = s.cluster
	o.Source = source.Bucket
	o.Target = s.store.Bucket
	o.Progress = s.Progressf
	plan, err := groupplan.NewPlan(s.Context, o, groups)
	if err != nil {
		return 0, err
	}
	if s.asJSON {
		err = tool.PrintJSON(s.IO, plan)
	} else {
		s.Printf("Restore groups from %s to %s. No record is changed.\n", source.location, set.Get("bootstrap-server"))
		printGroupPlan(s, plan)
	}
	if err == nil && len(plan.Problems) > 0 {
		err = fmt.Errorf("the plan has %s, so nothing was changed", phrase.Counted(len(plan.Problems), "problem"))
	}
	if err == nil && set.Has("execute") {
		err = plan.Execute(s.Context)
	}
	if err != nil {
		return 0, err
	}
	if !s.asJSON {
		printGroupResult(s, set, plan)
	}
	if len(plan.Losses) > 0 {
		return exitWarning, nil
	}
	return 0, nil
}

func printGroupPlan(s *session, plan *groupplan.Plan) {
	for _, g := range plan.Groups {
		if g.Generation > 0 {
			printGroup(s, g)
		}
	}
	printLines(s, "", plan.Notes)
	printLines(s, "Warning: ", slices.DeleteFunc(slices.Clone(plan.Warnings), func(w string) bool { return slices.Contains(plan.Losses, w) }))
	printLines(s, "Warning: LOSS: ", plan.Losses)
	printLines(s, "PROBLEM: ", plan.Problems)
}

func printGroup(s *session, g *groupplan.Group) {
	kind := "Group"
	if g.Share {
		kind = "Share group"
	}
	s.Printf("%s %s: restore point %d of %s, %v old.\n", kind, tool.Printable(g.ID), g.Generation, formatTime(g.Ended), time.Since(g.Ended).Round(time.Second))
	rows := [][]string{{"TOPIC", "PARTITION", "CURRENT-OFFSET", "SAVED-OFFSET", "RESTORED-OFFSET"}}
	for _, o := range g.Offsets {
		rows = append(rows, []string{o.Topic, fmt.Sprint(o.Partition), formatOffset(o.Current), formatOffset(o.Saved), formatOffset(&o.Restored)})
	}
	if len(g.Offsets) > 0 {
		tool.PrintTable(s.IO, rows)
	}
	for _, key := range sorting.Keys(g.Configs) {
		s.Printf("Also: %s\n", tool.Printable(key+"="+g.Configs[key]))
	}
}

func formatOffset(offset *int64) string {
	if offset == nil {
		return "-"
	}
	return strconv.FormatInt(*offset, 10)
}

func printGroupResult(s *session, set *options.Set, plan *groupplan.Plan) {
	changed := 0
	for _, g := range plan.Groups {
		if g.Changes() {
			changed++
		}
	}
	switch {
	case changed == 0:
		s.Printf("Nothing was changed, because the target already has what the plan lists.\n")
	case set.Has("execute"):
		s.Printf("Restored %s.\n", phrase.Counted(changed, "group"))
	default:
		s.Printf("Nothing was changed. Add --execute to run this plan.\n")
	}
	if len(plan.Losses) > 0 {
		s.Printf("The result is not complete: see the %s about losses above. The exit code is %d.\n", phrase.Counted(len(plan.Losses), "warning"), exitWarning)
	}
}
