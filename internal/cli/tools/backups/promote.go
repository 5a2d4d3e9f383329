package backups

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/standby"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

func promoteCommand() command {
	return command{
		name: "promote",
		about: "Usage: barnabas cluster promote --bootstrap-server STANDBY:PORT [--from STORE] (--source HOST:PORT | --source-lost | --deleted) [--topic TOPIC] [--execute]\n\n" +
			"Opens the topics of a cluster that barnabas standby fills, and gives their groups their offsets. Nothing follows into them afterwards.\n" +
			"Run it again to continue after an interruption. The exit code is 2 if something is known to be lost, also without --execute.",
		reach: onlyCluster,
		options: []options.Option{
			promoteFromOption(),
			{Name: "source", Argument: options.Required, Value: "host:port", Help: "For a planned move: the brokers of the old cluster. The command waits until its clients have stopped and the standby has everything."},
			{Name: "source-config", Argument: options.Required, Value: "property file", Help: "Properties for the clients of --source."},
			{Name: "writers-stopped", Help: "Your word that all producers and consumers of the source stop. Without a terminal, it is needed unless ACLs can stop them. The command still waits until they are silent."},
			{Name: "no-deny-writes", Help: "Leave the source's ACLs alone. By default, when its clients have stopped, it gets ACLs that deny writes to the promoted topics and the use of their groups."},
			{Name: "deny-writes", Help: "Create those ACLs although the source sets allow.everyone.if.no.acl.found or does not show it, and fail if that is impossible."},
			{Name: "idle-time", Argument: options.Required, Value: "duration", Help: "How long the source must be without records and commits. The default is twice the usual pause of each topic, and at least 3s."},
			{Name: "remove-members", Help: "When the source is idle, remove the members of groups without lag, as stopped Streams applications and static members do not leave. A running member joins again, and is waited for."},
			{Name: "timeout", Argument: options.Required, Value: "duration", Default: "10m", Help: "How long to wait for the source before giving up without a promotion."},
			{Name: "source-lost", Help: "After a disaster: promote the newest restore point without the source. What it acknowledged later is lost."},
			{Name: "confirm-cluster", Argument: options.Required, Value: "cluster id", Help: "Promote only if the standby has this cluster id, and then also if a source that is said to be lost is alive, as in a drill."},
			{Name: "deleted", Help: "Promote topics that the source has deleted and the standby has kept, each as it was at its last restore point."},
			{Name: "execute", Help: "Run the plan. Without it, the command only prints the plan."},
			{Name: "topic", Argument: options.Required, Many: true, Value: "topic", Help: "Promote only this topic, with the offsets of its groups. May be repeated. The other topics are still followed."},
			{Name: "exclude", Argument: options.Required, Many: true, Value: "topic", Help: "Do not promote these topics, separated by commas. May be repeated."},
			{Name: "offset-margin", Argument: options.Required, Value: "auto or offsets", Help: "Without --source: how many offsets each partition leaves unused, as in a restore. The default is auto, and 0 turns it off."},
			{Name: "replication-factor", Argument: options.Required, Value: "replicas", Help: "The replication factor of the topics that the standby does not have yet. The default is that of barnabas standby."},
			{Name: "config", Argument: options.Required, Many: true, Value: "name=value", Help: "A configuration for every promoted topic, besides the topic.config.* of barnabas standby. May be repeated."},
			{Name: "allow-gaps", Help: "Promote a partition although objects of the backup that it still needs are missing or damaged. Each lost range is a LOSS."},
			{Name: "skip-acls", Help: "Change no ACLs, although clients may then read what they could not before."},
			{Name: "skip-offsets", Help: "Restore no committed offsets and no start offsets of share groups."},
		},
		prepare: preparePromote,
	}
}

func preparePromote(set *options.Set) (func(*session) (int, error), error) {
	o := standby.PromotionOptions{
		Topics:   tool.SortedSet(set.All("topic")),
		Exclude:  tool.SortedSet(strings.Fields(strings.ReplaceAll(strings.Join(set.All("exclude"), " "), ",", " "))),
		Deleted:  set.Has("deleted"),
		SkipACLs: set.Has("skip-acls"), SkipOffsets: set.Has("skip-offsets"), AllowGaps: set.Has("allow-gaps"),
	}
	sourceErr := readSourceOptions(set, &o)
	var marginErr, replicasErr, configsErr, timeoutErr error
	o.OffsetMargin, marginErr = marginOf(set)
	o.Replicas, replicasErr = replicasOf(set)
	o.Configs, configsErr = configsOf(set)
	o.Timeout, timeoutErr = time.ParseDuration(set.Get("timeout"))
	if timeoutErr != nil || o.Timeout < 0 {
		timeoutErr = errors.New("--timeout must be a duration, such as 90s or 10m")
	}
	err := errors.Join(checkPromotionStore(set), checkKindOfPromotion(set), tool.Excludes(set, "topic", "exclude"), marginErr, replicasErr, configsErr, timeoutErr, sourceErr)
	return func(s *session) (int, error) {
		exit, err := runPromote(s, set, o)
		if err != nil && s.Context.Err() != nil {
			s.Errorf("Interrupted: %s\n", tool.Printable(err.Error()))
			return 1, nil
		}
		return exit, offerStandbyAlone(s, set, o, err)
	}, err
}

// checkKindOfPromotion has no default, because a promotion without the source can lose records.
func checkKindOfPromotion(set *options.Set) error {
	if set.Has("source") {
		return errors.Join(tool.Excludes(set, "source", "source-lost"), tool.Excludes(set, "source", "deleted"), tool.Excludes(set, "source", "offset-margin"))
	}
	for _, name := range plannedOptions() {
		if set.Has(name) {
			return fmt.Errorf("--%s is for a planned move, so it needs --source", name)
		}
	}
	if !set.Has("source-lost") && !set.Has("deleted") {
		return errors.New("give --source HOST:PORT for a planned move that loses nothing, or --source-lost after a disaster")
	}
	return nil
}

func runPromote(s *session, set *options.Set, o standby.PromotionOptions) (exit int, err error) {
	backup, closeStore, err := openPromotionStore(s, set)
	if err != nil {
		return 0, err
	}
	defer closeStore()
	o.Cluster = s.cluster
	o.Backup = backup.Bucket
	o.Progress = s.Progressf
	o.Waiting = waitingPrinter(s)
	o.Confirm = confirmOnTerminal(s)
	if set.Has("source") {
		target := tool.Target{Servers: set.Get("source"), ConfigFile: set.Get("source-config")}
		admin, err := tool.OpenAdmin(s.IO, target)
		if err != nil {
			return 0, tool.WithHint(fmt.Errorf("--source: %w", err), "If it needs TLS or a login, add --source-config. If it is lost, use --source-lost instead.")
		}
		defer admin.Done()
		o.Source, err = clusterOf(admin, target)
		if err != nil {
			return 0, err
		}
	}
	report, err := standby.PlanPromotion(s.Context, o)
	if err != nil {
		return 0, err
	}
	if !s.asJSON {
		s.Printf("Promote %s from %s.\n", set.Get("bootstrap-server"), backup.location)
		printPromotionPlan(s, report)
	}
	switch {
	case len(report.Problems) > 0:
		err = fmt.Errorf("the plan has %s, so nothing was changed", phrase.Counted(len(report.Problems), "problem"))
	case report.Finished && s.asJSON:
	case report.Finished:
		printEnds(s, report.Ends)
	case set.Has("execute"):
		report, err = executePromotion(s, o, report)
	case !s.asJSON:
		printLines(s, "At the moment it would wait for ", report.WaitsFor)
		s.Printf("Nothing was changed. Add --execute to run this plan.\n")
	}
	if s.asJSON {
		err = errors.Join(err, tool.PrintJSON(s.IO, report))
	}
	if err != nil || len(report.Losses) == 0 {
		return 0, err
	}
	if !s.asJSON {
		s.Printf("The result is not complete: see the %s about losses above. The exit code is %d.\n", phrase.Counted(len(report.Losses), "warning"), exitWarning)
	}
	return exitWarning, nil
}

// waitingPrinter returns a function that prints the reasons which its last call did not have. It writes to
// standard error, so that they also show beside a JSON document.
func waitingPrinter(s *session) func(reasons []string) {
	var printed []string
	return func(reasons []string) {
		for _, reason := range without(reasons, printed) {
			s.Errorf("%s Waiting for %s\n", time.Now().Format(time.TimeOnly), tool.Printable(reason))
		}
		printed = reasons
	}
}

// without returns the lines that are not among others.
func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

func printPromotionPlan(s *session, report *standby.Report) {
	for _, plan := range report.Restores {
		printContents(s, plan, describePromoted, "Also, beyond what the standby has")
	}
	printRemarks(s, report.Notes, report.Warnings, report.Losses, report.Problems)
}

func describePromoted(t *restore.Topic) string {
	text := "none"
	switch {
	case t.Phase == progress.Done:
		return "promoted already"
	case t.Records > 0:
		text = "up to " + phrase.Counted(t.Records, "record")
	}
	if t.Margin > 0 {
		text += fmt.Sprintf(", offset margin %d", t.Margin)
	}
	if t.Phase == "" {
		text += "; not on the standby yet"
	}
	return text
}

// executePromotion prints the losses of the result, and what else the plan has not said. The result may
// have a later point than the plan. It returns the plan if there is no result.
func executePromotion(s *session, o standby.PromotionOptions, plan *standby.Report) (*standby.Report, error) {
	began := time.Now()
	result, err := standby.Promote(s.Context, o)
	if result == nil {
		return plan, err
	}
	if s.asJSON {
		return result, err
	}
	topics := 0
	for _, restored := range result.Restores {
		topics += len(restored.Topics)
	}
	if err == nil && len(result.Restores) > 0 {
		last := result.Restores[len(result.Restores)-1]
		s.Printf("Promoted %s from restore point %d of %s in %v.\n", phrase.Counted(topics, "topic"), last.Generation, formatTime(last.Ended), time.Since(began).Round(10*time.Millisecond))
	}
	if result.Finished {
		printEnds(s, result.Ends)
	}
	printRemarks(s, without(result.Notes, plan.Notes), without(result.Warnings, plan.Warnings), result.Losses, result.Problems)
	return result, err
}
