package posix

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"
)

// The collector scans and shrinks the stacks of goroutines that are in the call.
func TestFdatasyncReturnsTheKernelsResultWhileTheCollectorRuns(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for range 5 {
				if err := Fdatasync(int(file.Fd())); err != nil {
					t.Errorf("a file: %v", err)
				}
				if err := Fdatasync(-1); !errors.Is(err, syscall.EBADF) {
					t.Errorf("no descriptor: %v", err)
				}
				runtime.GC()
			}
		})
	}
	callers.Wait()
}
