package backups

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/backup"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// frozenNotice is in the help, and on standard error unless the output is JSON.
const frozenNotice = "This command is frozen: it keeps working, but gets no new features. Use barnabas backup instead,\n" +
	"which protects all records within seconds."

func backupCommand() command {
	return command{
		name: "backup",
		about: "Usage: barnabas cluster backup --bootstrap-server HOST:PORT --storage-config FILE [--every 1m]\n\n" +
			frozenNotice + "\n\n" +
			"Writes topics, configurations, ACLs, quotas, the offsets of groups and the records of compacted topics\n" +
			"into the store of tiered storage. Other records are protected only once they are in a remote segment.\n" +
			"The exit code is 2 if the generation lacks something that could not be read, or a topic has lost\n" +
			"its protection.",
		reach: tieredCluster,
		options: []options.Option{
			{Name: "every", Argument: options.Required, Value: "duration", Help: "Repeat at this interval until stopped, also after failures."},
			{Name: "retention", Argument: options.Required, Value: "duration", Default: fmt.Sprint(backup.DefaultRetention.Hours(), "h"),
				Help: "How long generations are kept. The newest ten always are."},
			{Name: "include-connect-configs", Help: "Also copy Connect's configuration and status topics, which can hold passwords."},
		},
		prepare: prepareBackup,
	}
}

func prepareBackup(set *options.Set) (func(*session) (int, error), error) {
	interval, err := time.ParseDuration(set.Get("every"))
	if set.Has("every") && (err != nil || interval <= 0) {
		return nil, errors.New("--every must be a positive duration such as 1m")
	}
	retention, err := time.ParseDuration(set.Get("retention"))
	if err != nil || retention <= 0 {
		return nil, errors.New("--retention must be a positive duration such as 48h")
	}
	return func(s *session) (int, error) {
		if !s.asJSON {
			s.Warnf("%s", strings.ReplaceAll(frozenNotice, "\n", " "))
		}
		o := backup.Options{Cluster: s.cluster, Bucket: s.store.Bucket, ConnectConfigs: set.Has("include-connect-configs"),
			Retention: retention, Interval: interval, Progress: s.Progressf}
		if set.Has("every") {
			return 0, repeatBackups(s, o)
		}
		runner := backup.New(o)
		defer runner.Close()
		result, err := runner.Once(s.Context)
		if err != nil {
			return 0, fmt.Errorf("backup to %s: %w", s.store.location, err)
		}
		return reportBackup(s, result)
	}, nil
}

// repeatBackups ends with the context, or if its first attempts show that the store is the wrong one.
func repeatBackups(s *session, o backup.Options) error {
	o.Log = s.WarningLog() // a single backup has these events in its warnings
	runner := backup.New(o)
	defer runner.Close()
	err := runner.Run(s.Context, func(result backup.Result, err error) {
		if err == nil {
			_, err = reportBackup(s, result)
		}
		if err != nil && s.Context.Err() == nil {
			s.Warnf("The backup of %s failed, and will be repeated: %v", time.Now().UTC().Format(time.RFC3339), err)
		}
	})
	if err != nil {
		return fmt.Errorf("backup to %s: %w", s.store.location, err)
	}
	return nil
}

// backupReport is what a backup prints.
type backupReport struct {
	// Generation is the newest restore point, and Time when this backup found that it holds.
	Generation int64     `json:"generation"`
	Time       time.Time `json:"time"`
	// Written is false if nothing has changed since an earlier backup.
	Written  bool          `json:"written"`
	Topics   []topicReport `json:"topics"`
	Lacks    []string      `json:"lacks"`
	Warnings []string      `json:"warnings"`
}

type topicReport struct {
	Name   string     `json:"name"`
	Kind   state.Kind `json:"records"`
	Reason string     `json:"reason,omitempty"`
	// Newest is the time of the newest protected record, and Pending the number of offsets to upload.
	Newest  time.Time `json:"newestProtected,omitzero"`
	Pending int64     `json:"offsetsNotUploaded"`
	// Unprotected counts the offsets that a restore would lack. Oldest is the time of the first in any partition.
	Unprotected int64     `json:"offsetsUnprotected"`
	Oldest      time.Time `json:"oldestUnprotected,omitzero"`
}

func reportBackup(s *session, result backup.Result) (exit int, err error) {
	p := result.Point
	report := backupReport{Generation: p.Number, Time: p.Began.UTC(), Written: result.Written, Topics: reportTopics(result),
		Lacks: append([]string{}, p.Lacks...), Warnings: append([]string{}, slices.Concat(result.Warnings, result.Misplaced, result.Dropped)...)}
	if !result.Written {
		report.Time = time.Now().UTC()
	}
	if result.Lost > 0 {
		report.Warnings = append(report.Warnings, fmt.Sprintf("Records were deleted before they could be copied: %s.", tool.Counted(result.Lost, "offset")))
	}
	if len(p.Lacks) > 0 || len(result.Misplaced) > 0 || len(result.Dropped) > 0 || result.Lost > 0 {
		exit = exitWarning
	}
	if s.asJSON {
		return exit, tool.PrintJSON(s.IO, report)
	}
	outcome := "Wrote generation %d to %s: %s, %s, %s, %s.\n"
	if !result.Written {
		outcome = "Nothing has changed since generation %d in %s: %s, %s, %s, %s.\n"
	}
	s.Printf(outcome, p.Number, s.store.location, tool.Counted(len(report.Topics), "topic"), tool.Counted(countGroups(p.State), "group"),
		tool.Counted(len(p.Access.ACLs), "ACL"), tool.Counted(len(p.Access.Quotas), "quota"))
	printProtection(s, report)
	printLines(s, "Warning: ", report.Warnings)
	printLines(s, "INCOMPLETE: it lacks ", report.Lacks)
	return exit, nil
}

func countGroups(s *state.State) int {
	groups := map[string]state.Group{}
	maps.Copy(groups, s.Groups)
	for key := range s.Positions {
		groups[key.Group] = state.Group{}
	}
	return len(groups)
}

func reportTopics(result backup.Result) []topicReport {
	reports := []topicReport{}
	for id, t := range result.Point.Topics {
		if t.Kind == state.Followed {
			continue
		}
		exposure := result.Unprotected[id]
		report := topicReport{Name: t.Name, Kind: t.Kind, Reason: t.Reason, Newest: result.Newest[id].UTC(), Unprotected: exposure.Offsets, Oldest: exposure.Oldest.UTC()}
		if t.Kind == state.Tiered {
			report.Pending = exposure.Offsets
		}
		reports = append(reports, report)
	}
	sorting.SortFunc(reports, func(a, b topicReport) int { return cmp.Compare(a.Name, b.Name) })
	return reports
}

func printProtection(s *session, report backupReport) {
	rows := [][]string{{"TOPIC", "RECORDS", "UNPROTECTED OFFSETS", "OLDEST UNPROTECTED RECORD"}}
	var unprotected, stopped []string
	total := int64(0)
	for _, t := range report.Topics {
		age := "-"
		if t.Unprotected > 0 {
			age = describeAge(t.Oldest, report.Time)
		}
		rows = append(rows, []string{t.Name, string(t.Kind), strconv.FormatInt(t.Unprotected, 10), age})
		total += t.Unprotected
		if t.Kind == state.Tiered && t.Reason != "" {
			stopped = append(stopped, fmt.Sprintf("%s: %s.", t.Name, t.Reason))
		}
		if t.Kind == state.Unprotected {
			unprotected = append(unprotected, fmt.Sprintf("%s: %s.", t.Name, t.Reason))
		}
	}
	if len(rows) > 1 {
		tool.PrintTable(s.IO, rows)
	}
	printLines(s, "Not protected: the records of ", unprotected)
	printLines(s, "Not protected: the new records of ", stopped)
	if total > 0 {
		s.Printf("If the disks were lost now, a restore would lack %s. To protect new records within seconds, run barnabas backup.\n", tool.Counted(total, "offset"))
	}
}

// describeAge gives the age of a record when the backup began. One that was written during the backup is 0s old.
func describeAge(timestamp, began time.Time) string {
	if timestamp.IsZero() {
		return "age unknown"
	}
	if ahead := time.Until(timestamp).Round(time.Second); ahead > 0 {
		return fmt.Sprintf("age unknown: timestamp %v in the future", ahead)
	}
	return max(0, began.Sub(timestamp)).Round(time.Second).String() + " old"
}
