package commitlog

import (
	"bytes"
	"errors"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// thinned prepares one segment in place of the first two of threeSegments, with the odd offsets only.
func (fx *fixture) thinned() (*Replacement, error) {
	s := fx.log.Snapshot()
	var entries [][]byte
	for o := kafka.Offset(1); o < 8; o += 2 {
		entries = append(entries, read(fx.t, s, ReadRequest{From: o, UpTo: o + 1, MaxBytes: 1, WholeFirst: true}))
	}
	r, err := s.Replace(0, 2)
	for i := 0; err == nil && i < len(entries); i++ {
		err = r.Append(entries[i])
	}
	if err == nil {
		err = r.Finish()
	}
	return r, err
}

func TestASwapThatWasOvertakenNeverTakesPlace(t *testing.T) {
	for name, overtake := range map[string]func(*fixture) error{
		"truncation": func(fx *fixture) error {
			_, err := fx.log.TruncateTo(2, fx.now)
			return err
		},
		"restart": func(fx *fixture) error {
			_, err := fx.log.TruncateFullyAndStartAt(0, fx.now)
			return err
		},
		"retention": func(fx *fixture) error {
			_, err := fx.log.RemoveSegments(BelowLogStart(4), fx.now)
			return err
		},
	} {
		for _, begun := range []bool{false, true} {
			fx := threeSegments(t)
			must(t, fx.log.Flush(12))
			r, err := fx.thinned()
			must(t, err)
			if begun {
				must(t, fx.log.BeginSwap(r))
				must(t, r.SyncSwap())
			}
			must(t, overtake(fx))
			if begun {
				_, err = fx.log.EndSwap(r)
			} else {
				err = fx.log.BeginSwap(r)
			}
			want := fx.joined(logSuffix)
			fx.crash(fx.mem.Crash(), 0)
			if !errors.Is(err, ErrStale) || !bytes.Equal(fx.joined(logSuffix), want) {
				t.Errorf("%s, begun: %v: %v, and the files are\n%s", name, begun, err, fx.files())
			}
		}
	}
}

func TestASwappedSegmentIsDurableAndAsOldAsTheNewestThatItReplaces(t *testing.T) {
	fx := threeSegments(t)
	for _, base := range []kafka.Offset{0, 4} {
		must(t, fx.mem.SetModTime(filePath(testDir, base, logSuffix), time.UnixMilli(1000+int64(base))))
	}
	before := fx.log.Snapshot()
	r, err := fx.thinned()
	must(t, err)
	fx.expectDurable(cleanedSuffix)
	fx.swapIn(r, nil)
	fx.expectDurable(fileName(0, ""))
	if size := int64(len(fx.joined(logSuffix))); fx.log.Size() != size {
		t.Errorf("size %d, files of %d bytes", fx.log.Size(), size)
	}
	if _, err := before.Read(ReadRequest{UpTo: 4, MaxBytes: 1, WholeFirst: true}); !errors.Is(err, ErrStale) {
		t.Errorf("a read of a replaced segment: %v", err)
	}
	for range 2 {
		modified, err := fx.log.Snapshot().Modified(0)
		must(t, err)
		newest, err := fx.log.Snapshot().LargestTimestamp(0)
		must(t, err)
		if modified != 1004 || newest != fx.now+7 {
			t.Errorf("modified at %d, newest record at %d", modified, newest-fx.now)
		}
		fx.restart()
	}
}

func TestAReplacementHoldsSmallAndLargeBatchesInOrderOrFails(t *testing.T) {
	fx := newFixture(t, func(c *Config) { c.SegmentBytes = 8 << 20 })
	batches := []record.Batch{batch(1, 1), sizedBatch(1, replacementBuffer, 1), batch(1, 1), sizedBatch(1, replacementBuffer-100, 1), batch(1, 1)}
	fx.append(batches...)
	must(t, fx.log.Roll(fx.now))
	want := fx.joined(logSuffix)
	for n, left := 1, 0; left <= 0; n++ {
		left = n
		fx.mem.Inject(func(vfs.Op) vfs.Fault {
			left--
			if left != 0 {
				return vfs.Fault{}
			}
			return vfs.Fault{Err: syscall.EIO}
		})
		r, err := fx.log.Snapshot().Replace(0, 1)
		for i := 0; err == nil && i < len(batches); i++ {
			err = r.Append(batches[i])
		}
		if err == nil {
			err = r.Finish()
		}
		fx.mem.Inject(nil)
		switch {
		case (err == nil) != (left > 0):
			t.Fatalf("operation %d: %v", n, err)
		case err == nil:
			fx.swapIn(r, nil)
		case r != nil:
			must(t, r.Discard())
		}
	}
	if !bytes.Equal(fx.joined(logSuffix), want) {
		t.Error("the new segment differs")
	}
}

func TestASwapThatACrashInterruptedRemovesOnlyWhatItReplaces(t *testing.T) {
	fx := threeSegments(t)
	must(t, fx.log.Flush(12))
	kept := fileName(4, logSuffix+CutSuffix)
	must(t, vfs.WriteFile(fx.mem, joinPath(testDir, kept), []byte("kept")))
	r, err := fx.thinned()
	must(t, err)
	must(t, fx.log.BeginSwap(r))
	must(t, r.SyncSwap())
	fx.crash(fx.mem.Crash(), 12)
	fx.expectDurable(logSuffix, kept)
	if n := len(fx.contents()); n != 8 {
		t.Errorf("%d batches:\n%s", n, fx.files())
	}
}
