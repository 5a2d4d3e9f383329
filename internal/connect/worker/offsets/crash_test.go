package offsets

import (
	"errors"
	"syscall"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/vfs"
)

func writeNumber(t *testing.T, s Store, connector string, n int) error {
	_, changes, err := Set{}.Update(connector, `{}`, connect.Position{"n": n})
	must(t, err)
	return s.Write(t.Context(), changes)
}

// numberOnDisk opens the file as a restarted worker does.
func numberOnDisk(t *testing.T, disk vfs.FS, connector string) any {
	t.Helper()
	f, err := openFile(disk, "/offsets")
	must(t, err)
	set, err := f.Load(t.Context(), connector)
	must(t, err)
	return set[`{}`].Offset["n"]
}

func TestFileHasTheOldOrTheNewOffsetsAfterAPowerFailureAtAnyStep(t *testing.T) {
	for step := 1; ; step++ {
		disk := vfs.NewMem(nil)
		f, err := openFile(disk, "/offsets")
		must(t, err)
		must(t, writeNumber(t, f, "other", 7))
		must(t, writeNumber(t, f, "c", 1))
		f, err = openFile(disk, "/offsets")
		must(t, err)
		left := step
		disk.Inject(func(vfs.Op) (fault vfs.Fault) {
			left--
			if left == 0 {
				fault.Err = syscall.EIO
			}
			return fault
		})
		err = writeNumber(t, f, "c", 2)
		if (err == nil) != (left > 0) {
			t.Fatalf("step %d: Write returned %v", step, err)
		}
		for seed := range uint64(20) {
			crashed := disk.CrashTorn(seed)
			got := numberOnDisk(t, crashed, "c")
			if (got != int64(2) && (err == nil || got != int64(1))) || numberOnDisk(t, crashed, "other") != int64(7) {
				t.Fatalf("step %d, seed %d: the offset is %v after Write returned %v, or another one is lost", step, seed, got, err)
			}
		}
		if err == nil {
			return
		}
	}
}

func TestFileThatCannotBeReadIsNotReplaced(t *testing.T) {
	disk := vfs.NewMem(nil)
	f, err := openFile(disk, "/offsets")
	must(t, err)
	must(t, writeNumber(t, f, "c", 1))
	disk.Inject(func(op vfs.Op) (fault vfs.Fault) {
		if op.Kind == vfs.OpRead {
			fault.Err = syscall.EIO
		}
		return fault
	})
	if _, err := openFile(disk, "/offsets"); !errors.Is(err, syscall.EIO) {
		t.Errorf("opening returned %v", err)
	}
	disk.Inject(nil)
	if got := numberOnDisk(t, disk, "c"); got != int64(1) {
		t.Errorf("the offset is %v", got)
	}
}
