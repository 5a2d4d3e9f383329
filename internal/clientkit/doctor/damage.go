package doctor

import (
	"fmt"
	"regexp"
	"strconv"

	"barnabas/client"
)

const damagedOffsetMetric = "barnabas_log_damaged_last_offset"

// judgeDamage reports the damaged replicas of a node, apart by whether a copy can exist.
func (e *exam) judgeDamage(id int32, samples map[string][]sample) {
	const giveUp = "stop the broker, restore the segment from a backup into a copy of the replica, delete its indexes there, and install the copy with barnabas storage put-back. Without a backup the damaged records are lost: " +
		"move consumers past the offset. Retention removes the damage in time; barnabas delete-records does so now, with all older records."
	const replicated = "The node repairs them from a healthy replica, so start the other replicas' brokers. If this persists, its ERROR " +
		`"cannot repair a damaged log" has the reason for each replica. If none has a copy, ` + giveUp
	labels := regexp.MustCompile(`^\{partition="(\d{1,9})",topic="([^"]+)"}$`)
	var sole, others affected
	for _, s := range samples[damagedOffsetMetric] {
		m := labels.FindStringSubmatch(s.labels)
		if m == nil {
			continue
		}
		number, _ := strconv.ParseInt(m[1], 10, 32) // at most nine digits
		tp := client.TopicPartition{Topic: m[2], Partition: int32(number)}
		text := fmt.Sprintf("%s (the last damaged offset is %.0f)", tp, s.value)
		if p := e.state.Partition(tp); p != nil && len(p.Replicas) == 1 {
			sole.add(text, tp.Topic, id)
		} else {
			others.add(text, tp.Topic, id)
		}
	}
	e.addAffected(Critical, sole.sorted(), fmt.Sprintf("Node %d: Partitions with damaged records and no other replica to repair them from", id),
		`Consumers fail at the damage. The node's ERROR "found damaged records" names the segment. To recover, `+giveUp)
	e.addAffected(Critical, others.sorted(), fmt.Sprintf("Node %d: Replicas with damaged records that are not repaired yet", id), replicated)
}
