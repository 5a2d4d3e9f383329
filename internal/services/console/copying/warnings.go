package copying

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/services/console/backend"
)

// Preview says what a job would write.
type Preview struct {
	Steps []Step `json:"steps"`
	// Partitioning is the job's, or the one that was chosen for it.
	Partitioning string   `json:"partitioning"`
	Warnings     []string `json:"warnings"`
	// Digest is passed on to the copy.
	Digest string `json:"digest"`
}

// settingsTimeout keeps a broker that hangs from using up the time of a preview.
const settingsTimeout = 4 * time.Second

func (p *plan) preview(ctx context.Context, s *backend.Session) Preview {
	ctx, cancel := context.WithTimeout(ctx, settingsTimeout)
	defer cancel()
	out := Preview{Steps: p.steps, Partitioning: p.job.Partitioning, Warnings: []string{}, Digest: p.digest()}
	byTopic := map[string][]Step{}
	for _, step := range p.steps {
		if step.Problem == "" {
			byTopic[step.ToTopic] = append(byTopic[step.ToTopic], step)
		}
	}
	for _, topic := range sorting.Keys(byTopic) {
		if topic == *p.source.Topic {
			out.Warnings = append(out.Warnings, fmt.Sprintf("The records are written to %s, the topic that already has them.", topic))
		}
		if state := adminops.ServiceState(p.destinations[topic].MetadataResponseTopic); state != "" {
			out.Warnings = append(out.Warnings, fmt.Sprintf("By its name, %s holds %s. A record that the service did not write can damage that state.", topic, state))
		}
		settings, err := s.Settings(ctx, client.TopicConfigs(topic))
		if err != nil {
			out.Warnings = append(out.Warnings, fmt.Sprintf("The configuration of %s cannot be read, so its compaction, retention and size limit were not checked: %v", topic, backend.HTTPError(err)))
			continue
		}
		config := map[string]string{}
		for _, setting := range settings {
			config[setting.Name] = setting.Value
		}
		out.Warnings = append(out.Warnings, warningsAbout(topic, config, byTopic[topic], time.Now())...)
	}
	return out
}

// warningsAbout says what a topic's configuration does to the records.
func warningsAbout(topic string, config map[string]string, steps []Step, now time.Time) (warnings []string) {
	warn := func(format string, applies func(Step) bool) {
		count := 0
		for _, step := range steps {
			if applies(step) {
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
	retention, err := strconv.ParseInt(config["retention.ms"], 10, 64)
	if config["message.timestamp.type"] == "LogAppendTime" {
		warn("%s replaces timestamps with the time of the copy.", func(s Step) bool { return !s.record.Timestamp.IsZero() })
	} else if err == nil && retention >= 0 && strings.Contains(config["cleanup.policy"], "delete") {
		warn("%s may delete a record at once if its timestamp is older than retention.ms.", func(s Step) bool {
			return !s.record.Timestamp.IsZero() && now.UnixMilli()-s.record.Timestamp.UnixMilli() > retention
		})
	}
	return warnings
}
