package restore

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/backup/generation"
)

// A word count that was backed up while it ran ended at 799 of 820: the rest was in its repartition topic.
func TestThePlanWarnsOfAStreamsApplication(t *testing.T) {
	p := &Plan{index: &generation.Index{}}
	for name, groups := range map[string][]string{"words": {"wc", "w", "audit"}, "wc-counts-repartition": {"wc", "audit"}, "wc-counts-changelog": nil} {
		topic := &Topic{Name: name, Source: name, offsets: map[string]client.Offsets{}}
		for _, group := range groups {
			topic.offsets[group] = client.Offsets{{Topic: name}: client.At(7)}
		}
		p.Topics = append(p.Topics, topic)
		p.index.Topics = append(p.index.Topics, generation.Topic{Name: name})
	}
	p.warnOfStreamsApplications()
	if len(p.Warnings) != 1 {
		t.Fatalf("the warnings are %q", p.Warnings)
	}
	wantText(t, p.Warnings, "Group wc is a Streams application", "streams-application-reset", "input topics are words.")
}
