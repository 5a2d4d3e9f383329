package cleaner

import (
	"bytes"
	"encoding/binary"
	"errors"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

func TestABatchWithAValidChecksumAndUnreadableRecordsStopsTheCleaning(t *testing.T) {
	const crcAt, countAt = 17, 57
	for _, firstDirty := range []kafka.Offset{0, 4} {
		r := newRig(t)
		b := batchWithout(t, record.BatchOptions{}, 0, 1, 2)
		binary.BigEndian.PutUint32(b[countAt:], 2)
		binary.BigEndian.PutUint32(b[crcAt:], b.ComputeCRC())
		_, err := r.log.AppendFollower(3, r.now, b)
		must(t, err)
		r.end(&txnProducer{id: 7, epoch: 2}, true)
		r.put("last", "v")
		r.roll()
		_, stats, err := Clean(r, Range{FirstDirty: firstDirty, FirstUncleanable: 6}, r.clean, r.keys, r.now)
		if !errors.As(err, new(*CorruptError)) || (firstDirty == 0 && stats.BytesRead > 0) {
			t.Errorf("dirty from %d: %v, %+v", firstDirty, err, stats)
		}
	}
}

func TestAControlBatchOfAnUnknownTypeIsNeverDiscarded(t *testing.T) {
	b := record.NewBuilder(record.BatchOptions{Control: true})
	b.Append(record.Record{Key: record.ControlKey(99), Value: []byte{0, 0}})
	entry, err := b.Build()
	must(t, err)
	h := entry.Header()
	if discard, _, err := newTransactions().control(&h, entry); discard || err != nil {
		t.Errorf("discarded: %v, %v", discard, err)
	}
}

// A large batch is written at once, and not when the replacement is finished.
func TestAFailedWriteOfALargeBatchFailsTheCleaning(t *testing.T) {
	r := newRig(t, func(r *rig) { r.config.SegmentBytes = 1 << 20 })
	r.append(record.BatchOptions{}, record.Record{Key: []byte("a"), Value: bytes.Repeat([]byte("v"), 300<<10)})
	r.roll()
	r.mem.Inject(func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpWrite && op.Bytes >= 300<<10 {
			return vfs.Fault{Err: syscall.EIO}
		}
		return vfs.Fault{}
	})
	if _, _, err := Clean(r, Range{FirstUncleanable: 1}, r.clean, r.keys, r.now); !errors.Is(err, syscall.EIO) {
		t.Error(err)
	}
}

// Otherwise a power cut could leave neither the old segment nor the new one.
func TestANewSegmentsNameIsDurableBeforeAnOldSegmentIsRenamed(t *testing.T) {
	r := newRig(t)
	r.put("a", "1")
	r.roll()
	must(t, r.log.Flush(1))
	w := &swapWatcher{rig: r}
	_, _, err := Clean(w, Range{FirstUncleanable: 1}, r.clean, r.keys, r.now)
	if err != nil || !w.durable {
		t.Errorf("durable: %v, %v", w.durable, err)
	}
}

// swapWatcher notes whether the first segment's replacement is durable when the log is locked.
type swapWatcher struct {
	*rig
	durable bool
}

func (w *swapWatcher) Locked(do func(*commitlog.Log) error) error {
	_, err := w.mem.Crash().Stat(testDir + "/00000000000000000000.log.swap")
	w.durable = err == nil
	return do(w.log)
}
