package disk

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"barnabas/internal/base/testwait"
	"barnabas/streams/internal/state"
)

// finishes fails the test if work hangs.
func finishes(t *testing.T, work func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	testwait.Receive(t, "the database", done)
}

func openOn(fs vfs.FS, inject func(errorfs.Op) error) (*DB, error) {
	return Open("db", Options{MemoryBytes: 4 << 20, Log: slog.New(slog.DiscardHandler), FS: errorfs.Wrap(fs, errorfs.InjectorFunc(inject))})
}

// commitNumber makes number the checkpoint and the value of a key, and adds padding bytes.
func commitNumber(s state.Store, number, padding int) error {
	text := []byte(strconv.Itoa(number))
	return errors.Join(s.Put([]byte("number"), text), s.Put([]byte("padding"), make([]byte, padding)), s.Commit(text))
}

// expectCommit checks that the files open, that the store is at one whole commit, at least the given
// one, and that it can be written.
func expectCommit(t *testing.T, fs vfs.FS, least int) {
	t.Helper()
	db := open(t, fs)
	s := db.Store("s", 0)
	checkpoint, err := s.Checkpoint()
	must(t, err)
	value := contents(t, s, nil, nil)["number"]
	if number, _ := strconv.Atoi(value); number < least || !bytes.Equal(checkpoint, []byte(value)) {
		t.Errorf("the checkpoint is %q and the value %q, but commit %d was flushed", checkpoint, value, least)
	}
	must(t, commitNumber(s, 0, 0))
	must(t, db.Flush())
}

// Each write of a run with flushes and a compaction fails in turn, once or from then on.
func TestEveryFailedWriteIsReportedAndLeavesAnEarlierCommit(t *testing.T) {
	for failAt := int64(1); ; failAt++ {
		fs := vfs.NewMem()
		var writes atomic.Int64
		inject := func(op errorfs.Op) error {
			switch op.Kind {
			case errorfs.OpCreate, errorfs.OpRename, errorfs.OpFileWrite, errorfs.OpFileSync, errorfs.OpFileSyncData:
				if n := writes.Add(1); n == failAt || (n > failAt && failAt%2 == 0) {
					return syscall.ENOSPC
				}
			}
			return nil
		}
		flushed := 0
		var err error
		finishes(t, func() {
			var db *DB
			db, err = openOn(fs, inject)
			if err != nil {
				return
			}
			for number := 1; number <= 7 && err == nil; number++ {
				err = errors.Join(commitNumber(db.Store("s", 0), number, 0), db.Flush())
				if err == nil {
					flushed = number
				}
			}
			err = errors.Join(err, db.Close())
		})
		if writes.Load() < failAt {
			must(t, err)
			return
		}
		t.Run(fmt.Sprint(failAt), func(t *testing.T) {
			if !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("the error is %v", err)
			}
			expectCommit(t, fs, flushed)
		})
	}
}

func TestAFullDiskUnblocksWritersThatWaitForAFlush(t *testing.T) {
	fs := vfs.NewMem()
	db, err := openOn(fs, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") {
			time.Sleep(50 * time.Millisecond) // lets the writers fill the other memtable
			return syscall.ENOSPC
		}
		return nil
	})
	must(t, err)
	var writers sync.WaitGroup
	for partition := range int32(3) {
		writers.Go(func() {
			s := db.Store("s", partition)
			var err error
			for number := 1; err == nil; number++ {
				err = commitNumber(s, number, 200<<10)
			}
			for _, err := range []error{err, s.Wipe()} {
				if !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("the error is %v", err)
				}
			}
		})
	}
	finishes(t, func() {
		writers.Wait()
		err = db.Close()
	})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Close returned %v", err)
	}
	expectCommit(t, fs, 0)
}

func TestAFailedCompactionUnblocksWritersThatWaitForIt(t *testing.T) {
	fs := vfs.NewMem()
	deep := make(chan struct{})
	db, err := openOn(fs, func(op errorfs.Op) error {
		if op.Kind == errorfs.OpOpen && strings.HasSuffix(op.Path, ".sst") {
			<-deep
			return syscall.EIO
		}
		return nil
	})
	must(t, err)
	s := db.Store("s", 0)
	finishes(t, func() {
		for number := 1; number <= 32 && err == nil; number++ {
			err = errors.Join(commitNumber(s, number, 0), db.Flush())
		}
	})
	must(t, err)
	time.AfterFunc(20*time.Millisecond, func() { close(deep) })
	finishes(t, func() {
		for _, err := range []error{commitNumber(s, 33, 0), db.Close()} {
			if !errors.Is(err, syscall.EIO) {
				t.Errorf("the error is %v", err)
			}
		}
	})
	expectCommit(t, fs, 32)
}
