package doctor

import (
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// judgeHeldTopics finds the topics of a restore that runs or was interrupted, and those of a standby.
func (e *exam) judgeHeldTopics() {
	var held, readable, closed []string
	for topic, settings := range e.topics {
		if !isTrue(settings[kafka.RestoreInProgressKey].Value) {
			continue
		}
		switch {
		case settings[kafka.RestoreFollowsKey].Value == "":
			held = append(held, topic)
		case isTrue(settings[kafka.RestoreReadableKey].Value):
			readable = append(readable, topic)
		default:
			closed = append(closed, topic)
		}
	}
	sorting.Sort(readable)
	e.addAffected(Note, topicsNamed(readable), "Topics of a standby, which can be read, but not written until they are promoted",
		"Nothing while the source is in use. With --standby-url, doctor checks that they keep up. To move their clients here, run barnabas cluster promote.")
	sorting.Sort(closed)
	e.addAffected(Note, topicsNamed(closed), "Topics of a standby that cannot be read or written now",
		"Nothing for the internal topics of services and Streams applications, which stay closed until barnabas cluster promote. "+
			"Any other topic is being loaded, or has a problem that doctor names with --standby-url.")
	sorting.Sort(held)
	e.addAffected(Warning, topicsNamed(held), "Topics that a restore holds, which cannot be read or written until it has finished",
		"If the restore was interrupted, run the same command again, which continues it, or delete the topics. To use a topic with the records that it has so far, "+
			"run barnabas configs --bootstrap-server HOST:PORT --alter --topic TOPIC --delete-config "+kafka.RestoreInProgressKey+".")
}
