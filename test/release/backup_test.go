package release

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// writesClusterBackups reports whether r has the command cluster backup.
func (r release) writesClusterBackups() bool { return !r.has("0.6") }

// recordBackup adds what only cluster backup protects to a node with tiered topics, and runs that command.
// Release 0.3 writes a generation, and later ones write a journal.
func recordBackup(t *testing.T, b *kit.Barnabas, node *kit.Node) {
	cl := newClient(t, node.Address())
	admin := kadm.NewClient(cl)
	createTopic(t, admin, "compacted", 1, "cleanup.policy=compact")
	writeBatches(t, node, "compacted", kgo.Lz4Compression())
	createTopic(t, admin, "unprotected", 2, "max.message.bytes=400000")
	produceValue(t, node, "unprotected", "lost") // since 0.4, an empty topic is no loss
	alterConfigs(t, cl)
	createACLs(t, admin)
	createQuota(t, admin)
	commitOffset(t, cl, "modern", "compacted", 30)
	var start kadm.Offsets
	start.AddOffset("plain", 0, 12, -1)
	testwait.NoError(t, "the share group's start offset", func() error {
		altered, err := admin.AlterShareGroupOffsets(t.Context(), "workers", start)
		return errors.Join(err, altered.Error())
	})
	execute(t, node.Dir, b.Binary, "cluster", "backup", "--bootstrap-server", node.Address(), "--storage-config", node.Properties())
}

// restoreBackup restores a new node from the release's store alone. It must get what the release's
// own restore gave, and take new records.
func restoreBackup(t *testing.T, b *kit.Barnabas, r release) {
	lost := prepareReleasedNode(t, b) // it never starts
	unpack(t, r.file("tiered.tar.gz"), lost.Dir)
	first := "0000000001/index.json.gz"
	if r.has("0.4") {
		first = "journal/entries/000000000001"
	}
	requireFile(t, filepath.Join(storeOf(lost.Dir), "released", "_backup", first))
	node := prepareTieredNode(t, b, t.TempDir(), kit.TieredDirectory(storeOf(lost.Dir), 1), "restored/")
	check(t, node.Format())
	check(t, node.Start())
	out, err := b.Tool("cluster", "restore", "--bootstrap-server", node.Address(), "--storage-config", node.Properties(), "--from", lost.Properties(), "--execute")
	check(t, err)
	// The backup does not protect one topic, which is the only loss.
	if out.Exit != 2 || strings.Count(out.Stdout, "LOSS") != 1 || !strings.Contains(out.Stdout, "LOSS: Topic unprotected ") {
		t.Fatalf("the restore: exit %d\n%s%s", out.Exit, out.Stdout, out.Stderr)
	}
	expectDescription(t, r.file("restored.txt"), func() ([]string, error) {
		return describe(t, []string{node.Address()}, (*reader).restoredTopics, (*reader).restoredGroupConfig, (*reader).groups, (*reader).security)
	})
	appendToTiered(t, node)
	expectVerifiedStore(t, b, node)
}

// restoredTopics leaves out what differs between two restores: the ids of topics and producers, and the markers.
func (r *reader) restoredTopics() error {
	topics, err := r.admin.ListTopics(r.ctx)
	if err != nil {
		return err
	}
	for _, topic := range topics.Sorted() {
		if strings.HasPrefix(topic.Topic, "__") {
			continue
		}
		r.add("topic %s partitions %d", topic.Topic, len(topic.Partitions))
		records, err := committedRecords(r.ctx, r.cl, topic.Topic)
		if err := errors.Join(err, r.configs(kmsg.ConfigResourceTypeTopic, topic.Topic)); err != nil {
			return fmt.Errorf("%s: %w", topic.Topic, err)
		}
		for _, x := range records {
			r.add("%s-%d@%d time %d key %q value %d/%08x null %t headers %s", x.Topic, x.Partition, x.Offset,
				x.Timestamp.UnixMilli(), x.Key, len(x.Value), crc32.ChecksumIEEE(x.Value), x.Value == nil, x.Headers)
		}
	}
	return nil
}

func (r *reader) restoredGroupConfig() error {
	return r.configs(kmsg.ConfigResourceTypeGroupConfig, "modern")
}
