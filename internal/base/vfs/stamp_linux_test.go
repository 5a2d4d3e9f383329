package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAStampShowsEveryChangeOfAFile(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fsys := NewOS(nil)
	path := filepath.Join(t.TempDir(), "file")
	stamp := func(path string) uint64 {
		info, err := fsys.Stat(path)
		check(err)
		return info.Stamp
	}
	// Each write keeps the size and the modification time, as a restored backup can.
	write := func(path, text string) {
		check(os.WriteFile(path, []byte(text), 0o666))
		check(fsys.SetModTime(path, time.Unix(1_700_000_000, 0)))
	}
	write(path, "one")
	first := stamp(path)
	if first == 0 {
		t.Skip("the file system keeps whole seconds")
	}
	_, err := ReadFile(fsys, path)
	check(err)
	if stamp(path) != first {
		t.Error("a read has changed the stamp")
	}
	// The kernel's clock for files advances in ticks of some milliseconds.
	for tries := 0; stamp(path) == first; tries++ {
		if tries == 1_000_000 {
			t.Fatal("writes in place do not change the stamp")
		}
		write(path, "two")
	}
	second := stamp(path)
	write(path+".new", "two")
	check(fsys.Rename(path+".new", path))
	if stamp(path) == second {
		t.Error("another file has the same stamp")
	}
}

func TestAFileWithReservedBlocksIsNotTrimmed(t *testing.T) {
	for name, fsys := range map[string]FS{"os": NewOS(nil), "mem": NewMem(nil)} {
		t.Run(name, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			path := filepath.Join(t.TempDir(), "file")
			check(fsys.MkdirAll(filepath.Dir(path)))
			check(WriteFile(fsys, path, []byte("one")))
			before, err := fsys.Stat(path)
			check(err)
			f, err := fsys.Open(path, ReadWrite)
			check(err)
			err = f.Preallocate(0, 1<<20)
			check(f.Close())
			if errors.Is(err, ErrUnsupported) || !before.Trimmed {
				t.Skip("the file system reserves nothing, or has large blocks")
			}
			check(err)
			after, err := fsys.Stat(path)
			check(err)
			if after.Trimmed {
				t.Error("the reserved blocks do not show")
			}
		})
	}
}
