package backups

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/restore/tiered"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

func restoreCommand() command {
	return command{
		name: "restore",
		about: "Usage: barnabas cluster restore --bootstrap-server HOST:PORT --from STORE [--topic TOPIC] [--at TIME] [--execute]\n\n" +
			"Brings back a whole restore point, or some of its topics. It never overwrites records, and only reads the backup.\n" +
			"Run it again to continue after an interruption. The remote segments of tiered topics also need --storage-config.\n" +
			"The exit code is 2 if the restore point lacks something or does not protect it, also without --execute.",
		options: []options.Option{
			fromOption(),
			{Name: "execute", Help: "Run the plan. Without it, the command only prints the plan."},
			{Name: "topic", Argument: options.Required, Many: true, Value: "topic", Help: "Restore only this topic, also a deleted one, with its ACLs and the offsets of its groups. May be repeated."},
			groupOption(),
			{Name: "as", Argument: options.Required, Value: "name", Help: "The new name of the only --topic."},
			{Name: "exclude", Argument: options.Required, Many: true, Value: "topic", Help: "Do not restore these topics, separated by commas. May be repeated."},
			{Name: "at", Argument: options.Required, Value: "time", Help: "Use the last restore point up to a time: 2027-01-02T08:00:00Z, a local time such as 2027-01-02T08:00, or a duration ago such as 2h or 3d."},
			{Name: "generation", Argument: options.Required, Value: "number", Help: "The number of the restore point to use instead of the newest, or none to use only remote segments."},
			{Name: "history", Argument: options.Required, Value: "backup or newest", Help: "What to follow where the newest segments contradict the backup."},
			{Name: "allow-gaps", Help: "Restore a partition although some of its segments, or objects of the backup, are missing or damaged. Each lost range is a LOSS."},
			{Name: "replication-factor", Argument: options.Required, Value: "replicas", Help: "The replication factor of every restored topic."},
			{Name: "config", Argument: options.Required, Many: true, Value: "name=value", Help: "A configuration for every restored topic. May be repeated."},
			{Name: "skip-acls", Help: "Restore no ACLs, although clients may then read what they could not before."},
			{Name: "skip-offsets", Help: "Restore no committed offsets and no start offsets of share groups."},
			{Name: "offset-margin", Argument: options.Required, Value: "auto or offsets", Help: "How many offsets each partition leaves unused above its highest known end, so that readers which store their own skip no new record. The default is auto, which estimates it from the topic's rate. 0 turns it off."},
			{Name: "allow-expired", Help: "Restore from an old point although a topic's retention.ms then deletes its records at once."},
			{Name: "new-offsets", Help: "Produce the records at new offsets, as into Apache Kafka. This needs no ALTER on the cluster."},
			parallelismOption(),
		},
		prepare: prepareRestore,
	}
}

func prepareRestore(set *options.Set) (func(*session) (int, error), error) {
	if set.Has("group") {
		return prepareGroupRestore(set)
	}
	o := restore.Options{Topics: tool.SortedSet(set.All("topic")), Exclude: tool.SplitList(strings.Join(set.All("exclude"), ","), ","), As: set.Get("as"), History: tiered.History(set.Get("history")),
		AllowGaps: set.Has("allow-gaps"), AllowExpired: set.Has("allow-expired"), SkipACLs: set.Has("skip-acls"), SkipOffsets: set.Has("skip-offsets"), NewOffsets: set.Has("new-offsets")}
	err := errors.Join(tool.MissingArgument(set, "from"), tool.Excludes(set, "topic", "exclude"), tool.Excludes(set, "at", "generation"),
		readTime(set, &o), readNumbers(set, &o), readNames(set, &o), readMargin(set, &o))
	return func(s *session) (int, error) { return runRestore(s, set, o) }, err
}

func runRestore(s *session, set *options.Set, o restore.Options) (exit int, err error) {
	source, err := openStore(s.IO, set, "from")
	if err != nil {
		return 0, err
	}
	defer source.Close()
	o.Cluster = s.cluster
	o.Source = source.Bucket
	o.Target = s.store.Bucket
	o.Progress = s.Progressf
	plan, err := restore.NewPlan(s.Context, o)
	if err != nil {
		return 0, err
	}
	// With --allow-gaps, the execution can add losses.
	reportsLater := o.AllowGaps && set.Has("execute") && len(plan.Problems) == 0
	if s.asJSON && !reportsLater {
		err = tool.PrintJSON(s.IO, plan)
	} else if !s.asJSON {
		s.Printf("Restore from %s to %s.\n", source.location, set.Get("bootstrap-server"))
		printPlan(s, plan)
	}
	switch {
	case err != nil:
	case len(plan.Problems) > 0:
		err = fmt.Errorf("the plan has %s, so nothing was changed", phrase.Counted(len(plan.Problems), "problem"))
	case reportsLater:
		err = executeAndReport(s, plan)
	case set.Has("execute"):
		err = execute(s, plan)
	case !s.asJSON:
		s.Printf("Nothing was changed. Add --execute to run this plan.\n")
	}
	if err != nil || len(plan.Losses) == 0 {
		return 0, err
	}
	if !s.asJSON {
		s.Printf("The result is not complete: see the %s about losses above. The exit code is %d.\n", phrase.Counted(len(plan.Losses), "warning"), exitWarning)
	}
	return exitWarning, nil
}

func readTime(set *options.Set, o *restore.Options) (err error) {
	if !set.Has("at") {
		return nil
	}
	o.At, err = tool.ParseTime(set.Get("at"), time.Now())
	if err != nil {
		return fmt.Errorf("--at: %w", err)
	}
	if o.At.Unix() <= 0 || o.At.After(time.Now()) {
		return fmt.Errorf("--at must be a time in the past, and %s is %s", set.Get("at"), formatTime(o.At))
	}
	return nil
}

func readNumbers(set *options.Set, o *restore.Options) (err error) {
	if set.Get("generation") == "none" {
		o.Generation = restore.NoGeneration
	} else if set.Has("generation") {
		o.Generation, err = strconv.ParseInt(set.Get("generation"), 10, 64)
		if err != nil || o.Generation < 1 {
			return errors.New("--generation must be a positive number, or none")
		}
	}
	o.Replicas, err = replicasOf(set)
	if err != nil {
		return err
	}
	o.Parallelism, err = parallelismOf(set)
	return err
}

// replicasOf returns zero if --replication-factor is not given.
func replicasOf(set *options.Set) (int, error) {
	if !set.Has("replication-factor") {
		return 0, nil
	}
	replicas, err := strconv.ParseInt(set.Get("replication-factor"), 10, 16)
	if err != nil || replicas < 1 {
		return 0, errors.New("--replication-factor must be a positive number")
	}
	return int(replicas), nil
}

func readNames(set *options.Set, o *restore.Options) error {
	if set.Has("history") && o.History != tiered.BackupHistory && o.History != tiered.NewestHistory {
		return errors.New("--history must be backup or newest")
	}
	if set.Has("as") && len(o.Topics) != 1 {
		return errors.New("--as needs exactly one --topic")
	}
	for _, name := range append(set.All("as"), o.Topics...) {
		if err := kafka.CheckTopicName(name); err != nil {
			return err
		}
	}
	var err error
	o.Configs, err = configsOf(set)
	return err
}

// configsOf returns the settings that replace those of the source's topics.
func configsOf(set *options.Set) (map[string]string, error) {
	configs, err := restore.ParseConfigs(set.All("config"))
	if err != nil {
		return nil, fmt.Errorf("--config %w", err)
	}
	return configs, nil
}

func printPlan(s *session, p *restore.Plan) {
	printContents(s, p, func(t *restore.Topic) string { return describeRecords(p, t) }, "Also")
	printRemarks(s, p.Notes, p.Warnings, p.Losses, p.Problems)
}

// printContents prints what a plan restores.
func printContents(s *session, p *restore.Plan, records func(*restore.Topic) string, settingsLabel string) {
	if p.Generation > 0 {
		s.Printf("Restore point: generation %d of %s, %v old.\n", p.Generation, formatTime(p.Ended), time.Since(p.Time).Round(time.Second))
	}
	rows := [][]string{{"TOPIC", "PARTITIONS", "REPLICAS", "RECORDS"}}
	for _, t := range p.Topics {
		name := t.Name
		replicas := "default"
		if t.Source != t.Name {
			name = t.Source + " as " + t.Name
		}
		if t.Replicas > 0 {
			replicas = strconv.Itoa(t.Replicas)
		}
		rows = append(rows, []string{name, strconv.Itoa(t.Partitions), replicas, records(t)})
	}
	tool.PrintTable(s.IO, rows)
	s.Printf("%s: %s, %s, %s, the offsets of %s.\n", settingsLabel, phrase.Counted(p.ACLs, "ACL"), phrase.Counted(p.Quotas, "quota"),
		phrase.Counted(p.GroupConfigs, "group setting"), phrase.Counted(p.Groups, "group"))
	if len(p.Users) > 0 {
		s.Printf("Create these SCRAM users again, because a backup cannot hold credentials: %s\n", tool.Printable(strings.Join(p.Users, ", ")))
	}
}

// printRemarks takes warnings that include the losses.
func printRemarks(s *session, notes, warnings, losses, problems []string) {
	printLines(s, "", notes)
	printLines(s, "Warning: ", without(warnings, losses))
	printLines(s, "Warning: LOSS: ", losses)
	printLines(s, "PROBLEM: ", problems)
}

func describeRecords(p *restore.Plan, t *restore.Topic) string {
	text := "none"
	switch {
	case t.Phase == progress.Done:
		return "restored already"
	case t.Phase == progress.Creating:
		return "continues an earlier run"
	case t.Kind == state.Tiered:
		text = phrase.Counted(t.Segments, "segment") + ", " + formatBytes(t.Bytes)
	case t.Records > 0:
		text = "up to " + phrase.Counted(t.Records, "record") + ", " + formatBytes(t.Bytes)
	}
	if t.Records > 0 && p.NewOffsets {
		text += ", at new offsets"
	}
	if t.Margin > 0 {
		text += fmt.Sprintf(", offset margin %d", t.Margin)
	}
	if t.Phase != "" {
		text += "; continues an earlier run"
	}
	return text
}

func execute(s *session, plan *restore.Plan) error {
	began := time.Now()
	warnings, err := plan.Execute(s.Context)
	for _, warning := range warnings {
		s.Warnf("%s", tool.Printable(warning))
	}
	if err != nil {
		return fmt.Errorf("the restore is not complete, and the same command continues it: %w", err)
	}
	earlier := 0
	for _, t := range plan.Topics {
		if t.Phase == progress.Done {
			earlier++
		}
	}
	if !s.asJSON {
		s.Printf("Restored %s in %v.\n", phrase.Counted(len(plan.Topics)-earlier, "topic"), time.Since(began).Round(10*time.Millisecond))
	}
	if earlier > 0 && !s.asJSON {
		s.Printf("Left as an earlier run restored them: %s. To restore one again, delete it first, or use --topic with --as.\n", phrase.Counted(earlier, "topic"))
	}
	return nil
}
