package release

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	// keepAllPoints is 31 years, near the maximum. The newest ten points are kept even after that.
	keepAllPoints = "retention.ms=1000000000000"
	// foldSoon ends a chapter of the journal after 100 ms. The newest ten points still do not expire.
	foldSoon = "retention.ms=800"
	// recordedItems is the number of records of the topic items. Each is in a later restore point.
	recordedItems = 4
)

// TestReleasedRestorePoints opens the store of barnabas backup, and the node that it has copied. The
// journal has folded and unfolded entries, a deleted topic and an open transaction.
func TestReleasedRestorePoints(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.4"), func(t *testing.T, r release) {
		if recording() {
			recordRestorePoints(t, b, r)
		}
		for name, test := range map[string]func(*testing.T, *kit.Barnabas, release){
			"listed and verified": listPoints, "restored": restorePoints, "continued": continuePoints,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(t, b, r)
			})
		}
		for _, method := range restoreMethods {
			t.Run("resumed "+method.name, func(t *testing.T) {
				t.Parallel()
				method.resume(t, b, r)
			})
		}
	})
}

// backupStore is the directory of a backup.
type backupStore struct{ dir string }

func (s backupStore) url() string { return "file://" + s.dir }

// objects returns the paths of one kind of the journal's objects, oldest first.
func (s backupStore) objects(t *testing.T, kind string) []string {
	paths, err := filepath.Glob(filepath.Join(s.dir, "_backup", "journal", kind, "[0-9a-f]*"))
	check(t, err)
	return paths
}

func unpackStore(t *testing.T, r release) backupStore {
	store := backupStore{dir: t.TempDir()}
	unpack(t, r.file("restore-points.tar.gz"), store.dir)
	for _, kind := range []string{"entries", "packs", "points", "spans"} {
		if len(store.objects(t, kind)) == 0 {
			t.Fatalf("the archive has no %s", kind)
		}
	}
	return store
}

// startBackup returns when the first round has ended.
func startBackup(t *testing.T, b *kit.Barnabas, node *kit.Node, properties ...string) *kit.Service {
	backup, err := b.StartService(t, t.TempDir(), "backup", append([]string{"bootstrap.servers=" + node.Address(), "interval.ms=200"}, properties...)...)
	check(t, err)
	return backup
}

func produceValue(t *testing.T, node *kit.Node, topic, value string) {
	check(t, newClient(t, node.Address()).ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value), Timestamp: future}).FirstErr())
}

// recordRestorePoints runs the backup once after each item. It also interrupts restores, before the last one.
func recordRestorePoints(t *testing.T, b *kit.Barnabas, r release) {
	node, err := kit.NewNode(b, t.TempDir(), append(slices.Clone(timeless), "log.cleaner.backoff.ms=50", "log.segment.delete.delay.ms=0")...)
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	admin := kadm.NewClient(newClient(t, node.Address()))
	store := backupStore{dir: t.TempDir()}
	backUp := func(item, retention string) *kit.Service {
		produceValue(t, node, "items", item)
		return startBackup(t, b, node, "store="+store.url(), retention)
	}
	runWorkload(t, node)
	createQuota(t, admin)
	createTopic(t, admin, "items", 1)
	createTopic(t, admin, "gone", 1)
	produceValue(t, node, "gone", "only in the backup")
	check(t, backUp("item-1", keepAllPoints).Kill())

	_, err = admin.DeleteTopic(t.Context(), "gone")
	check(t, err)
	backup := backUp("item-2", foldSoon)
	// The first chapter has two packs, which the fold merges into one.
	testwait.Until(t, "a folded chapter", func() bool { return len(store.objects(t, "points")) > 0 && len(store.objects(t, "packs")) == 1 })
	check(t, backup.Kill())

	check(t, backUp("item-3", keepAllPoints).Kill())
	for _, method := range restoreMethods {
		method.interrupt(t, b, r, store)
	}
	check(t, backUp("item-4", keepAllPoints).Kill())
	check(t, node.Stop())
	pack(t, r.file("restore-points.tar.gz"), store.dir, "_backup")
	pack(t, r.file("backed-up.tar.gz"), node.Dir, "data")
}

// pointsOf returns the document that lists every restore point of a store.
func pointsOf(t *testing.T, b *kit.Barnabas, store backupStore) string {
	return execute(t, store.dir, b.Binary, "cluster", "restore-points", "--from", store.url(), "--since", "2000-01-01T00:00:00Z", "-o", "json")
}

// pointTimes returns the time of each restore point, oldest first.
func pointTimes(t *testing.T, b *kit.Barnabas, store backupStore) (times []string) {
	var listed struct{ Points []struct{ Time string } }
	check(t, json.Unmarshal([]byte(pointsOf(t, b, store)), &listed))
	for _, point := range listed.Points {
		times = append(times, point.Time)
	}
	return times
}

func verifyBackup(t *testing.T, b *kit.Barnabas, from string) {
	execute(t, os.TempDir(), b.Binary, "cluster", "verify-backup", "--from", from, "--read-data")
}

// restoreCommand is the command line that restores into a node.
func restoreCommand(b *kit.Barnabas, node *kit.Node, from string, options ...string) []string {
	return append([]string{b.Binary, "cluster", "restore", "--bootstrap-server", node.Address(), "--from", from, "--execute"}, options...)
}

// restore requires the exit code of a restore without a loss.
func restore(t *testing.T, b *kit.Barnabas, node *kit.Node, from string, options ...string) {
	t.Helper()
	execute(t, node.Dir, restoreCommand(b, node, from, options...)...)
}

// expectValues waits until a topic has enough values, and requires exactly those.
func expectValues(t *testing.T, node *kit.Node, topic string, want ...string) {
	t.Helper()
	expectLines(t, awaitValues(t, newClient(t, node.Address()), topic, func(got []string) bool { return len(got) >= len(want) }), want)
}

func listPoints(t *testing.T, b *kit.Barnabas, r release) {
	store := unpackStore(t, r)
	listed := strings.ReplaceAll(pointsOf(t, b, store), store.dir, "/STORE")
	expectKept(t, r.file("restore-points.txt"), jsonFacts(t, "$", listed))
	verifyBackup(t, b, store.url())
}

// restorePoints restores the newest point, a deleted topic, and a topic of the oldest point, which is folded.
func restorePoints(t *testing.T, b *kit.Barnabas, r release) {
	store := unpackStore(t, r)
	node := startNewNode(t, b)
	restore(t, b, node, store.url())
	expectValues(t, node, "items", items(1, recordedItems)...)
	expectDescription(t, r.file("restored-point.txt"), func() ([]string, error) {
		return describe(t, []string{node.Address()}, (*reader).restoredTopics, (*reader).restoredGroupConfig, (*reader).groups, (*reader).quotas)
	})
	restore(t, b, node, store.url(), "--topic", "gone")
	expectValues(t, node, "gone", "only in the backup")
	restore(t, b, node, store.url(), "--topic", "items", "--as", "earlier", "--at", pointTimes(t, b, store)[0])
	expectValues(t, node, "earlier", "item-1")
}

// continuePoints commits the open transaction and adds a record. The tree's backup must keep the
// release's points, and add one from which every record of the node is restored.
func continuePoints(t *testing.T, b *kit.Barnabas, r release) {
	store := unpackStore(t, r)
	released := pointTimes(t, b, store)
	node := openDirectory(t, b, r.file("backed-up.tar.gz"))
	recordsOf(t, node) // waits for the partitions and the coordinators
	commitOpenTransaction(t, node)
	produceValue(t, node, "items", "item-5")
	backup := startBackup(t, b, node, "store="+store.url(), keepAllPoints)
	// A truncation would mean that the tree has not recognized the release's copies, and has made new ones.
	testwait.Contains(t, func() string { return request(t, backup, "GET /metrics", "") },
		"\nbarnabas_backup_unprotected_offsets 0\n", "\nbarnabas_backup_truncations_total 0\n", "\nbarnabas_backup_open_transaction_age_seconds 0\n")
	check(t, backup.Kill())

	times := pointTimes(t, b, store)
	if len(times) <= len(released) || !slices.Equal(times[:len(released)], released) {
		t.Fatalf("the restore points are %q; want %q and more", times, released)
	}
	verifyBackup(t, b, store.url())
	target := startNewNode(t, b)
	restore(t, b, target, store.url())
	expectValues(t, target, "items", items(1, recordedItems+1)...)
	expectLines(t, recordsOf(t, target), recordsOf(t, node))
}

// recordsOf describes the committed records of a node's topics, with their offsets.
func recordsOf(t *testing.T, node *kit.Node) (lines []string) {
	testwait.NoError(t, "the records of a node", func() (err error) {
		lines, err = describe(t, []string{node.Address()}, (*reader).restoredTopics, (*reader).groups, (*reader).transactions)
		return err
	})
	return slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, "@") })
}
