package backups

import (
	"time"

	"barnabas/internal/backup/compare"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

func verifyStandbyCommand() command {
	return command{
		name: "verify-standby",
		about: "Usage: barnabas cluster verify-standby --bootstrap-server STANDBY:PORT --from STORE [--topic TOPIC]\n\n" +
			"Compares a standby with its backup: every record, the topics and their configurations, ACLs, quotas and the positions of groups.\n" +
			"It changes nothing, and the follower keeps running. The exit code is 0 if they are equal, 2 if something could not be\n" +
			"compared or the standby is behind, and 3 if they differ.",
		reach: onlyCluster,
		options: []options.Option{
			fromOption(),
			{Name: "topic", Argument: options.Required, Many: true, Value: "topic", Help: "Compare only this topic, with the positions in it. May be repeated."},
		},
		prepare: func(set *options.Set) (func(*session) (int, error), error) {
			return func(s *session) (int, error) { return verifyStandby(s, set) }, tool.MissingArgument(set, "from")
		},
	}
}

func verifyStandby(s *session, set *options.Set) (exit int, err error) {
	backup, err := openStore(s.IO, set, "from")
	if err != nil {
		return 0, err
	}
	defer backup.Close()
	report, err := compare.Run(s.Context, compare.Options{Cluster: s.cluster, Backup: backup.Bucket, Topics: set.All("topic"), Progress: s.Progressf})
	if err != nil {
		return 0, err
	}
	result := "The standby equals its backup."
	if len(report.Differences) > 0 {
		exit = exitCritical
		result = "The standby differs from its backup: " + phrase.Counted(len(report.Differences), "difference") + ". If the follower's status names no cause, delete each topic whose records differ, so that it is loaded again."
	} else if len(report.Incomplete) > 0 {
		exit = exitWarning
		result = "No difference was found, but the comparison is incomplete."
	}
	if s.asJSON {
		return exit, tool.PrintJSON(s.IO, report)
	}
	s.Printf("Compared the standby with restore point %d of %s (%s) in %s:\n", report.Point, formatTime(report.Time), describeAge(report.Time, time.Now()), backup.location)
	s.Printf("  %s in %s of %s, %s, %s and %s.\n", phrase.Counted(report.Records, "record"), phrase.Counted(report.Partitions, "partition"), phrase.Counted(report.Topics, "topic"),
		phrase.Counted(report.Positions, "group position"), phrase.Counted(report.ACLs, "ACL"), phrase.Counted(report.Quotas, "quota"))
	printFirstLines(s, "Note: ", report.Notes)
	printFirstLines(s, "INCOMPLETE: ", report.Incomplete)
	printFirstLines(s, "DIFFERENCE: ", report.Differences)
	s.Printf("%s\n", result)
	return exit, nil
}
