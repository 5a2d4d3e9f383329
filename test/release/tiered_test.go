package release

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// tieredSettings make the timestamps of writeBatches decide where the uploaded segments begin.
var tieredSettings = []string{"remote.storage.enable=true", "segment.ms=2500"}

// tieredTopics have records that are only remote, in partition 0.
var tieredTopics = []string{"plain", "gzip", "transactions"}

// deletedTopicsFile is where a node keeps the ids of deleted tiered topics.
const deletedTopicsFile = "remote-topics-deleted"

// TestReleasedTieredStorage opens a node and the directory that it tiers to. Up to 0.5, that directory
// also has a backup.
func TestReleasedTieredStorage(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.3"), func(t *testing.T, r release) {
		if recording() {
			recordTiered(t, b, r)
		}
		t.Run("topics continue", func(t *testing.T) {
			t.Parallel()
			continueTiered(t, b, r)
		})
		if r.writesClusterBackups() {
			t.Run("backup is restored", func(t *testing.T) {
				t.Parallel()
				restoreBackup(t, b, r)
			})
		}
	})
}

// prepareTieredNode prepares a node in dir that tiers to a prefix in the store that some keys name.
func prepareTieredNode(t *testing.T, b *kit.Barnabas, dir string, store []string, prefix string) *kit.Node {
	node, err := kit.PrepareNode(b, dir, slices.Concat(timeless, store, []string{
		"rsm.config.key.prefix=" + prefix, "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=100", "log.segment.delete.delay.ms=0",
		"log.cleaner.enable=false", "metadata.log.max.record.bytes.between.snapshots=2000",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	})...)
	check(t, err)
	node.EndWith(t)
	return node
}

// prepareReleasedNode prepares the node that is recorded. Its store is the directory remote.
func prepareReleasedNode(t *testing.T, b *kit.Barnabas) *kit.Node {
	dir := t.TempDir()
	return prepareTieredNode(t, b, dir, kit.TieredDirectory(storeOf(dir), 1), "released/")
}

func storeOf(dir string) string { return filepath.Join(dir, "remote") }

// recordTiered uploads segments with two leader epochs and with a committed and an aborted transaction.
func recordTiered(t *testing.T, b *kit.Barnabas, r release) {
	node := prepareReleasedNode(t, b)
	check(t, os.Mkdir(storeOf(node.Dir), 0o755))
	check(t, node.Format())
	check(t, node.Start())
	cl := newClient(t, node.Address())
	admin := kadm.NewClient(cl)
	createTopic(t, admin, "deleted", 1, tieredSettings...)
	writeBatches(t, node, "deleted", kgo.NoCompression())
	moveToStore(t, node, "deleted")
	deleteTieredTopic(t, node, "deleted")

	createTopic(t, admin, "plain", 1, tieredSettings...)
	createTopic(t, admin, "gzip", 1, tieredSettings...)
	createTopic(t, admin, "transactions", 2, tieredSettings...)
	writeTransaction(t, node, "committed", 10, func(cl *kgo.Client) error { return cl.EndTransaction(t.Context(), kgo.TryCommit) })
	writeTransaction(t, node, "aborted", 20, func(cl *kgo.Client) error { return cl.EndTransaction(t.Context(), kgo.TryAbort) })
	check(t, node.Stop())
	check(t, node.Start())
	writeBatches(t, node, "plain", kgo.NoCompression())
	writeBatches(t, node, "gzip", kgo.GzipCompression())
	writeBatches(t, node, "transactions", kgo.ZstdCompression())
	for _, topic := range tieredTopics {
		moveToStore(t, node, topic)
	}
	testwait.NoError(t, "the upload of the last segment", func() error {
		uploaded, err := filepath.Glob(filepath.Join(storeOf(node.Dir), "released", "plain-*", "0", "*0036-*.rsm-manifest"))
		if err == nil && len(uploaded) == 0 {
			err = errors.New("the last segment is not uploaded")
		}
		return err
	})
	trim(t, admin, "gzip", 17) // the log then starts within a remote segment
	if r.writesClusterBackups() {
		recordBackup(t, b, node)
	}
	check(t, node.Stop())
	pack(t, r.file("tiered.tar.gz"), node.Dir, "data", "remote")
}

// continueTiered reads all records, then writes on and deletes the objects of a topic.
func continueTiered(t *testing.T, b *kit.Barnabas, r release) {
	node := prepareReleasedNode(t, b)
	unpack(t, r.file("tiered.tar.gz"), node.Dir)
	for _, topic := range tieredTopics {
		awaitLocalStart(t, node, topic, (batches-1)*recordsPerBatch)
		requireFile(t, filepath.Join(node.DataDir(), topic+"-0", "local-start-checkpoint"))
	}
	deleted := readLines(t, filepath.Join(node.DataDir(), deletedTopicsFile))
	check(t, node.Start())
	expectDescription(t, r.file("tiered.txt"), func() ([]string, error) { return content(t, node) })

	appendToTiered(t, node)
	deleteTieredTopic(t, node, "gzip")
	testwait.NoError(t, "the id of the deleted topic", func() error {
		if now := readLines(t, filepath.Join(node.DataDir(), deletedTopicsFile)); len(now) != 2 || len(without(deleted, now)) > 0 {
			return fmt.Errorf("the ids of the deleted topics are %q; want %q and one more", now, deleted)
		}
		return nil
	})
	expectVerifiedStore(t, b, node)
	expectNoDamage(t, node)
}

// appendToTiered adds a record to the topic plain, and reads the topic when all earlier ones are only remote.
func appendToTiered(t *testing.T, node *kit.Node) {
	cl := newClient(t, node.Address())
	before := awaitValues(t, cl, "plain", func(values []string) bool { return len(values) == batches*recordsPerBatch })
	// After a restore, the new record's segment begins at this end, and has the offset margin before the record.
	ends, err := kadm.NewClient(cl).ListEndOffsets(t.Context(), "plain")
	check(t, errors.Join(err, ends.Error()))
	check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "plain", Value: []byte("new"), Timestamp: future.Add(time.Hour)}).FirstErr())
	awaitLocalStart(t, node, "plain", ends["plain"][0].Offset)
	after := awaitValues(t, cl, "plain", func(values []string) bool { return len(values) > len(before) })
	expectLines(t, after, append(before, "new"))
}

// moveToStore uploads every record of writeBatches, and leaves only the last batch on the disk. The local
// retention is set only now, because it would end segments at random offsets while they are written.
func moveToStore(t *testing.T, node *kit.Node, topic string) {
	admin := kadm.NewClient(newClient(t, node.Address()))
	altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "local.retention.bytes", Value: new("1")}}, topic)
	check(t, err)
	check(t, altered[0].Err)
	awaitLocalStart(t, node, topic, (batches-1)*recordsPerBatch)
}

// awaitLocalStart waits until the disk has no record below an offset of partition 0.
func awaitLocalStart(t *testing.T, node *kit.Node, topic string, offset int64) {
	t.Helper()
	testwait.NoError(t, "the deletion of uploaded segments", func() error {
		start, err := kit.LocalStart(filepath.Join(node.DataDir(), topic+"-0"))
		if err == nil && start < offset {
			err = fmt.Errorf("the local log of %s starts at %d; want %d", topic, start, offset)
		}
		return err
	})
}

// deleteTieredTopic waits until the objects of the topic are gone.
func deleteTieredTopic(t *testing.T, node *kit.Node, topic string) {
	objects := func() []string {
		found, err := fs.Glob(os.DirFS(storeOf(node.Dir)), "released/"+topic+"-*/0/*")
		check(t, err)
		return found
	}
	if len(objects()) == 0 {
		t.Fatalf("%s has no objects", topic)
	}
	_, err := kadm.NewClient(newClient(t, node.Address())).DeleteTopic(t.Context(), topic)
	check(t, err)
	testwait.NoError(t, "the deletion of a topic's objects", func() error {
		if left := objects(); len(left) > 0 {
			return fmt.Errorf("objects of a deleted topic are left: %q", left)
		}
		return nil
	})
}

// expectVerifiedStore waits until verify-remote finds nothing. A deletion that is under way is a finding.
func expectVerifiedStore(t *testing.T, b *kit.Barnabas, node *kit.Node) {
	const exitLoss = 3
	testwait.NoError(t, "a verified store", func() error {
		out, err := b.Tool("cluster", "verify-remote", "--bootstrap-server", node.Address(), "--storage-config", node.Properties(), "--read-data")
		check(t, err)
		if out.Exit == exitLoss {
			t.Fatal(out.Stdout, out.Stderr)
		}
		if out.Exit != 0 {
			return errors.New(out.Stdout + out.Stderr)
		}
		return nil
	})
}
