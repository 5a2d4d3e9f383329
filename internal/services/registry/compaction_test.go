package registry_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/topictable"
	"barnabas/kafkatest"
)

// compactedTopic returns the keys and values that compaction leaves of the topic.
func compactedTopic(t *testing.T, addr string) (kept [][2]string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	table, err := topictable.Open(ctx, topictable.Config{Topic: "_schemas",
		Properties: client.Properties{"bootstrap.servers": addr, "isolation.level": "read_committed", "fetch.max.wait.ms": "10"},
		Apply: func(r *client.Record) error {
			kept = slices.DeleteFunc(kept, func(earlier [2]string) bool { return earlier[0] == string(r.Key) })
			if r.Value != nil {
				kept = append(kept, [2]string{string(r.Key), string(r.Value)})
			}
			return nil
		}})
	if err == nil {
		err = table.Close()
	}
	if err != nil {
		t.Fatal(errors.Join(errors.New("reading the topic"), err))
	}
	return kept
}

func awaitTombstone(t *testing.T, addr, key string) {
	t.Helper()
	deadline := time.Now().Add(30 * time.Second)
	for slices.ContainsFunc(compactedTopic(t, addr), func(r [2]string) bool { return r[0] == key }) {
		if time.Now().After(deadline) {
			t.Fatalf("%s gets no tombstone", key)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// compactedCopy returns the address of a new cluster with the compacted topic.
func compactedCopy(t *testing.T, addr string) string {
	t.Helper()
	target := kafkatest.Start(t, kafkatest.Topic("_schemas", 1, "cleanup.policy=compact")).Addr()
	for _, r := range compactedTopic(t, addr) {
		produce(t, target, r[0], r[1])
	}
	return target
}
