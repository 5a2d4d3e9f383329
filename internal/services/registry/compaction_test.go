package registry_test

import (
	"errors"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/topictable"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// compactedTopic returns the keys and values that compaction leaves of the topic.
func compactedTopic(t *testing.T, addr string) (kept [][2]string) {
	t.Helper()
	ctx := testwait.Context(t)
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
	testwait.Until(t, "a tombstone for "+key, func() bool {
		return !slices.ContainsFunc(compactedTopic(t, addr), func(r [2]string) bool { return r[0] == key })
	})
}

// compactedCopy returns the address of a new cluster with the compacted topic.
func compactedCopy(t *testing.T, addr string) string {
	t.Helper()
	target := testnode.Start(t, kafkatest.Topic("_schemas", 1, "cleanup.policy=compact")).Addr()
	for _, r := range compactedTopic(t, addr) {
		produce(t, target, r[0], r[1])
	}
	return target
}
