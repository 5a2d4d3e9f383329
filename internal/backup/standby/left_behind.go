package standby

import (
	"slices"
	"strings"

	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/state"
)

// refuseLeftBehind adds a problem for the records that a planned promotion of the whole cluster would leave at the
// source, however long it waited. Nothing follows after it, and its end is the signal to shut the source down.
// Settings that the backup lacks are no reason, because a managed service can deny them to all users.
func refuseLeftBehind(report *Report, of part, point state.Point, topics []*restore.Topic) {
	var unreadable, unprotected []string
	hidesTopics := false
	for _, lack := range point.Lacks {
		subject, _, _ := strings.Cut(lack, ":")
		hidesTopics = hidesTopics || subject == state.LacksHiddenTopics
		for _, prefix := range []string{state.LacksHiddenTopic, state.LacksRecords} {
			if name, found := strings.CutPrefix(subject, prefix); found && of.selects(name) && !slices.Contains(unreadable, name) {
				unreadable = append(unreadable, name)
			}
		}
	}
	for _, t := range topics {
		if t.Kind == state.Unprotected && t.Missing > 0 && !slices.Contains(unreadable, t.Source) {
			unprotected = append(unprotected, t.Source)
		}
	}
	if hidesTopics {
		report.problem("The backup cannot list all topics of the source, so a promotion of the whole cluster would leave the others behind. " +
			"Give the backup's user DESCRIBE, DESCRIBE_CONFIGS and READ on the topic *, and wait for a restore point without this loss. Or name each topic to promote with --topic.")
	}
	if len(unreadable) > 0 {
		report.problem("The backup may not read the topics with these names, so their records would stay behind: %s. "+
			"Give its user DESCRIBE, DESCRIBE_CONFIGS and READ on them, and wait for a restore point without this loss. Or use --exclude or --topic.", listNames(unreadable))
	}
	if len(unprotected) > 0 {
		report.problem("The backup does not protect the records of these topics, so they would stay behind: %s. Let it copy them, or use --exclude or --topic.", listNames(unprotected))
	}
}
