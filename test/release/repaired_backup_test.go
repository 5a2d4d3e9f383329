package release

import (
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const checkOften = "check.interval.ms=100"

// TestReleasedRepairsAreUsed opens a backup that has lost the pack of its first two items, and in which the release
// has copied them again. The node has deleted them since, so only that copy can give them back.
func TestReleasedRepairsAreUsed(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.5"), func(t *testing.T, r release) {
		if recording() {
			recordRepair(t, b, r)
		}
		store := backupStore{dir: t.TempDir()}
		unpack(t, r.file("repaired-backup.tar.gz"), store.dir)
		released := pointTimes(t, b, store)
		verifyBackup(t, b, store.url())
		node := openDirectory(t, b, r.file("repaired-source.tar.gz"))
		expectValues(t, node, "items", "item-3")

		// The tree's backup must neither drop the release's copy nor report the lost pack.
		produceValue(t, node, "items", "item-4")
		backup := startBackup(t, b, node, "store="+store.url(), keepAllPoints, checkOften)
		testwait.Contains(t, func() string { return request(t, backup, "GET /metrics", "") },
			"\nbarnabas_backup_unprotected_offsets 0\n", "\nbarnabas_backup_damaged_objects 0\n")
		check(t, backup.Stop())
		verifyBackup(t, b, store.url())
		target := startNewNode(t, b)
		restore(t, b, target, store.url(), "--topic", "items", "--as", "first", "--at", released[0])
		expectValues(t, target, "first", items(1, 2)...)
		restore(t, b, target, store.url(), "--topic", "items", "--as", "repaired", "--at", released[len(released)-1])
		expectValues(t, target, "repaired", items(1, 3)...)
		restore(t, b, target, store.url())
		expectValues(t, target, "items", items(3, 4)...)
	})
}

func recordRepair(t *testing.T, b *kit.Barnabas, r release) {
	node := startNewNode(t, b)
	admin := kadm.NewClient(newClient(t, node.Address()))
	store := backupStore{dir: t.TempDir()}
	createTopic(t, admin, "items", 1)
	for _, item := range items(1, 2) {
		produceValue(t, node, "items", item)
	}
	check(t, startBackup(t, b, node, "store="+store.url(), keepAllPoints).Stop())
	lost := store.objects(t, "packs")[0]

	produceValue(t, node, "items", "item-3")
	backup := startBackup(t, b, node, "store="+store.url(), keepAllPoints, checkOften)
	check(t, os.Remove(lost))
	testwait.Contains(t, func() string { return request(t, backup, "GET /metrics", "") }, "\nbarnabas_backup_repaired_offsets_total 2\n")
	check(t, backup.Stop())
	trim(t, admin, "items", 2)
	check(t, node.Stop())
	pack(t, r.file("repaired-backup.tar.gz"), store.dir, "_backup")
	pack(t, r.file("repaired-source.tar.gz"), node.Dir, "data")
}
