package backupservice

import (
	"fmt"
	"time"

	"barnabas/internal/backup/lostrecords"
	"barnabas/internal/backup/status"
	"barnabas/internal/base/phrase"
)

// maxSourceTopics is how many topics the problem about the source's records lists.
const maxSourceTopics = 20

// judgeSource reports the records that the source has taken after a promotion, and whether the follower can see them.
func (s *standbyService) judgeSource(problems *problemList, count lostrecords.Count, now time.Time) {
	if len(count.Topics) > 0 {
		var details []string
		for _, t := range count.Topics[:min(len(count.Topics), maxSourceTopics)] {
			details = append(details, fmt.Sprintf("%s: %s, the last of them backed up by %s", t.Name, phrase.Counted(t.Records, "record"), t.Grew.UTC().Format(time.RFC3339)))
		}
		problems.add(status.Critical,
			fmt.Sprintf("The old cluster has taken %s in %s that the promoted cluster lacks.", phrase.Counted(count.Records(), "record"), phrase.Counted(len(count.Topics), "topic")),
			"If the promotion was a drill, that is expected: stop this follower. Otherwise stop the producers at the old cluster, and save the records with "+
				"barnabas cluster lost-records --bootstrap-server PROMOTED --source OLD. This problem ends when you then delete those topics at the old cluster, or stop this follower.", details...)
	}
	const compare = "barnabas cluster lost-records compares the two clusters without a backup."
	switch {
	case count.Err != nil:
		problems.add(status.Warning, "It is unknown whether the old cluster still takes records in promoted topics, because the last check has failed.",
			"Remove the cause, or stop this follower if the old cluster and its backup are gone. "+compare, count.Err.Error())
	case count.UpTo.IsZero():
		problems.add(status.Warning, "It is not known yet whether the old cluster still takes records in promoted topics.",
			"Wait until the follower has read a whole restore point of the old cluster's backup. "+compare)
	case age(count.UpTo, now) > maxLag+s.interval:
		problems.add(status.Warning, fmt.Sprintf("It is unknown whether the old cluster has taken records in promoted topics after %s, because its backup has no later whole restore point.", count.UpTo.UTC().Format(time.RFC3339)),
			"If the old cluster runs or returns, start its backup. If it is gone for good, stop this follower. "+compare)
	}
	if len(count.Unknown) > 0 {
		problems.add(status.Warning, "The old cluster's backup does not show all that the old cluster may have taken in promoted topics.", compare, count.Unknown...)
	}
}
