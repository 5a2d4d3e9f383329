package cleaner

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// batchWithout builds a batch of a transaction in leader epoch 3, without the records at some offsets.
func batchWithout(t *testing.T, o record.BatchOptions, gone ...kafka.Offset) record.Batch {
	o.LeaderEpoch = 3
	o.LastOffset = 3
	o.Transactional = true
	o.Producer = &record.Producer{ID: 7, Epoch: 2, BaseSequence: 40}
	b := record.NewBuilder(o)
	for i, rec := range []record.Record{
		{Key: []byte{}, Value: []byte("replaced")},
		{Key: []byte("empty value"), Value: []byte{}},
		{Key: []byte{}, Value: []byte("v"), Headers: record.MakeHeaders(record.RecordHeader{Key: []byte("h"), Value: []byte("1")})},
		{Key: []byte("last"), Value: []byte("replaced")},
	} {
		rec.Offset = kafka.Offset(i)
		rec.Timestamp = max(100+int64(i), o.AppendTime)
		if !slices.Contains(gone, rec.Offset) {
			b.AppendAt(rec)
		}
	}
	built, err := b.Build()
	must(t, err)
	return built
}

// An empty key is a key, and an empty value is no tombstone.
func TestABatchThatLosesRecordsKeepsEverythingElse(t *testing.T) {
	for _, o := range []record.BatchOptions{
		{},
		{Compression: record.Compression{Codec: record.Gzip}, TimestampType: record.LogAppendTime, AppendTime: 500},
		{DeleteHorizon: new(kafka.TimestampMs(1))},
	} {
		r := newRig(t)
		_, err := r.log.AppendFollower(3, r.now, batchWithout(t, o))
		must(t, err)
		r.end(&txnProducer{id: 7, epoch: 2}, true)
		r.put("last", "v")
		r.roll()
		r.run()
		got, err := vfs.ReadFile(r.mem, testDir+"/00000000000000000000.log")
		must(t, err)
		if want := batchWithout(t, o, 0, 3); !bytes.HasPrefix(got, want) {
			t.Errorf("%+v:\n%x, want\n%x", o, got, []byte(want))
		}
	}
}

// Offsets are outside the checksum.
func TestABatchWithADamagedOffsetStopsTheCleaning(t *testing.T) {
	for _, offset := range []byte{0, 9} {
		r := newRig(t)
		r.put("a", "1")
		second := r.log.Size()
		r.put("a", "2")
		r.roll()
		f, err := r.mem.Open(testDir+"/00000000000000000000.log", vfs.ReadWrite)
		must(t, err)
		_, err = f.WriteAt([]byte{offset}, second+7)
		must(t, errors.Join(err, f.Close()))
		if _, _, err := Clean(r, Range{FirstUncleanable: 2}, r.clean, r.keys, r.now); !errors.As(err, new(*CorruptError)) {
			t.Errorf("offset %d in place of 1: %v", offset, err)
		}
	}
}

func TestTransactionsAreNotCleanedWithAnIndexThatFailsItsCheck(t *testing.T) {
	r := newRig(t)
	p := r.producer(7)
	r.produce(p, true, record.None, record.Record{Key: []byte("a"), Value: []byte("1")})
	r.end(p, true)
	r.roll()
	wrong := errors.New("wrong index")
	r.clean.CheckTxnIndexes = func() error { return wrong }
	if _, _, err := Clean(r, Range{FirstUncleanable: 2}, r.clean, r.keys, r.now); !errors.Is(err, wrong) {
		t.Error(err)
	}
}

func TestRecordsThatMayNotBeCleanedReplaceNothing(t *testing.T) {
	for name, limit := range map[string]func(r *rig) (recoveryPoint kafka.Offset){
		"not synced": func(r *rig) kafka.Offset {
			r.put("a", "2")
			return 1
		},
		"not committed": func(r *rig) kafka.Offset {
			r.put("a", "2")
			r.log.SetHighWatermark(1)
			return 2
		},
		"in an open transaction": func(r *rig) kafka.Offset {
			r.produce(r.producer(7), true, record.None, record.Record{Key: []byte("a"), Value: []byte("2")})
			return 2
		},
		"too young at the segment's end": func(r *rig) kafka.Offset {
			r.put("b", "1")
			r.now += 100
			r.put("a", "2")
			return 3
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.put("a", "1")
			r.roll()
			now := r.now + 101
			recoveryPoint := limit(r)
			r.roll()
			at, err := Measure(r.log.Snapshot(), kafka.NoOffset, recoveryPoint, Rules{MinLagMs: 50}, now)
			must(t, err)
			dirty, _, err := Clean(r, at, r.clean, r.keys, now)
			if offsets := r.offsets(); err != nil || dirty != 1 || offsets[0] != 0 {
				t.Errorf("cleaned up to %d (%v), records at %v", dirty, err, offsets)
			}
		})
	}
}

func TestACleaningThatFailsAtAnyOperationSaysSoAndLosesNothing(t *testing.T) {
	source := newRig(t)
	rnd := rand.New(rand.NewPCG(1, 3))
	source.workload(rnd, 20, 8)
	source.decide(rnd)
	source.roll()
	end := source.log.LogEnd()
	must(t, source.log.Close())
	for n, left := 1, 0; left <= 0; n++ {
		r := *source
		r.mem = source.mem.Crash()
		r.fs = r.mem
		r.reach = end
		r.open(commitlog.Options{Clean: true, RecoveryPoint: end})
		left = n
		var failed vfs.Op
		r.mem.Inject(func(op vfs.Op) vfs.Fault {
			left--
			if left != 0 {
				return vfs.Fault{}
			}
			failed = op
			return vfs.Fault{Err: syscall.EIO}
		})
		_, _, err := Clean(&r, Range{FirstUncleanable: end}, r.clean, r.keys, r.now)
		r.mem.Inject(nil)
		if (err == nil) != (left > 0) {
			t.Fatalf("operation %d, %v: %v", n, failed, err)
		}
		r.log.Abandon()
		r.mem = r.mem.Crash()
		r.fs = r.mem
		r.open(commitlog.Options{RecoveryPoint: end})
		r.check(r.log.Snapshot(), false)
	}
}

func TestAMarkerGoesOnlyWithoutDataAndAfterItsHorizon(t *testing.T) {
	b := record.NewBuilder(record.BatchOptions{
		Producer: &record.Producer{ID: 7, Epoch: 2}, Transactional: true, Control: true, DeleteHorizon: new(kafka.TimestampMs(100)),
	})
	b.Append(record.EndTxnMarker{Commit: true}.Record(1))
	marker, err := b.Build()
	must(t, err)
	h := marker.Header()
	for _, now := range []kafka.TimestampMs{99, 100} {
		for _, withoutData := range []bool{false, true} {
			f := filter{now: now, producers: map[kafka.ProducerID]lastOfProducer{7: {offset: kafka.NoOffset, epoch: 2}}}
			if v := f.judge(&h, withoutData); v.discard != (withoutData && now == 100) || v.keep != keepEmpty {
				t.Errorf("at %d, without data: %v: %+v", now, withoutData, v) // an empty batch keeps the producer's epoch
			}
		}
	}
}
