package store

import (
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
)

func (t *testTopic) open() *Store {
	s, err := Open(t.Context(), t.config)
	check(t.T, err)
	t.Cleanup(func() { check(t.T, s.Close()) })
	return s
}

func TestEachChangeOfTheTopicIsReportedOnce(t *testing.T) {
	t.Parallel()
	topic := newTestTopic(t, testnode.Start(t).Addr(), "_schemas")
	s := topic.open()
	first := schemaRecord("a", 1, `"int"`)
	topic.produce(first, first, schemaRecord("b", 2, `"long"`), schemaRecord("c", 3, `"string"`))
	check(t, s.table.ReadToEnd(t.Context()))
	topic.logged()
	w := watcher{store: s, policy: compactPolicy}
	expectOnce := func(parts ...string) {
		t.Helper()
		w.check(t.Context())
		w.check(t.Context())
		text := topic.logged()
		if strings.Count(text, "\n") != min(len(parts), 1) {
			t.Errorf("the log has %q", text)
		}
		expect(t, text, parts...)
	}
	expectOnce()
	topic.setPolicy("compact,delete")
	expectOnce("ERROR", "no longer only compacted", "compact,delete")
	topic.setPolicy("compact")
	expectOnce()
	// Compaction could have removed this record, so it is no evidence of a loss.
	topic.deleteBefore(1, "compact")
	expectOnce("WARN", "still has every version")
	topic.deleteBefore(3, "compact")
	expectOnce("ERROR", "only copy", "/schemas?", "lost=2")
	topic.deleteBefore(4, "compact")
	expectOnce("ERROR", "only copy", "lost=3")
}

func TestARunningStoreNoticesALossAndAnotherRegistry(t *testing.T) {
	t.Parallel()
	topic := newTestTopic(t, testnode.Start(t).Addr(), "_schemas")
	topic.config.watchInterval = 10 * time.Millisecond
	s := topic.open()
	topic.produce(schemaRecord("a", 1, `"int"`))
	check(t, s.table.ReadToEnd(t.Context()))
	topic.deleteBefore(1, "compact")
	topic.log.await(t, "holds the only copy")

	topic.produce(schemaRecord("b", 2, `"long"`))
	member, err := client.NewConsumer(client.Properties{"bootstrap.servers": topic.config.Properties["bootstrap.servers"],
		"group.id": "other", "auto.offset.reset": "earliest"})
	check(t, err)
	defer func() { check(t, member.Close()) }()
	check(t, member.Subscribe([]string{"_schemas"}, client.RebalanceListener{}))
	_, err = member.Poll(testwait.Context(t))
	check(t, err)
	topic.log.await(t, "another registry is running")
	if !s.otherRegistryRuns(t.Context()) {
		t.Error("the other registry is not seen again")
	}
	expect(t, topic.logged(), "!another registry")
}
