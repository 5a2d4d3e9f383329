package doctor

import (
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// judgeHeldTopics finds the topics of a restore that runs or was interrupted, and those of a standby.
func (e *exam) judgeHeldTopics() {
	var held, followed []string
	for topic, settings := range e.topics {
		if !isTrue(settings[kafka.RestoreInProgressKey].Value) {
			continue
		}
		if settings[kafka.RestoreFollowsKey].Value != "" {
			followed = append(followed, topic)
		} else {
			held = append(held, topic)
		}
	}
	sorting.Sort(followed)
	e.addAffected(Note, topicsNamed(followed), "Topics of a standby, which cannot be read or written until they are promoted",
		"Nothing while the source is in use. With --standby-url, doctor checks that they keep up. To move their clients here, run barnabas cluster promote.")
	sorting.Sort(held)
	e.addAffected(Warning, topicsNamed(held), "Topics that a restore holds, which cannot be read or written until it has finished",
		"If the restore was interrupted, run the same command again, which continues it, or delete the topics. To use a topic with the records that it has so far, "+
			"run barnabas configs --bootstrap-server HOST:PORT --alter --topic TOPIC --delete-config "+kafka.RestoreInProgressKey+".")
}
