package backupservice

import (
	"fmt"
	"time"

	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/status"
)

// maxLag is the lag above which a standby is behind, as in the alert KafkaStandbyBehind. The lag of an idle
// source reaches state.MaxPause, and a round of the backup may take its slack.
const maxLag = 2 * time.Minute

func (s *standbyService) report() status.StandbyReport {
	current := s.status()
	now := s.now()
	return status.StandbyReport{
		Time:              now.UTC(),
		BackupStore:       s.store,
		SourceClusterID:   current.SourceID,
		Phase:             string(current.Phase),
		CompleteUpTo:      current.CompleteUpTo.UTC(),
		Newest:            pointOf(current.Newest),
		Applied:           pointOf(current.Applied),
		Topics:            current.Topics,
		Partitions:        current.Partitions,
		PromotedTopics:    current.PromotedTopics,
		SourceOnlyRecords: current.SourceOnly.Records(),
		SourceCheckedUpTo: current.SourceOnly.UpTo.UTC(),
		Problems:          s.problems(current, now),
	}
}

func (s *standbyService) problems(current standby.Status, now time.Time) problemList {
	problems := problemList{}
	switch current.Phase {
	case standby.Promoted:
		problems.add(status.Note, "The cluster has been promoted, and follows no backup.",
			"Give the cluster a backup of its own. Stop barnabas standby and the old backup when the old cluster is shut down for good.")
		s.judgeSource(&problems, current.SourceOnly, now)
		return problems
	case standby.Waiting:
		problems.add(status.Warning, "This follower waits, because another one or a promotion writes to the standby.",
			"Nothing during a promotion, or if this one is a spare. The other follower reports the lag.")
		judgeAttempt(&problems, current.Err)
		return problems
	}
	s.judgeLag(&problems, current, now)
	judgeAttempt(&problems, current.Err)
	if len(current.Failures) > 0 {
		problems.add(status.Warning, "Parts of the restore point could not be applied to the standby.",
			"Remove the causes. The rest is followed, and these parts are tried again.", current.Failures...)
	}
	if current.PromotedTopics > 0 {
		s.judgeSource(&problems, current.SourceOnly, now)
	}
	judgeDeleted(&problems, current.Deleted)
	if len(current.Warnings) > 0 {
		problems.add(status.Note, "The standby differs from its source.", "Nothing, if that is intended.", current.Warnings...)
	}
	return problems
}

func judgeAttempt(problems *problemList, err error) {
	if err != nil {
		problems.add(status.Warning, "The last attempt to follow the backup has failed.", "Remove the cause. The attempt is repeated without a restart.", err.Error())
	}
}

// judgeLag counts from the start of the service until a point is complete.
func (s *standbyService) judgeLag(problems *problemList, current standby.Status, now time.Time) {
	limit := maxLag + s.interval
	action := "If nothing fails, it is loading a backlog: watch the standby's logs grow."
	caughtUp := current.Newest.Number > 0 && current.Applied.Number == current.Newest.Number && current.Err == nil
	if caughtUp && (age(current.Newest.Ended, now) > limit || !current.Newest.IsCut()) {
		action = "Check barnabas backup at the source. The standby has the newest restore point that it has found, which is old or incomplete."
	}
	lag := age(current.CompleteUpTo, now)
	running := age(s.started, now)
	switch {
	case lag > limit:
		problems.add(status.Critical, fmt.Sprintf("The standby is behind: it is complete up to %v ago.", lag.Round(time.Second)), action)
	case current.CompleteUpTo.IsZero() && running > limit:
		problems.add(status.Critical, fmt.Sprintf("The standby is behind: it has not been complete since its follower started %v ago.", running.Round(time.Second)), action)
	case current.CompleteUpTo.IsZero():
		problems.add(status.Warning, "The follower has just started, and has not applied a whole restore point yet.", action)
	}
}

func judgeDeleted(problems *problemList, deleted []standby.DeletedTopic) {
	var kept, blocking []string
	for _, topic := range deleted {
		text := fmt.Sprintf("%s: deleted by %s, kept until %s at the latest", topic.Name, topic.Noticed.UTC().Format(time.RFC3339), topic.Until.UTC().Format(time.RFC3339))
		if topic.NameInUse {
			blocking = append(blocking, text)
		} else {
			kept = append(kept, text)
		}
	}
	const rescue = "If a deletion was a mistake, run barnabas cluster promote --topic NAME --deleted. "
	if len(blocking) > 0 {
		problems.add(status.Warning, fmt.Sprintf("Topics that the source has deleted and created again, of which the standby has only the old one: %d.", len(blocking)),
			rescue+"Otherwise delete the old topic on the standby, so that the new one is followed. "+
				"Stop its readers there before that, and before it expires, because they would go on at their offsets in the new one.", blocking...)
	}
	if len(kept) > 0 {
		problems.add(status.Note, fmt.Sprintf("Topics that the source has deleted and the standby still has: %d.", len(kept)),
			rescue+"Otherwise wait, or delete the topic on the standby to free its space.", kept...)
	}
}
