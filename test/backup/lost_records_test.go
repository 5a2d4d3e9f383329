package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// savedRecord is a part of a line that cluster lost-records writes.
type savedRecord struct {
	Topic             string
	Partition         int32
	Offset, Timestamp int64
}

func savedFrom(r record) savedRecord {
	return savedRecord{Topic: r.partition.topic, Partition: r.partition.index, Offset: r.offset, Timestamp: r.timestamp}
}

// checkLostRecords starts the old cluster without its clients, and saves the records that only it has. It returns
// the old cluster's records.
func (d *standbyDrill) checkLostRecords(promoted *snapshot) (old *snapshot) {
	check(d.t, d.source.cluster.Start())
	check(d.t, d.source.cluster.Await("the old cluster without open transactions", func() (err error) {
		if err := d.source.abortTransactions(); err != nil {
			return err
		}
		old, err = d.source.read(promoted.topics()...)
		if err == nil && len(old.open) > 0 {
			return fmt.Errorf("one is open in %v", old.open)
		}
		return err
	}))
	// The state of the services is saved only on request.
	named := []string{"--topic", schemasTopic, "--topic", repartitionTopic, "--topic", changelogTopic}
	for _, worker := range connectors() {
		named = append(named, "--topic", offsetsTopic(worker), "--topic", worker+"-configs", "--topic", worker+"-status")
	}
	saved := slices.Concat(d.saveLostRecords("lost-records"), d.saveLostRecords("lost-state", named...))
	d.t.Logf("cluster lost-records has saved %d records", len(saved))
	check(d.t, errors.Join(compareSaved(saved, old, promoted), d.ledger.checkSaved(saved)))
	return old
}

// saveLostRecords runs cluster lost-records with a new directory, and returns what it has saved.
func (d *standbyDrill) saveLostRecords(name string, options ...string) []savedRecord {
	dir := filepath.Join(d.dir, name)
	out, err := d.binary.Tool(append([]string{"cluster", "lost-records", "--bootstrap-server", d.standby.cluster.Bootstrap(),
		"--source", d.source.cluster.Bootstrap(), "--to", dir}, options...)...)
	// The Streams application deletes the records of its repartition topic, so some of those may be gone.
	purged := strings.Count(out.Stdout, " of partition "+repartitionTopic+"-")
	if err != nil || strings.Count(out.Stdout, "UNKNOWN: ") != purged || out.Exit != 2*min(purged, 1) {
		d.t.Fatalf("cluster lost-records %v has the exit code %d: %v\n%s%s", options, out.Exit, err, out.Stdout, out.Stderr)
	}
	return d.readSaved(dir)
}

// abortTransactions does what the timeouts of the open transactions would do.
func (s *site) abortTransactions() error {
	open, err := kadm.NewClient(s.client).ListTransactions(s.t.Context(), nil, []string{"Ongoing"})
	for id := range open {
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID = &id
		request.TransactionTimeoutMillis = 60_000
		response, err := request.RequestWith(s.t.Context(), s.client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return err
		}
	}
	return err
}

func (d *standbyDrill) readSaved(dir string) (saved []savedRecord) {
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	check(d.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		check(d.t, err)
		for line := range bytes.Lines(text) {
			var r savedRecord
			check(d.t, json.Unmarshal(line, &r))
			saved = append(saved, r)
		}
	}
	return saved
}

// compareSaved requires each record that only the old cluster has once, and no other. Of the records below a promoted
// end, one that the promoted cluster has compacted or deleted is not lost.
func compareSaved(saved []savedRecord, old, promoted *snapshot) error {
	lost := map[savedRecord]bool{}
	for topic, records := range old.records {
		kept := map[record]bool{}
		for _, r := range promoted.records[topic] {
			kept[r] = true
		}
		for _, r := range records {
			mayBeCompacted := topic == churnTopic && r.offset < promoted.ends[r.partition]
			if !kept[r] && !mayBeCompacted {
				lost[savedFrom(r)] = true
			}
		}
	}
	for _, r := range saved {
		if !lost[r] {
			return fmt.Errorf("%+v is saved although it is not lost, or is saved twice", r)
		}
		delete(lost, r)
	}
	for r := range lost {
		return fmt.Errorf("%d lost records are not saved, such as %+v", len(lost), r)
	}
	return nil
}

// checkSaved requires each acknowledged record that writeOff has marked as lost.
func (l *ledger) checkSaved(saved []savedRecord) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, e := range l.entries {
		r := savedRecord{Topic: e.topic, Partition: e.partition, Offset: e.offset, Timestamp: e.timestamp}
		if e.lost && !e.acknowledged().IsZero() && !slices.Contains(saved, r) {
			return fmt.Errorf("%+v, with the key %d, was acknowledged, and is neither promoted nor saved", r, key)
		}
	}
	return nil
}

// checkOffsetsAreNew rejects a new record at an offset that the old cluster has issued. The topics of the registry,
// of Connect and of Streams have no margin.
func checkOffsetsAreNew(old, promoted, final *snapshot) error {
	for _, topic := range append(ledgerTopics(), countsTopic, plainConnector, exactConnector) {
		for _, r := range final.records[topic] {
			if r.offset >= promoted.ends[r.partition] && r.offset < old.ends[r.partition] {
				return fmt.Errorf("%s is issued again: the old cluster ends at %d", r, old.ends[r.partition])
			}
		}
	}
	return nil
}

func TestComparisonWithTheOldClusterFindsEachFault(t *testing.T) {
	p := partition{topic: linesTopic}
	old := snapshotOf(p, 0, 1, 2, 3)
	promoted := snapshotOf(p, 0, 2)
	at := func(offsets ...int64) (saved []savedRecord) {
		for _, offset := range offsets {
			saved = append(saved, savedFrom(record{partition: p, offset: offset}))
		}
		return saved
	}
	check(t, compareSaved(at(1, 3), old, promoted))
	for name, saved := range map[string][]savedRecord{"only above the end": at(3), "only below it": at(1), "too many": at(1, 2, 3), "twice": at(1, 3, 3)} {
		if compareSaved(saved, old, promoted) == nil {
			t.Errorf("%s: the saved records pass for the lost ones", name)
		}
	}
	check(t, checkOffsetsAreNew(old, promoted, snapshotOf(p, 0, 2, 4)))
	if checkOffsetsAreNew(old, promoted, snapshotOf(p, 0, 2, 3)) == nil {
		t.Error("an offset that is issued again passes for a new one")
	}
}
