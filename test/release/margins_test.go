package release

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// recordedMargin is the number of offsets that the release has left unused at the end of each partition.
const recordedMargin = 12_000

// smallestDefaultMargin is the least that --offset-margin auto leaves unused.
const smallestDefaultMargin = 1_000_000

// recordMargins leaves a restore that has finished every topic but items.
func recordMargins(t *testing.T, b *kit.Barnabas, r release, store backupStore) {
	node := startNodeWithACLs(t, b)
	failAtItems(t, node, restoreCommand(b, node, store.url(), "--offset-margin", fmt.Sprint(recordedMargin)))
	pack(t, r.file("margins.tar.gz"), node.Dir, "data")
}

// finishRestoreWithMargin repeats the release's command. The restore must keep its point, and add no second margin.
func finishRestoreWithMargin(t *testing.T, b *kit.Barnabas, r release, store backupStore) {
	node := openNodeWithACLs(t, b, r.file("margins.tar.gz"))
	requireHeld(t, node, "items")
	restore(t, b, node, store.url(), "--offset-margin", fmt.Sprint(recordedMargin))
	expectValues(t, node, "items", items(1, 3)...)
	expectCopy(t, node, r.file("margins.txt"))
	expectMargins(t, b, node)
}

// requireHeld fails if the release has already opened a topic.
func requireHeld(t *testing.T, node *kit.Node, topic string) {
	admin := kadm.NewClient(newClient(t, node.Address()))
	testwait.NoError(t, "a held topic", func() error {
		described, err := admin.DescribeTopicConfigs(t.Context(), topic)
		if err != nil {
			return err
		}
		for _, c := range described[0].Configs {
			if c.Key == "barnabas.restore.in.progress" && c.MaybeValue() == "true" {
				return nil
			}
		}
		return fmt.Errorf("%s is not held: %v", topic, described[0].Err)
	})
}

// expectMargins writes a record after the margin of plain, which the release has finished, and of items, which the
// tree has. That one is counted from the fourth item, which the backup knows by now. The lag of a group that is before
// both margins must not count them.
func expectMargins(t *testing.T, b *kit.Barnabas, node *kit.Node) {
	cl := newClient(t, node.Address())
	for topic, end := range map[string]int64{"plain": batches * recordsPerBatch, "items": 4} {
		added, err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("new"), Timestamp: future}).First()
		check(t, err)
		if added.Offset != end+recordedMargin {
			t.Errorf("a new record of %s has offset %d; want %d", topic, added.Offset, end+recordedMargin)
		}
	}
	const unreadPlain, unreadItems = 11, 3
	s := newShell(t, b)
	testwait.Equal(t, "the lag of billing", unreadPlain+unreadItems, func() int {
		var groups []struct{ Lag int }
		check(t, json.Unmarshal([]byte(s.mustRun("group", "describe", "billing", "-b", node.Address(), "-o", "json")), &groups))
		return groups[0].Lag
	})
}
