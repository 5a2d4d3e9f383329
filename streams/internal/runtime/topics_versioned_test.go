package runtime

import (
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams/internal/config"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

func TestVersionedChangelogIsNotCompactedWithinItsHistory(t *testing.T) {
	for configured, want := range map[string]string{"": "86401000", "5": "86401000", "99000000": "99000000"} {
		properties := client.Properties{"application.id": "app"}
		if configured != "" {
			properties["topic.min.compaction.lag.ms"] = configured
		}
		c, err := config.Parse(properties, config.Options{})
		check(t, err)
		sub := new(graph.Subtopology)
		sub.Stores = []*task.StoreSpec{{Name: "rows", Versioned: true, History: time.Second}}
		got := New(c, &graph.Topology{Subtopologies: []*graph.Subtopology{sub}}).internalTopics(nil)["app-rows-changelog"].Configs
		if got["cleanup.policy"] != "compact" || got["min.compaction.lag.ms"] != want {
			t.Errorf("with the lag %q the topic has %v", configured, got)
		}
	}
}
