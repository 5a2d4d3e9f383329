package catalog

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

func everything(kafka.TopicIDPartition) bool { return true }
func nothing(kafka.TopicIDPartition) bool    { return false }

func TestAnUploadIsSweptOnlyAfterItsTimeout(t *testing.T) {
	f := newFixture(t)
	f.upload(100, 0, 0)
	f.record(f.segment(200, 0, 100), remotelog.CopyStarted)
	early := f.Sweep(SweepOptions{Now: 999, Exists: everything, UploadTimeout: time.Second})
	expect(t, "deleted early", ranges(early.Delete...), "")
	expect(t, "the deadline", early.Deadline, 1000)
	expect(t, "deleted", ranges(f.Sweep(SweepOptions{Now: 1000, Exists: everything, UploadTimeout: time.Second}).Delete...), "100-200")
}

func TestOnlyARecordedDeletionRemovesAPartition(t *testing.T) {
	f := newFixture(t)
	f.upload(100, 0, 0)
	f.record(f.segment(200, 0, 100), remotelog.CopyStarted)
	gone := SweepOptions{Now: 9 * day, Exists: nothing}
	unknown := f.Sweep(gone)
	expect(t, "deleted of an unknown topic", ranges(unknown.Delete...), "")
	expect(t, "reported", slices.Equal(unknown.Unknown, []kafka.TopicIDPartition{orders}), true)

	f.replay(must(EncodePartitionDeletion(orders, PartitionDeleteMarked, 1, 0)))
	expect(t, "deleted of a topic that exists", ranges(f.Sweep(SweepOptions{Exists: everything}).Delete...), "")
	deleted := f.Sweep(gone)
	expect(t, "deleted", ranges(deleted.Delete...), "100-200 0-100")
	expect(t, "finished early", len(deleted.Finished), 0)
	f.remove(deleted.Delete...)
	expect(t, "finished", len(f.Sweep(gone).Finished), 1)

	f.replay(must(EncodePartitionDeletion(orders, PartitionDeleteFinished, 1, 0)))
	f.replay(must(EncodePartitionDeletion(orders, PartitionDeleteMarked, 1, 0)))
	expect(t, "finished again", len(f.Sweep(gone).Finished), 0)
	f.upload(300, 0, 200)
	expect(t, "a late upload", ranges(f.Sweep(gone).Delete...), "200-300")
}

func TestTheRecordsOfARestoreAreSparedForADay(t *testing.T) {
	f := newFixture(t)
	s := f.segment(100, 0, 0)
	s.Broker = kafka.NoBroker
	f.record(s, remotelog.CopyStarted)
	for now, want := range map[kafka.TimestampMs]int{day - 1: 0, day: 1} {
		expect(t, "deleted", len(f.Sweep(SweepOptions{Now: now, Exists: everything, UploadTimeout: time.Second}).Delete), want)
		expect(t, "reported", len(f.Sweep(SweepOptions{Now: now, Exists: nothing}).Unknown), want)
	}
}
