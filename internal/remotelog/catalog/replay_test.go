package catalog

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/remoterec"
)

// apacheEvents returns the values that testdata/Events.java printed, by name.
func apacheEvents() map[string][]byte {
	values := map[string][]byte{}
	for _, line := range strings.Split(strings.TrimSpace(string(must(os.ReadFile("testdata/events.tsv")))), "\n")[1:] {
		fields := strings.Split(line, "\t")
		values[fields[0]] = must(hex.DecodeString(fields[1]))
	}
	return values
}

func TestEventsAreApacheKafkasByteForByte(t *testing.T) {
	plain := remotelog.Segment{
		Partition:      kafka.TopicIDPartition{ID: must(kafka.ParseUUID("npRIs8SrQSeJeDnISxusFA")), Topic: "orders", Partition: 7},
		ID:             must(kafka.ParseUUID("iiIJrk59Q76KdaBRoDaqTw")),
		Start:          991,
		Last:           1987,
		MaxTimestamp:   1798284645019,
		EventTimestamp: 1798284656243,
		Broker:         1,
		Epochs:         epochs(0, 991),
		Size:           1006198,
		TxnIndexEmpty:  true,
	}
	full := plain
	full.Broker = kafka.NoBroker
	full.Epochs = epochs(2, 991, 17, 1000, 40, 1500)
	full.Custom = []byte{1, 2, 3}
	full.TxnIndexEmpty = false
	updated := func(state remotelog.State, custom []byte) remotelog.Segment {
		s := plain
		s.State = state
		s.Custom = custom
		return s
	}
	finished := updated(remotelog.CopyFinished, full.Custom)
	deleting := updated(remotelog.DeleteStarted, []byte{})
	apache := apacheEvents()
	for name, value := range map[string][]byte{
		"plain":           must(EncodeSegment(plain)),
		"full":            must(EncodeSegment(full)),
		"copy-finished":   must(EncodeUpdate(finished)),
		"delete-started":  must(EncodeUpdate(deleting)),
		"delete-finished": must(EncodeUpdate(updated(remotelog.DeleteFinished, nil))),
		"partition-0":     must(EncodePartitionDeletion(plain.Partition, PartitionDeleteMarked, 1, plain.EventTimestamp)),
		"partition-1":     must(EncodePartitionDeletion(plain.Partition, PartitionDeleteStarted, 1, plain.EventTimestamp)),
		"partition-2":     must(EncodePartitionDeletion(plain.Partition, PartitionDeleteFinished, 1, plain.EventTimestamp)),
	} {
		if !bytes.Equal(value, apache[name]) {
			t.Errorf("%s:\n got %x\nwant %x", name, value, apache[name])
		}
	}
	for names, want := range map[string][]remotelog.Segment{
		"plain":                                {plain},
		"full":                                 {full},
		"plain copy-finished":                  {finished},
		"plain copy-finished delete-started":   {deleting},
		"plain delete-started delete-finished": {},
	} {
		f := newFixture(t)
		for name := range strings.FieldsSeq(names) {
			f.replay(apache[name])
		}
		if got := append([]remotelog.Segment{}, f.All(plain.Partition)...); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %+v\nwant %+v", names, got, want)
		}
	}
}

func TestStatesOnlyMoveForward(t *testing.T) {
	const started, finished, deleting, gone = remotelog.CopyStarted, remotelog.CopyFinished, remotelog.DeleteStarted, remotelog.DeleteFinished
	for name, c := range map[string]struct {
		records []remotelog.State
		want    remotelog.State
	}{
		"repeated records":            {records: []remotelog.State{started, started, finished, started, finished}, want: finished},
		"an update of nothing":        {records: []remotelog.State{finished}, want: gone},
		"a swept upload finishes":     {records: []remotelog.State{started, deleting, finished}, want: deleting},
		"a deletion that never began": {records: []remotelog.State{started, finished, gone}, want: finished},
		"a swept upload begins again": {records: []remotelog.State{started, deleting, gone, started, finished}, want: gone},
	} {
		f := newFixture(t)
		s := f.record(f.segment(100, 0, 0), c.records...)
		got, ok := f.Get(orders, s.ID)
		if !ok {
			got.State = gone
		}
		expect(t, name, got.State, c.want)
		expect(t, name+": counted", f.Size(orders) == Amount{Segments: 1, Bytes: 100}, c.want == finished)
	}
}

func TestAbandonedIDsAreBounded(t *testing.T) {
	f := newFixture(t)
	for range 3 * maxAbandoned {
		f.remove(f.record(f.segment(100, 0, 0), remotelog.CopyStarted))
	}
	expect(t, "remembered ids", len(f.abandoned.recent)+len(f.abandoned.older), 2*maxAbandoned)
}

func TestNothingIsDeletedAfterAnUnreadableRecord(t *testing.T) {
	other := kafka.TopicIDPartition{ID: kafka.UUID{0: 8}, Topic: "other"}
	id := segmentID(remotelog.Segment{Partition: orders})
	nextVersion := apacheEvents()["plain"]
	nextVersion[2] = 1
	for name, c := range map[string]struct {
		value    []byte
		concerns kafka.TopicIDPartition
	}{
		"null":      {},
		"version":   {value: nextVersion},
		"snapshot":  {value: must(remoterec.Encode(&remoterec.RemoteLogSegmentMetadataSnapshotRecord{}))},
		"no epochs": {value: must(remoterec.Encode(&remoterec.RemoteLogSegmentMetadataRecord{RemoteLogSegmentID: id})), concerns: orders},
		"state": {
			value:    must(remoterec.Encode(&remoterec.RemoteLogSegmentMetadataUpdateRecord{RemoteLogSegmentID: id, RemoteLogSegmentState: 4})),
			concerns: orders,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.upload(100, 0, 0)
			f.upload(200, 0, 100)
			f.record(f.segment(300, 0, 200), remotelog.CopyStarted)
			p, err := f.Replay(c.value)
			expect(t, "doubted", errors.Is(err, ErrDoubted), true)
			expect(t, "the partition", p, c.concerns)
			expect(t, "another partition is doubted", f.Doubt(other) != nil, c.concerns != orders)

			v := leader(epochs(0, 0), 100, 200, 300, 310)
			v.History.LogStart = 100
			v.Policy.RetentionBytes = 0
			expect(t, "the reason", f.expectPlan(v, 0, "start 100, upload 200-300").Blocked, err)
			_, coveredErr := f.Covered(v.History, 100)
			expect(t, "Covered", coveredErr, err)
			_, newestErr := f.Newest(orders)
			expect(t, "Newest", newestErr, err)
			expect(t, "Find", ranges(must(f.Find(v.History, 150))), "100-200")
			expect(t, "the sweep", ranges(f.Sweep(SweepOptions{Now: 2 * day, Exists: everything}).Delete...), "")
		})
	}
}

func TestInvalidEventsAreNotEncoded(t *testing.T) {
	for name, change := range map[string]func(*remotelog.Segment){
		"finished":       func(s *remotelog.Segment) { s.State = remotelog.CopyFinished },
		"no offsets":     func(s *remotelog.Segment) { s.Last = s.Start - 1 },
		"negative size":  func(s *remotelog.Segment) { s.Size = -1 },
		"no epochs":      func(s *remotelog.Segment) { s.Epochs = nil },
		"falling epochs": func(s *remotelog.Segment) { s.Epochs = epochs(2, 0, 1, 50) },
	} {
		s := newFixture(t).segment(100, 0, 0)
		change(&s)
		if _, err := EncodeSegment(s); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	if _, err := EncodeUpdate(remotelog.Segment{}); err == nil {
		t.Error("an update to CopyStarted is encoded")
	}
	if _, err := EncodePartitionDeletion(orders, PartitionLive, 1, 0); err == nil {
		t.Error("PartitionLive is encoded")
	}
}

// FuzzReplay requires that no record makes a lookup, a plan or a sweep panic or loop.
func FuzzReplay(f *testing.F) {
	events := apacheEvents()
	f.Add(events["plain"], events["copy-finished"])
	f.Add(events["full"], events["partition-0"])
	f.Fuzz(func(t *testing.T, first, second []byte) {
		c := New()
		for _, value := range [][]byte{first, events["copy-finished"], second} {
			p, err := c.Replay(value)
			expect(t, "a failed replay leaves a doubt", err == nil || c.Doubt(p) != nil, true)
			v := leader(epochs(0, 0, 17, 1000, 50, 1200), 1500, 2000, 2100)
			v.History.Partition = p
			v.AllInSync = true
			v.Policy = remotelog.Policy{RetentionBytes: 1000}
			start := c.Plan(v, 1798284656243).LogStart
			expect(t, "the log start is within the log", start >= 0 && start <= v.LastStable, true)
			covered, _ := c.Covered(v.History, 1000)
			expect(t, "the covered range is within the log", covered >= 1000 && covered <= v.History.LogEnd, true)
			c.Sweep(SweepOptions{Exists: nothing})
		}
	})
}
