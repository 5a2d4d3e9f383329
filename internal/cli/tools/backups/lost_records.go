package backups

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/backup/lostrecords"
	"barnabas/internal/backup/standby"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// asTheyAre are the options with which produce keeps the partitions and the bytes of its lines, whatever the topic's
// recent records suggest.
const asTheyAre = "-p keep --schema auto --key-schema auto"

func lostRecordsCommand() command {
	return command{
		name: "lost-records",
		about: "Usage: barnabas cluster lost-records --bootstrap-server PROMOTED:PORT --source OLD:PORT [--to DIRECTORY] [--topic TOPIC]\n\n" +
			"After a promotion, saves the committed records that only the old cluster has, in one file of JSON lines for each topic.\n" +
			"barnabas produce TOPIC FILE " + asTheyAre + " writes them again.\nThe command changes no cluster, and overwrites no file.\n" +
			"The exit code is 2 if there may be more such records, which it could not read.",
		reach: onlyCluster,
		options: []options.Option{
			{Name: "source", Argument: options.Required, Value: "host:port", Help: "REQUIRED: The brokers of the old cluster."},
			{Name: "source-config", Argument: options.Required, Value: "property file", Help: "Properties for the clients of --source."},
			{Name: "to", Argument: options.Required, Value: "directory", Default: "lost-records", Help: "A new or empty directory for the files."},
			{Name: "topic", Argument: options.Required, Many: true, Value: "topic", Help: "Save only the records of this topic. May be repeated."},
			{Name: "exclude", Argument: options.Required, Many: true, Value: "topic", Help: "Do not save the records of these topics, separated by commas. May be repeated."},
			{Name: "from", Argument: options.Required, Value: "URL or file", Help: "The store of the old backup. Only a cluster that release 0.5 has promoted needs it."},
		},
		prepare: func(set *options.Set) (func(*session) (int, error), error) {
			err := errors.Join(tool.MissingArgument(set, "source"), tool.Excludes(set, "topic", "exclude"))
			return func(s *session) (int, error) { return runLostRecords(s, set) }, err
		},
	}
}

func runLostRecords(s *session, set *options.Set) (exit int, err error) {
	o := lostrecords.Options{
		Cluster:   s.cluster,
		Topics:    tool.SortedSet(set.All("topic")),
		Exclude:   strings.Fields(strings.ReplaceAll(strings.Join(set.All("exclude"), " "), ",", " ")),
		Directory: set.Get("to"),
		Progress:  s.Progressf,
	}
	var backup store
	if set.Has("from") {
		backup, err = openStore(s.IO, set, "from")
		if err != nil {
			return 0, err
		}
		defer backup.Close()
	}
	o.Promoted, err = standby.ReadPromoted(s.Context, s.cluster, backup.Bucket)
	if err != nil {
		return 0, err
	}
	target := tool.Target{Servers: set.Get("source"), ConfigFile: set.Get("source-config")}
	admin, err := tool.OpenAdmin(s.IO, target)
	if err != nil {
		return 0, tool.WithHint(fmt.Errorf("--source: %w", err), "Start the old cluster, without its clients. If it needs TLS or a login, add --source-config.")
	}
	defer admin.Done()
	o.Source, err = clusterOf(admin, target)
	if err != nil {
		return 0, err
	}
	report, err := lostrecords.Save(s.Context, o)
	if err != nil {
		return 0, err
	}
	if len(report.Unknown) > 0 {
		exit = exitWarning
	}
	if s.asJSON {
		return exit, tool.PrintJSON(s.IO, report)
	}
	printLostRecords(s, report, set.Get("bootstrap-server"))
	return exit, nil
}

// maxPrintedFindings is how many lines of one kind the text of a comparison has.
const maxPrintedFindings = 20

func printFirstLines(s *session, prefix string, lines []string) {
	printLines(s, prefix, lines[:min(len(lines), maxPrintedFindings)])
	if more := len(lines) - maxPrintedFindings; more > 0 {
		s.Printf("%sand %d more; -o json lists all.\n", prefix, more)
	}
}

func printLostRecords(s *session, report *lostrecords.Report, servers string) {
	s.Printf("Compared %s with cluster %s.\n", phrase.Counted(report.Compared, "topic"), report.SourceClusterID)
	var total int64
	for _, f := range report.Files {
		total += f.Records
		s.Printf("  %s: %s%s\n", tool.Printable(f.Path), phrase.Counted(f.Records, "record"), describeProducing(f))
	}
	printFirstLines(s, "Note: ", report.Notes)
	printFirstLines(s, "UNKNOWN: ", report.Unknown)
	if report.NeedsSchemas {
		s.Printf("Before you produce any record again, start the old registry, and copy the schemas that only it has:\n")
		s.Printf("  barnabas schema copy --from OLD-REGISTRY-URL --registry NEW-REGISTRY-URL --execute\n")
	}
	toProduce := slices.IndexFunc(report.Files, func(f lostrecords.File) bool { return !f.Internal })
	switch {
	case toProduce >= 0:
		first := report.Files[toProduce]
		s.Printf("Saved %s that only the old cluster has. They follow newer records if you produce them again, once for each file:\n", phrase.Counted(total, "record"))
		s.Printf("  barnabas produce %s %s -b %s %s\n", tool.Printable(first.Topic), tool.Printable(first.Path), servers, asTheyAre)
	case total > 0:
		s.Printf("Saved %s that only the old cluster has.\n", phrase.Counted(total, "record"))
	case len(report.Unknown) == 0 && len(report.Unsaved) > 0:
		s.Printf("The old cluster has no record that the other topics lack. No file was written.\n")
	case len(report.Unknown) == 0:
		s.Printf("The old cluster has no record that these topics lack. No file was written.\n")
	default:
		s.Printf("No record was saved.\n")
	}
	if len(report.Unknown) > 0 {
		s.Printf("More records may be lost: see the lines marked UNKNOWN. The exit code is %d.\n", exitWarning)
	}
}

// describeProducing says what a user must know before producing a file.
func describeProducing(f lostrecords.File) (text string) {
	switch {
	case f.Internal:
		return "; do not produce them, because the topic holds the state of a registry, Connect or Streams"
	case f.Partitions == 0:
		text = "; first create the topic, with " + phrase.Counted(int(f.SourcePartitions), "partition")
	case f.Partitions < f.SourcePartitions:
		text = fmt.Sprintf("; first extend the topic to %d partitions", f.SourcePartitions)
	}
	if f.Compacted {
		text += "; the topic is compacted, so each would replace a newer value of its key"
	}
	return text
}
