package commitlog

import (
	"testing"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// The disk has space for the batches, but not for the entry of the transaction index.
func TestFetchedAbortOnAFullDisk(t *testing.T) {
	for name, together := range map[string]bool{"marker alone": false, "with its transaction": true} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t)
			var fetched []byte
			if together {
				data := record.Batch(sizedBatch(1, 10, fx.now, producerOpt(0, 0, 0), inTxn))
				data.SetLeaderEpoch(0)
				fetched = data
			} else {
				fx.beginTransactions(1)
			}
			marker, err := markerBatch(kafka.Marker{ProducerID: 0, ProducerEpoch: 1}, fx.now, record.CreateTime)
			must(t, err)
			marker.SetBaseOffset(1)
			marker.SetLeaderEpoch(0)
			fetched = append(fetched, marker...)
			end := fx.log.LogEnd()

			fx.mem.SetCapacity(fx.mem.Used() + int64(len(fetched)) + txnEntrySize - 1)
			_, err = fx.log.AppendFollower(0, fx.now, fetched)
			if !vfs.IsFull(err) || !fx.log.Usable() || fx.log.LogEnd() != end {
				t.Fatalf("%v; the log ends at %d: %v", err, fx.log.LogEnd(), fx.log.Err())
			}

			fx.mem.SetCapacity(0)
			_, err = fx.log.AppendFollower(0, fx.now, fetched)
			must(t, err)
			aborted, err := fx.log.Snapshot().AbortedBetween(0, 2, nil)
			must(t, err)
			if len(aborted) != 1 || aborted[0].LastOffset != 1 {
				t.Errorf("%+v", aborted)
			}
		})
	}
}

// An operator stops a broker whose disk is full, and turns the machine off.
func TestCloseOnAFullDiskSyncsTheRecords(t *testing.T) {
	for name, closeLog := range map[string]func(*Log) error{"at once": (*Log).Close, "in steps": closeInSteps} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t)
			fx.fill(3, 100)
			fx.mem.SetCapacity(fx.mem.Used())
			if err := closeLog(fx.log); !vfs.IsFull(err) {
				t.Fatalf("closing returns %v", err)
			}
			fx.crash(fx.mem.Crash(), 0)
			fx.expectRange(0, 3)
		})
	}
}
