package savedpoint

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

var rewrite = flag.Bool("rewrite", false, "write the golden entries again; only before their format is released")

// goldenPath has a record on each line: its key, a tab, and its value without the compression.
const goldenPath = "testdata/points1.txt"

// goldenContents returns contents in which each table has a row, and later ones that differ.
func goldenContents() (first, second contents) {
	at := time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)
	id := state.PartitionID{Topic: state.ID{3}}
	topic := state.Topic{Name: "orders", Partitions: 1, Replicas: 3, Kind: state.Copied}
	header := state.Header{Number: 42, Began: at, Ended: at.Add(time.Second)}
	earlier := sample{Number: 7, Began: at, Ended: at, Until: at, Issued: map[state.ID][]kafka.Offset{id.Topic: {5}}}
	first = newContents()
	first.progress = progress{Backup: state.ID{1}, Point: header, Finished: at, Complete: at, Importing: true}
	first.settings.Cluster.ID = "MkU3OEVBNTcwNTJENDM2Qg"
	first.settings.Topics[id.Topic] = topic
	first.goals[id.Topic] = []goal{{Start: 1, End: 20, Issued: 30, Copy: 7}}
	first.partitions[id] = state.Partition{Start: 1, End: 10, Extents: []state.Extent{{Copy: 7}}, Transactions: []state.Transaction{{Producer: 9, First: 4}}, Progress: state.Progress{Copied: 4}}
	first.positions[state.PositionKey{Group: "billing", Topic: id.Topic}] = state.Position{Offset: 3, Metadata: "m"}
	first.lags[id] = lag{Since: at, TailIsCut: true, Imported: 4}
	first.tails[tailKey{PartitionID: id, Offset: 4}] = []byte("batches")
	first.frozen[state.ID{4}] = frozenTopic{Point: header, Topic: topic, ACLs: []state.ACL{{ResourceType: "TOPIC", ResourceName: "orders"}},
		Groups: map[string]state.Group{"billing": {Configs: map[string]string{"a": "b"}}}, Samples: map[int64]sample{60: earlier}}
	first.samples[sampleKeyOf(time.Minute, inUse)] = earlier
	first.samples[sampleKeyOf(time.Minute, waiting)] = earlier
	first.scanned[scannedKey{Topic: id.Topic, Subject: "context ."}] = scannedRecord{Rank: 2, Key: []byte("key"), Value: []byte("value")}
	first.scanEnds[id] = scanEnd{Copy: 7, Offset: 4}
	second = first
	second.Importing = false
	second.lags = map[state.PartitionID]lag{}
	return first, second
}

func zip(text []byte) []byte {
	var data bytes.Buffer
	zipped := gzip.NewWriter(&data)
	must(zipped.Write(text))
	must(0, zipped.Close())
	return data.Bytes()
}

// readLines reads records in the form of the golden file, up to the first that fails.
func readLines(text string) (*Log, error) {
	l := &Log{contents: newContents()}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if err := l.take(l.end, []byte(key), zip([]byte(value))); err != nil {
			return l, err
		}
	}
	return l, nil
}

func TestGoldenEntries(t *testing.T) {
	first, second := goldenContents()
	full := entryBetween(newContents(), first)
	full.Full = true
	var written []byte
	for i, e := range []entry{full, entryBetween(first, second)} {
		written = fmt.Appendf(written, "%s\t%s\n", must(json.Marshal(partKey{Version: version, First: int64(i), Parts: 1})), must(json.Marshal(e)))
	}
	if *rewrite {
		check(t, os.WriteFile(goldenPath, written, 0o600))
	}
	golden := string(must(os.ReadFile(goldenPath)))
	if string(written) != golden {
		t.Errorf("the records are\n%s\nwant\n%s", written, golden)
	}
	if got := must(readLines(golden)).contents; !reflect.DeepEqual(got, second) {
		t.Errorf("the golden records give\n%+v\nwant\n%+v", got, second)
	}
}

func TestOnlyAWholeEntryAtItsOffsetsCounts(t *testing.T) {
	full := zip([]byte(`{"full":true,"progress":{"point":{"number":1}}}`))
	later := zip([]byte(`{"progress":{"point":{"number":2}}}`))
	type part struct {
		first       int64
		part, parts int
		value       []byte
	}
	whole := part{parts: 1, value: full}
	for name, c := range map[string]struct {
		parts []part
		want  int64
	}{
		"in two parts":         {parts: []part{whole, {first: 1, parts: 2, value: later[:9]}, {first: 1, part: 1, parts: 2, value: later[9:]}}, want: 2},
		"without its end":      {parts: []part{whole, {first: 1, parts: 2, value: later[:9]}}, want: 1},
		"without its start":    {parts: []part{whole, {first: 0, part: 1, parts: 2, value: later[9:]}}, want: 1},
		"after a broken one":   {parts: []part{whole, {first: 1, parts: 2, value: later[:9]}, {first: 2, parts: 1, value: later}}, want: 2},
		"at another offset":    {parts: []part{whole, {first: 0, parts: 1, value: later}}, want: 1},
		"without a full entry": {parts: []part{{parts: 1, value: later}}, want: 0},
	} {
		l := &Log{contents: newContents()}
		for _, p := range c.parts {
			check(t, l.take(l.end, must(json.Marshal(partKey{Version: version, First: p.first, Parts: p.parts, Part: p.part})), p.value))
		}
		if l.Point.Number != c.want {
			t.Errorf("%s: the point is %d, want %d", name, l.Point.Number, c.want)
		}
	}
	if _, err := readLines(`{"version":2,"parts":1}` + "\t{}"); err == nil || !strings.Contains(err.Error(), "it has version 2") {
		t.Errorf("another version gives %v", err)
	}
}

func TestAWriterNoticesAnotherOne(t *testing.T) {
	t.Parallel()
	f := start(t)
	overtaken := f.open()
	first, second := goldenContents()
	check(t, f.log.save(t.Context(), first))
	if err := overtaken.save(t.Context(), second); !errors.Is(err, errOtherWriter) {
		t.Errorf("the second writer has returned %v", err)
	}
	if got := f.open().contents; !reflect.DeepEqual(got, first) {
		t.Errorf("the standby has %+v", got)
	}
}

func TestLargeEntriesAreSplitAndOldOnesDeleted(t *testing.T) {
	t.Parallel()
	f := start(t)
	reader := f.open()
	random := rand.NewChaCha8([32]byte{})
	next := newContents()
	for range 8 {
		tail := make([]byte, partBytes*3/2)
		must(random.Read(tail))
		next.tails = map[tailKey][]byte{{}: tail}
		check(t, f.log.save(t.Context(), next))
	}
	topic := must(f.cluster.Topic(t.Context(), kafka.StandbyPointsTopic))
	if kept := must(f.cluster.Ranges(t.Context(), topic))[client.TopicPartition{Topic: topic.Name}]; kept.End != 16 || kept.Start != 12 {
		t.Errorf("the topic has the offsets %+v", kept)
	}
	check(t, reader.Refresh(t.Context()))
	if !bytes.Equal(reader.tails[tailKey{}], next.tails[tailKey{}]) {
		t.Error("a reader has another tail")
	}
}

func TestARoundWritesOnlyWhatHasChanged(t *testing.T) {
	t.Parallel()
	f := start(t)
	var ids []state.PartitionID
	for topic := range 100 {
		ids = slices.Concat(ids, f.source.CreateTopic(fmt.Sprint("topic-", topic), 100))
	}
	advance := func(ids []state.PartitionID) {
		for i, id := range ids {
			f.source.Append(id, journaltest.Plain)
			f.source.Other.Positions[state.PositionKey{Group: fmt.Sprint("group-", i/5), Topic: id.Topic, Partition: id.Partition}] = state.Position{Offset: f.source.End(id)}
		}
		f.backUp(time.Second)
	}
	advance(ids)
	f.follow()
	before := f.log.laterBytes
	advance(ids[:10])
	f.follow()
	if written := f.log.laterBytes - before; written <= 0 || written > 2000 {
		t.Errorf("a round with 10 changed partitions of 10,000 has written %d bytes", written)
	}
}

// FuzzEntries checks that the records which are accepted give points that a promotion can read.
func FuzzEntries(f *testing.F) {
	f.Add(string(must(os.ReadFile(goldenPath))))
	f.Fuzz(func(t *testing.T, records string) {
		l, err := readLines(records)
		if err != nil {
			return
		}
		view := l.View(all)
		p := view.Newest()
		view.Fit(finishedEnds(p))
		view.Losses(p)
		for runs, err := range view.Read(t.Context(), p, finishedEnds(p), nil) {
			if err == nil && len(runs) == 0 {
				t.Error("a read yields neither batches nor an error")
			}
		}
	})
}
