package backups

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/backup"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/clientkit/backup/inspect"
)

func backupCommand() command {
	return command{
		name: "backup",
		about: "Usage: barnabas cluster backup --bootstrap-server HOST:PORT --storage-config FILE [--every 1m]\n\n" +
			"Writes topics, configurations, ACLs, quotas, the offsets of groups and the records of small compacted\n" +
			"topics into the store of tiered storage, and keeps the newest ten generations.\n" +
			"The exit code is 2 if the generation lacks something that could not be read.",
		options: []options.Option{
			{Name: "every", Argument: options.Required, Value: "duration", Help: "Repeat at this interval until stopped, also after failures."},
			{Name: "include-connect-configs", Help: "Also copy Connect's configuration topic, which can hold passwords."},
		},
		prepare: prepareBackup,
	}
}

func prepareBackup(set *options.Set) (func(*session) (int, error), error) {
	interval, err := time.ParseDuration(set.Get("every"))
	if set.Has("every") && (err != nil || interval <= 0) {
		return nil, errors.New("--every must be a positive duration such as 1m")
	}
	return func(s *session) (int, error) {
		runner := &backup.Runner{Options: backup.Options{Cluster: s.cluster, Bucket: s.store.Bucket,
			ConnectConfigs: set.Has("include-connect-configs"), Progress: s.Progressf}}
		if !set.Has("every") {
			return backUp(s, runner)
		}
		return 0, repeatBackups(s, runner, interval)
	}, nil
}

// repeatBackups ends with the context, or if its first attempts show that the store is the wrong one.
func repeatBackups(s *session, runner *backup.Runner, interval time.Duration) error {
	confirmed := false
	for {
		began := time.Now()
		_, err := backUp(s, runner)
		if s.Context.Err() != nil {
			return nil
		}
		if !confirmed && (errors.Is(err, inspect.ErrWrongStore) || errors.Is(err, backup.ErrOtherCluster)) {
			return err
		}
		confirmed = confirmed || err == nil
		if err != nil {
			s.Warnf("The backup of %s failed, and will be repeated: %v", began.UTC().Format(time.RFC3339), err)
		}
		s.Progressf("waiting for the next backup")
		if !retry.Sleep(s.Context, max(interval-time.Since(began), interval/10)) {
			return nil
		}
	}
}

// backupReport is what a backup prints.
type backupReport struct {
	Generation int64         `json:"generation"`
	Time       time.Time     `json:"time"`
	Topics     []topicReport `json:"topics"`
	Lacks      []string      `json:"lacks"`
	Warnings   []string      `json:"warnings"`
}

type topicReport struct {
	Name   string          `json:"name"`
	Kind   generation.Kind `json:"records"`
	Reason string          `json:"reason,omitempty"`
	// Newest is the time of the newest protected record, and Pending the number of offsets to upload.
	Newest  time.Time `json:"newestProtected,omitzero"`
	Pending int64     `json:"offsetsNotUploaded"`
}

func backUp(s *session, runner *backup.Runner) (exit int, err error) {
	result, err := runner.Run(s.Context)
	if err != nil {
		return 0, fmt.Errorf("backup to %s: %w", s.store.location, err)
	}
	x := result.Index
	if len(x.Lacks) > 0 || len(result.Misplaced) > 0 {
		exit = exitWarning
	}
	report := backupReport{Generation: x.Number, Time: x.Time, Topics: []topicReport{}, Lacks: append([]string{}, x.Lacks...), Warnings: append([]string{}, result.Warnings...)}
	report.Warnings = append(report.Warnings, result.Misplaced...)
	for _, t := range x.Topics {
		report.Topics = append(report.Topics, reportTopic(t))
	}
	if s.asJSON {
		return exit, tool.PrintJSON(s.IO, report)
	}
	s.Printf("Wrote generation %d to %s: %s, %s, %s, %s.\n", x.Number, s.store.location,
		tool.Counted(len(x.Topics), "topic"), tool.Counted(len(x.Groups), "group"), tool.Counted(len(x.ACLs), "ACL"), tool.Counted(len(x.Quotas), "quota"))
	printProtection(s, report)
	printLines(s, "Warning: ", report.Warnings)
	printLines(s, "INCOMPLETE: it lacks ", report.Lacks)
	return exit, nil
}

func reportTopic(t generation.Topic) topicReport {
	report := topicReport{Name: t.Name, Kind: t.Kind, Reason: t.Reason}
	for _, p := range t.Partitions {
		if newest := time.UnixMilli(p.Newest).UTC(); p.Newest > 0 && newest.After(report.Newest) {
			report.Newest = newest
		}
		if t.Kind == generation.Tiered {
			report.Pending += int64(max(0, p.End-max(p.Uploaded, p.LogStart)))
		}
	}
	return report
}

func printProtection(s *session, report backupReport) {
	rows := [][]string{{"TOPIC", "RECORDS", "NEWEST PROTECTED RECORD", "OFFSETS NOT UPLOADED"}}
	var unprotected, stopped []string
	for _, t := range report.Topics {
		pending := "-"
		if t.Kind == generation.Tiered {
			pending = strconv.FormatInt(t.Pending, 10)
		}
		if t.Kind == generation.Tiered && t.Reason != "" {
			stopped = append(stopped, fmt.Sprintf("%s: %s.", t.Name, t.Reason))
		}
		if t.Kind == generation.Unprotected {
			unprotected = append(unprotected, fmt.Sprintf("%s: %s.", t.Name, t.Reason))
		} else {
			rows = append(rows, []string{t.Name, string(t.Kind), describeAge(t.Newest, report.Time), pending})
		}
	}
	if len(rows) > 1 {
		tool.PrintTable(s.IO, rows)
	}
	printLines(s, "Not protected: the records of ", unprotected)
	printLines(s, "Not protected: the new records of ", stopped)
}

// describeAge gives the age of a record when the backup began. One that was written during the backup is 0s old.
func describeAge(timestamp, began time.Time) string {
	if timestamp.IsZero() {
		return "none"
	}
	if ahead := time.Until(timestamp).Round(time.Second); ahead > 0 {
		return fmt.Sprintf("age unknown: timestamp %v in the future", ahead)
	}
	return max(0, began.Sub(timestamp)).Round(time.Second).String() + " old"
}

func printLines(s *session, prefix string, lines []string) {
	for _, line := range lines {
		s.Printf("%s%s\n", prefix, tool.Printable(line))
	}
}
