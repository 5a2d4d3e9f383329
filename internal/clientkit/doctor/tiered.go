package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/sorting"
)

const (
	remoteStorageKey = "remote.storage.enable"
	tieringKey       = "remote.log.storage.system.enable"
	uploadLagMetric  = "barnabas_remote_upload_lag_seconds"

	unuploadedMetric         = "barnabas_remote_unuploaded_offsets"
	unuploadedAgeMetric      = "barnabas_remote_unuploaded_age_seconds"
	topicUnuploadedAgeMetric = "barnabas_topic_remote_unuploaded_age_seconds"

	// uploadLagWarning is the threshold of the shipped alert.
	uploadLagWarning = 15 * time.Minute
)

// judgeTieredTopics finds the brokers that have replicas of tiered topics but no tiered storage.
func (e *exam) judgeTieredTopics() {
	var misplaced affected
	for _, p := range e.state.Partitions {
		if !isTrue(e.topics[p.Topic][remoteStorageKey].Value) {
			continue
		}
		for _, id := range p.Replicas {
			if e.lacksTiering(id) {
				misplaced.add(fmt.Sprintf("%s on broker %d", p.TopicPartition, id), p.Topic, id)
			}
		}
	}
	e.addAffected(Critical, misplaced.sorted(), "Replicas of tiered topics on brokers without tiered storage",
		"Give those brokers "+tieringKey+"=true and the rsm.config keys of the other brokers, and restart them.")
}

// lacksTiering is false for a broker whose settings could not be read.
func (e *exam) lacksTiering(id int32) bool {
	n := e.nodes[id]
	if n == nil {
		return false
	}
	setting, known := n.settings[tieringKey]
	return known && !isTrue(setting.Value)
}

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// judgeUploads reports a node whose sealed segments wait too long for the store.
func (e *exam) judgeUploads(id int32, samples map[string][]sample) {
	for _, s := range samples[uploadLagMetric] {
		if lag := time.Duration(s.value) * time.Second; lag >= uploadLagWarning {
			e.addAbout(ofBroker(id), Warning, fmt.Sprintf("Node %d: A segment has waited %v for its upload.", id, lag),
				"Segments stay on the disk until they are uploaded, and a restore would lack them. barnabas topics why names the cause.")
		}
	}
}

// judgeUnuploaded says how much tiered storage does not protect. It is a note, because every tiered
// topic has such records, and tiering is also used only to save disk space.
func (e *exam) judgeUnuploaded(id int32, samples map[string][]sample) {
	offsets := samples[unuploadedMetric]
	ages := samples[unuploadedAgeMetric]
	if len(offsets) != 1 || len(ages) != 1 || offsets[0].value == 0 {
		return
	}
	topics := sorting.SortedStableFunc(slices.Values(samples[topicUnuploadedAgeMetric]), func(a, b sample) int { return cmp.Compare(b.value, a.value) })
	var examples []string
	for _, s := range topics {
		if s.value > 0 {
			topic := strings.TrimSuffix(strings.TrimPrefix(s.labels, `{topic="`), `"}`)
			examples = append(examples, fmt.Sprintf("%s (%s)", topic, describeAge(s.value)))
		}
	}
	e.add(Note, fmt.Sprintf("Node %d: Records of tiered topics that are not uploaded yet: %.0f. The oldest is %s old.", id, offsets[0].value, describeAge(ages[0].value)),
		"A segment is uploaded only after it has rolled, so a restore from tiered storage would lack them. To protect records within seconds, run barnabas backup; "+
			"see barnabas manual operate/backup. A lower segment.ms also shortens the time. If the topics need no backup, there is nothing to do.", examples...)
}

// describeAge gives an age in days, or below two days to the second.
func describeAge(seconds float64) string {
	const day = 24 * 60 * 60
	if seconds >= 2*day {
		return fmt.Sprintf("%.1f days", seconds/day)
	}
	return (time.Duration(seconds) * time.Second).String()
}

func tieringRules() []metricRule {
	return []metricRule{
		{name: "barnabas_remote_unreadable_segments", severity: Critical, problem: "Remote segments that reads found damaged or missing within the last hour",
			action: "Consumers cannot read past them. barnabas topics why and the node's log name the objects; restore those in the store. barnabas cluster verify-remote looks for others."},
		{name: "barnabas_remote_waiting_leaders", severity: Critical, problem: "Leaders of empty logs that wait for the newest remote segment",
			action: "Their partitions are unavailable. barnabas topics why and the node's log name the cause."},
		{name: "barnabas_remote_failing_partitions", severity: Warning, problem: "Tiered partitions whose uploads or deletions fail or are held back",
			action: "Their segments stay on the disk, which can fill. barnabas topics why and the node's log name the cause."},
		{name: "barnabas_remote_catalog_unready_partitions", severity: Warning, problem: "Tiered partitions whose remote segments are not known yet",
			action: "Their old records cannot be read meanwhile. If this lasts, check that every partition of __remote_log_metadata has a leader."},
		{name: "barnabas_remote_unknown_topics", severity: Note, problem: "Topic ids with remote segments that the cluster does not know",
			action: "Their objects are kept. barnabas cluster verify-remote lists them."},
	}
}
