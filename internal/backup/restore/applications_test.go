package restore

import (
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
)

// A word count that was backed up while it ran ended at 799 of 820: the rest was in its repartition topic.
func TestThePlanWarnsOfAStreamsApplication(t *testing.T) {
	restoretest.WantText(t, streamsWarnings(t, state.Unprotected), "Group wc is a Streams application", "local state", "streams-application-reset", "input topics are words.")
	if consistent := streamsWarnings(t, state.Copied); !strings.Contains(consistent[0], "Delete its local state") || strings.Contains(consistent[0], "reset") {
		t.Errorf("with all its topics copied: %s", consistent)
	}
}

func streamsWarnings(t *testing.T, kind state.Kind) []string {
	p := &Plan{point: archive.NoPoint()}
	for name, groups := range map[string][]string{"words": {"wc", "w", "audit"}, "wc-counts-repartition": {"wc", "audit"}, "wc-counts-changelog": nil} {
		topic := &Topic{Name: name, Source: name, Kind: kind, id: state.ID{byte(len(p.Topics))}, offsets: map[string]client.Offsets{}}
		for _, group := range groups {
			topic.offsets[group] = client.Offsets{{Topic: name}: client.At(7)}
		}
		p.Topics = append(p.Topics, topic)
		p.point.Topics[topic.id] = state.Topic{Name: name}
	}
	p.review().warnOfStreamsApplications()
	if len(p.Warnings) != 1 {
		t.Fatalf("the warnings are %q", p.Warnings)
	}
	return p.Warnings
}

func TestAnApplicationIsAtOneMomentOnlyWithAllItsInternalTopics(t *testing.T) {
	const reset = "warning: also run streams-application-reset"
	with := func(name string, change func(*Topic)) func(*Plan, *Topic) {
		return func(p *Plan, orders *Topic) {
			orders.offsets = map[string]client.Offsets{"app": nil}
			internal := &Topic{Name: name, Source: name, Kind: state.Copied, id: state.ID{2}}
			change(internal)
			p.Topics = append(p.Topics, internal)
			p.point.Topics[internal.id] = state.Topic{Name: name}
		}
	}
	changelog := with("app-counts-changelog", func(*Topic) {})
	testReports(t, func(_ *testing.T, p *Plan, _ *Topic) { p.review().warnOfStreamsApplications() }, map[string]planCase{
		"a changelog":                      {change: changelog, want: []string{"warning: is newer than the restored changelog"}},
		"in a generation":                  {change: both(changelog, inGeneration), want: []string{reset}},
		"a renamed changelog":              {change: with("app-counts-changelog", func(topic *Topic) { topic.Name = "copy" }), want: []string{reset}},
		"an unprotected repartition topic": {change: with("app-counts-repartition", func(topic *Topic) { topic.Kind = state.Unprotected }), want: []string{reset}},
	})
}
