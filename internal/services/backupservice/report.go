package backupservice

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/backup"
	"barnabas/internal/backup/state"
	"barnabas/internal/backup/status"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
)

const (
	// maxListed limits each list in the status, and the lines that one round adds to the log.
	maxListed = 20
	// slack lets a round wait for a new leader or a slow store without being called behind.
	slack = time.Minute
	// longTransaction is the default of transaction.max.timeout.ms, after which a transaction hangs.
	longTransaction = 15 * time.Minute
	// lossReported is how long a loss stays a problem, as for a broker's lost records.
	lossReported = 24 * time.Hour
)

func (s *service) report() status.Report {
	current := s.status()
	now := s.now()
	topics := unprotectedTopics(current)
	r := status.Report{
		Time:              now.UTC(),
		ClusterID:         current.ClusterID,
		Store:             s.store,
		Standby:           current.Standby,
		ProtectedUntil:    current.LastComplete.UTC(),
		Newest:            pointOf(current.Point),
		Oldest:            pointOf(current.Journal.Oldest),
		Topics:            current.Topics,
		ClusterTopics:     current.ClusterTopics,
		UnprotectedTopics: len(topics),
		Unprotected:       firstOf(topics),
	}
	if current.Standby {
		r.Problems = []status.Problem{{Severity: status.Warning, Text: "This instance stands by, because another one writes to its store.",
			Action: "Check the other instance. Stop one of them, unless it is a spare."}}
	} else {
		r.Problems = s.problems(current, now)
	}
	return r
}

func pointOf(h state.Header) status.Point { return status.Point{Number: h.Number, Time: h.Ended.UTC()} }

// problemList collects the problems of a report.
type problemList []status.Problem

func (l *problemList) add(severity status.Severity, text, action string, details ...string) {
	*l = append(*l, status.Problem{Severity: severity, Text: text, Action: action, Details: firstOf(details)})
}

func firstOf[T any](all []T) []T { return all[:min(len(all), maxListed)] }

// unprotectedTopics returns the topics with the oldest records first. An unknown age counts as the oldest.
func unprotectedTopics(current backup.Status) []status.Topic {
	topics := []status.Topic{}
	for name, exposure := range current.Unprotected {
		topics = append(topics, status.Topic{Name: name, Offsets: exposure.Offsets, Oldest: exposure.Oldest.UTC()})
	}
	sorting.SortFunc(topics, func(a, b status.Topic) int { return cmp.Or(a.Oldest.Compare(b.Oldest), cmp.Compare(a.Name, b.Name)) })
	return topics
}

// sinceComplete is the window of loss. Without a complete round it counts from the start of the service.
func (s *service) sinceComplete(current backup.Status, now time.Time) time.Duration {
	if current.LastComplete.IsZero() {
		return age(s.started, now)
	}
	return age(current.LastComplete, now)
}

// age is 0 for no time, and for one in the future.
func age(t, now time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return max(0, now.Sub(t))
}

func (s *service) problems(current backup.Status, now time.Time) []status.Problem {
	problems := problemList{}
	add := problems.add
	const catchUp = "If nothing fails, it is copying a backlog: watch its unprotected offsets fall."
	behind := s.sinceComplete(current, now)
	switch late := behind > slack+2*s.interval; {
	case late && current.LastComplete.IsZero():
		add(status.Critical, fmt.Sprintf("The backup is behind: no round has been complete since it started %v ago.", behind.Round(time.Second)), catchUp)
	case late:
		add(status.Critical, fmt.Sprintf("The backup is behind: its last complete round began %v ago.", behind.Round(time.Second)), catchUp)
	case current.LastComplete.IsZero():
		add(status.Warning, "The backup has just started, and no round has been complete yet.", catchUp)
	}
	if current.LostInRetention > 0 && age(current.LastLoss, now) < lossReported {
		problems = append(problems, lossProblem(current))
	}
	if current.Err != nil {
		add(status.Warning, "The last round of the backup has failed.", "Remove the cause. The round is repeated without a restart.", current.Err.Error())
	}
	if len(current.Point.Lacks) > 0 {
		add(status.Warning, "The newest restore point is incomplete. It lacks:",
			"Check the partitions' leaders and the backup's permissions, unless it is copying a backlog. "+
				"If the source denies a kind of settings to all users, such as quotas, name it in allow.denied.", current.Point.Lacks...)
	}
	if open := age(current.OldestTransaction, now); open > longTransaction {
		add(status.Warning, fmt.Sprintf("A transaction has been open for %v, and restore points leave it out.", open.Round(time.Second)),
			"Find it with barnabas transactions, and end it.")
	}
	if current.UpkeepErr != nil {
		add(status.Warning, "Old objects of the backup cannot be merged or deleted.",
			"Check the permission to delete, and run barnabas cluster verify-backup.", current.UpkeepErr.Error())
	}
	problems = append(problems, damageProblems(current.Damage)...)
	if len(current.Warnings) > 0 {
		add(status.Note, "The backup has warnings that leave its restore points complete.", "No action is needed if they are intended.", current.Warnings...)
	}
	return problems
}

// lossProblem names the topics with lost offsets, the latest loss first. The backup cannot tell what deleted them.
func lossProblem(current backup.Status) status.Problem {
	ranges := slices.Clone(current.LostRanges)
	sorting.SortFunc(ranges, func(a, b state.LostRange) int {
		return cmp.Or(b.Noticed.Compare(a.Noticed), cmp.Compare(a.Name, b.Name))
	})
	byTopic := map[string][]state.LostRange{}
	var topics []string
	for _, r := range ranges {
		if byTopic[r.Name] == nil {
			topics = append(topics, r.Name)
		}
		byTopic[r.Name] = append(byTopic[r.Name], r)
	}
	const minutes = "2006-01-02 15:04 UTC"
	var details []string
	for _, topic := range firstOf(topics) {
		offsets, noticed := state.SumLost(byTopic[topic])
		details = append(details, fmt.Sprintf("topic %s: %s, last noticed at %s", topic, phrase.Counted(offsets, "offset"), noticed.UTC().Format(minutes)))
	}
	return status.Problem{Severity: status.Critical, Details: details,
		Text: fmt.Sprintf("Offsets that were deleted before the backup could copy them: %d.", current.LostInRetention),
		Action: "No action is needed if the records were deleted on purpose, as by barnabas topic empty or delete-records. " +
			"If retention deleted them, give the topics one that outlasts an outage of the backup. barnabas cluster restore-points names the partitions. " +
			"This clears by itself a day after the last loss, by " + current.LastLoss.Add(lossReported).UTC().Format(minutes) + "; deleting the topic does not clear it."}
}

func damageProblems(d backup.Damage) (problems []status.Problem) {
	if d.Objects > 0 {
		severity := status.Warning
		if d.NewestOffsets > 0 {
			severity = status.Critical
		}
		problems = append(problems, status.Problem{Severity: severity, Details: firstOf(d.Details),
			Text: fmt.Sprintf("Objects of the backup that are missing or damaged, and have not been copied again: %d.", d.Objects),
			Action: "The backup copies their records again if the cluster still has them. Otherwise put them back from the bucket's versions. " +
				"barnabas cluster verify-backup lists them all, and a restore with --allow-gaps leaves their records out."})
	}
	if d.Err != nil {
		problems = append(problems, status.Problem{Severity: status.Warning, Text: "The objects of the backup cannot be checked.",
			Action: "Remove the cause. The check is repeated without a restart.", Details: []string{d.Err.Error()}})
	}
	return problems
}
