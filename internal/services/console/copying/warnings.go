package copying

import (
	"fmt"
	"strconv"
	"strings"

	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/services/console/backend"
)

// Preview says what a job would write.
type Preview struct {
	Steps []Step `json:"steps"`
	// Partitioning is the job's, or the one that was chosen for it.
	Partitioning string   `json:"partitioning"`
	Warnings     []string `json:"warnings"`
	// Basis is passed on to the copy.
	Basis backend.Basis `json:"basis"`
}

func (p *plan) preview() Preview {
	out := Preview{Steps: p.steps, Partitioning: p.job.Partitioning, Warnings: []string{}, Basis: p.basis()}
	topic := *p.to.Topic
	if topic == *p.source.Topic {
		out.Warnings = append(out.Warnings, fmt.Sprintf("The records are written to %s, the topic that already has them.", topic))
	}
	if state := adminops.ServiceState(p.to); state != "" {
		out.Warnings = append(out.Warnings, fmt.Sprintf("By its name, %s holds %s. A record that the service did not write can damage that state.", topic, state))
	}
	if len(p.config) == 0 {
		out.Warnings = append(out.Warnings, fmt.Sprintf("The configuration of %s cannot be read, so its compaction, retention and size limit were not checked.", topic))
	}
	out.Warnings = append(out.Warnings, warningsAbout(topic, p.config, p.steps)...)
	return out
}

// warningsAbout says what a topic's configuration does to the records.
func warningsAbout(topic string, config map[string]string, steps []Step) (warnings []string) {
	warn := func(format string, applies func(Step) bool) {
		count := 0
		for _, step := range steps {
			if step.Problem == "" && applies(step) {
				count++
			}
		}
		if count > 0 {
			warnings = append(warnings, fmt.Sprintf(format, topic)+fmt.Sprintf(" This affects %d of the records.", count))
		}
	}
	if strings.Contains(config["cleanup.policy"], "compact") {
		warn("%s is compacted, so a record replaces the current value of its key, even if that is newer.", func(s Step) bool { return s.record.Key != nil && s.record.Value != nil })
		warn("%s is compacted, so a tombstone deletes its key.", func(s Step) bool { return s.record.Key != nil && s.record.Value == nil })
		warn("%s is compacted, so it refuses a record without a key, and the others of its batch.", func(s Step) bool { return s.record.Key == nil })
	}
	if limit, err := strconv.Atoi(config["max.message.bytes"]); err == nil {
		warn("%s refuses a record that is larger than its max.message.bytes.", func(s Step) bool { return s.Bytes > limit })
	}
	if config["message.timestamp.type"] == "LogAppendTime" {
		warn("%s replaces timestamps with the time of the copy.", func(s Step) bool { return !s.record.Timestamp.IsZero() })
	}
	return warnings
}
