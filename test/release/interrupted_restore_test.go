package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// restoreMethod is a way in which a restore writes copied records. Each keeps its progress in the
// target: an import in the topics' ids, and the other in the offsets of a group.
type restoreMethod struct {
	name    string
	options []string
}

var restoreMethods = []restoreMethod{{name: "import"}, {name: "new-offsets", options: []string{"--new-offsets"}}}

func (m restoreMethod) archive(r release) string { return r.file("interrupted-" + m.name + ".tar.gz") }

// interrupt kills a restore that has written some of the items, and waits for the newest pack.
func (m restoreMethod) interrupt(t *testing.T, b *kit.Barnabas, r release, store backupStore) {
	node := startNewNode(t, b)
	packs := store.objects(t, "packs")
	// While a file has a write lease, another process that opens it has to wait.
	newest, err := os.Open(packs[len(packs)-1])
	check(t, err)
	_, err = unix.FcntlInt(newest.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	check(t, err)
	line := restoreCommand(b, node, store.url(), m.options...)
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	cmd.Stderr = t.Output()
	check(t, cmd.Start())
	testwait.Until(t, "the first restored items", func() bool { return len(storedItems(node)) > 0 })
	check(t, cmd.Process.Kill())
	if cmd.Wait() == nil {
		t.Fatal("the restore has finished")
	}
	check(t, newest.Close())
	check(t, node.Stop())
	pack(t, m.archive(r), node.Dir, "data")
}

// storedItems reads the log of the topic items, because a topic that is being imported serves no client.
func storedItems(node *kit.Node) []string {
	log, _ := os.ReadFile(filepath.Join(node.DataDir(), "items-0", "00000000000000000000.log")) // none before the topic exists
	return itemName.FindAllString(string(log), -1)
}

// resume repeats the release's command. The restore must keep its point, although the store has a
// newer one by now, and must write no record twice.
func (m restoreMethod) resume(t *testing.T, b *kit.Barnabas, r release) {
	store := unpackStore(t, r)
	node := openDirectory(t, b, m.archive(r))
	if stored := storedItems(node); len(stored) == 0 || len(stored) >= recordedItems-1 {
		t.Fatalf("the archive has %q; want a part of the items", stored)
	}
	restore(t, b, node, store.url(), m.options...)
	expectValues(t, node, "items", items(1, recordedItems-1)...)
	expectDescription(t, r.file("resumed-"+m.name+".txt"), func() ([]string, error) {
		return describe(t, []string{node.Address()}, (*reader).restoredTopics, (*reader).groups)
	})
	produceValue(t, node, "items", "new")
}
