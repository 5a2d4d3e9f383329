package slowdisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

func TestOnlySyncsOfItsProcessesAreDelayedAndCounted(t *testing.T) {
	const delay = 50 * time.Millisecond
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	d, err := New(delay)
	if err != nil {
		t.Fatal(err)
	}
	if err := file.Sync(); err != nil || d.Syncs() != 0 {
		t.Errorf("a sync outside the disk: %v, and %d were counted", err, d.Syncs())
	}
	began := time.Now()
	if err := d.Run(exec.Command("sh", "-c", `sync "$0" && sync --data "$0"`, file.Name()).Run); err != nil {
		t.Error(err)
	}
	if took := time.Since(began); took < 2*delay || d.Syncs() != 2 {
		t.Errorf("two syncs took %v, and %d were counted", took, d.Syncs())
	}
	if err := d.Close(); err != nil {
		t.Error(err)
	}
}
