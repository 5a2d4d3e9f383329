package eventtime

import (
	"testing"

	"barnabas/client"
)

// unmarked is a cluster whose partitions each have one record of a transaction that lacks its marker.
type unmarked struct{ Cluster }

func (unmarked) ListOffsets(spec client.OffsetSpec, partitions []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	offsets := map[client.TopicPartition]int64{}
	for _, p := range partitions {
		offsets[p] = map[client.OffsetSpec]int64{client.LatestOffset: 1}[spec]
	}
	return offsets, nil
}

func TestCheckWaitsForATransactionWithoutMarkersOnlyInARepartitionTopic(t *testing.T) {
	for _, internal := range []bool{false, true} {
		layout := &Layout{Subtopologies: []Subtopology{{Tasks: 1, Sources: []Source{{Topic: "in", Partitions: 1, Internal: internal}}}, {}},
			Links: []*Link{{Reader: 1}}}
		found, err := newCheck(layout, layout.Links, client.LatestOffset.ReadCommitted()).step(unmarked{}, nil)
		if err != nil || found.done == internal {
			t.Errorf("internal: %v; done: %v (%v)", internal, found.done, err)
		}
	}
}

// oneWriter is a cluster whose partitions have the offsets from 5 to 10, and whose only upstream task has committed.
type oneWriter struct{ committed client.OffsetAndMetadata }

func (oneWriter) ListOffsets(spec client.OffsetSpec, partitions []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	offsets := map[client.TopicPartition]int64{}
	for _, p := range partitions {
		offsets[p] = map[client.OffsetSpec]int64{client.EarliestOffset: 5, client.LatestOffset: 10}[spec]
	}
	return offsets, nil
}

func (w oneWriter) CommittedOffsets() (client.Offsets, error) {
	return client.Offsets{{Topic: "in"}: w.committed}, nil
}

// writerAt returns a writer whose event time is 100.
func writerAt(offset int64, entries map[string]int64) oneWriter {
	return oneWriter{committed: client.OffsetAndMetadata{Offset: offset, Metadata: encodeMetadata(100, entries)}}
}

func checkOfOneWriter(source Source) *check {
	source.Topic = "in"
	source.Partitions = 1
	layout := &Layout{Subtopologies: []Subtopology{{Tasks: 1, Sources: []Source{source}}, {}}, Links: []*Link{{Name: "link", Reader: 1}}}
	return newCheck(layout, layout.Links, client.LatestOffset)
}

func TestWhenAWriterIsDone(t *testing.T) {
	for _, c := range []struct {
		name             string
		offset, released int64
		startsAtEnd      bool
		done             bool
	}{
		{"at the end, with all results sent", 10, 100, false, true},
		{"one record before the end", 9, 100, false, false},
		{"at the end, with a millisecond of results kept back", 10, 99, false, false},
		{"below the log start, from where it skips to the end", 4, 100, true, true},
		{"at the log start, from where it reads", 5, 100, true, false},
	} {
		cluster := writerAt(c.offset, map[string]int64{releasedEntry(0): c.released})
		found, err := checkRun{check: checkOfOneWriter(Source{StartsAtEnd: c.startsAtEnd})}.nextReport(cluster, -1)
		if err != nil || found.done != c.done {
			t.Errorf("%s: done: %v (%v)", c.name, found.done, err)
		}
	}
}
