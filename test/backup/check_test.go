package backup

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// checkCut returns the first violation of each rule in a snapshot that must have all that was acknowledged before a time.
func checkCut(s *snapshot, l *ledger, until time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Join(checkRecords(s, l), checkAbsent(s, l, until), checkPositions(s, l, until), checkCopies(s), checkCounts(s),
		checkConnector(s, plainConnector), checkConnector(s, exactConnector), checkSchemas(s))
}

// checkRecords compares each record with what was sent and acknowledged.
func checkRecords(s *snapshot, l *ledger) error {
	if len(s.open) > 0 {
		return fmt.Errorf("a transaction is open in %v", s.open)
	}
	seen := map[int]bool{}
	parts := map[*transaction]int{}
	for _, topic := range ledgerTopics() {
		for _, r := range s.records[topic] {
			key, err := strconv.Atoi(r.key)
			if err != nil || key >= len(l.entries) || l.entries[key].lost || seen[key] {
				return fmt.Errorf("%s has the key %q, which is unknown or repeated", r, r.key)
			}
			seen[key] = true
			e := l.entries[key]
			if err := checkRecord(r, e); err != nil {
				return err
			}
			if e.transaction != nil {
				parts[e.transaction]++
			}
		}
	}
	for txn, count := range parts {
		if count != txn.size {
			return fmt.Errorf("a transaction that committed at %s is partial: it has %d of %d records", clock(txn.committed), count, txn.size)
		}
	}
	return nil
}

func checkRecord(r record, e *entry) error {
	switch {
	case r.partition.topic != e.topic || r.value != e.value:
		return fmt.Errorf("%s differs from the record that was sent", r)
	case r.timestamp != e.timestamp:
		return fmt.Errorf("%s has the timestamp %d instead of %d", r, r.timestamp, e.timestamp)
	case !e.stored.IsZero() && (r.partition.index != e.partition || r.offset != e.offset):
		return fmt.Errorf("%s was acknowledged at offset %d of partition %d", r, e.offset, e.partition)
	case e.transaction != nil && !e.transaction.committing:
		return fmt.Errorf("%s is of a transaction that was aborted or open", r)
	}
	return nil
}

// checkAbsent allows only new records to be missing, and of the plain ones none before a record or a position.
// A restore moves a group that has read all records to the raised end, and its plan says if the group had read more.
func checkAbsent(s *snapshot, l *ledger, until time.Time) error {
	reached := map[partition]int64{}
	for _, topic := range ledgerTopics() {
		for _, r := range s.records[topic] {
			reached[r.partition] = r.offset
		}
	}
	for _, offsets := range s.committed {
		for p, offset := range offsets {
			if offset != s.ends[p] {
				reached[p] = max(reached[p], offset)
			}
		}
	}
	for _, e := range l.absent(s) {
		r := record{partition: partition{topic: e.topic, index: e.partition}, offset: e.offset}
		switch at := e.acknowledged(); {
		case at.IsZero():
		case at.Before(until):
			return fmt.Errorf("%s is missing, although it was acknowledged at %s, before %s", r, clock(at), clock(until))
		case e.transaction == nil && e.offset < reached[r.partition]:
			return fmt.Errorf("%s is missing, although a record or a position is at %d", r, reached[r.partition])
		}
	}
	return nil
}

// checkPositions rejects positions that are older than the cut, with which an application would repeat too much.
func checkPositions(s *snapshot, l *ledger, until time.Time) error {
	progress := s.progress()
	for _, m := range l.marks {
		for name, position := range m.progress {
			if m.seen.Before(until) && progress[name] < position {
				return fmt.Errorf("%s is at %d, but had stored %d at %s", name, progress[name], position, clock(m.seen))
			}
		}
	}
	return nil
}

func checkCopies(s *snapshot) error {
	copied := map[string]bool{}
	for _, r := range s.records[copiesTopic] {
		copied[r.value] = true
	}
	for _, r := range s.records[linesTopic] {
		if s.consumed(copierGroup, r) && !copied[r.key] {
			return fmt.Errorf("the group has skipped %s: its position is later, and there is no copy", r)
		}
	}
	return nil
}

// checkCounts finds each word before the application's position once: in the store, or waiting in the repartition topic.
func checkCounts(s *snapshot) error {
	want := map[string]int64{}
	for _, r := range s.records[linesTopic] {
		if !s.consumed(streamsGroup, r) {
			continue
		}
		for word := range strings.FieldsSeq(r.value) {
			want[word]++
		}
	}
	for _, r := range s.records[repartitionTopic] {
		if !s.consumed(streamsGroup, r) {
			want[r.key]--
		}
	}
	return errors.Join(checkLastCounts(s, changelogTopic, want), checkLastCounts(s, countsTopic, want))
}

func checkLastCounts(s *snapshot, topic string, want map[string]int64) error {
	got := map[string]int64{}
	for _, r := range s.records[topic] {
		count := int64(binary.BigEndian.Uint64([]byte(r.value)))
		if count <= got[r.key] {
			return fmt.Errorf("%s repeats a result: %s has the count %d after %d", r, r.key, count, got[r.key])
		}
		got[r.key] = count
	}
	for _, words := range []map[string]int64{want, got} {
		for word := range words {
			if got[word] != want[word] {
				return fmt.Errorf("%s counts %s %d times, and the input has it %d times", topic, word, got[word], want[word])
			}
		}
	}
	return nil
}

// checkConnector finds each line before a connector's position. The exactly-once one has no other record.
func checkConnector(s *snapshot, name string) error {
	written := map[int64]bool{}
	for _, r := range s.records[name] {
		line, err := strconv.ParseInt(r.value, 10, 64)
		if err != nil {
			return fmt.Errorf("%s: %w", r, err)
		}
		written[line] = true
	}
	read := s.linesRead(name)
	for line := range read {
		if !written[line] {
			return fmt.Errorf("connector %s has skipped line %d: its position is at line %d", name, line, read)
		}
	}
	if count := int64(len(s.records[name])); name == exactConnector && count != read {
		return fmt.Errorf("connector %s has written %d records for %d lines", name, count, read)
	}
	return nil
}

func checkSchemas(s *snapshot) error {
	schemas := map[int]string{}
	for _, r := range s.records[schemasTopic] {
		var version struct {
			ID     int
			Schema string
		}
		if json.Unmarshal([]byte(r.value), &version) == nil && version.Schema != "" {
			schemas[version.ID] = version.Schema
		}
	}
	for _, r := range s.records[ordersTopic] {
		if id, field := decodeOrder(r.value); schemas[id] != schemaOf(field) {
			return fmt.Errorf("%s has the schema id %d, which stands for %q", r, id, schemas[id])
		}
	}
	return nil
}

// checkNewOffsets rejects an earlier point whose partitions have issued an offset of the newest one again.
func checkNewOffsets(issued map[partition]int64, newest *snapshot) error {
	for p, end := range newest.ends {
		if issued[p] < end {
			return fmt.Errorf("%s continues at %d, but the backup knows the offsets up to %d", p, issued[p], end)
		}
	}
	return nil
}

// checkContinued rejects a plain application that went back behind its restored position.
func checkContinued(restored, final *snapshot) error {
	done := map[string]bool{}
	for _, r := range restored.records[linesTopic] {
		done[r.key] = restored.consumed(copierGroup, r)
	}
	for _, r := range final.records[copiesTopic] {
		if r.offset >= restored.ends[r.partition] && done[r.value] {
			return fmt.Errorf("%s is a copy of a record before the group's restored position", r)
		}
	}
	read := restored.linesRead(plainConnector)
	for _, r := range final.records[plainConnector] {
		if line, _ := strconv.ParseInt(r.value, 10, 64); r.offset >= restored.ends[r.partition] && line < read {
			return fmt.Errorf("%s has a line before the connector's restored position", r)
		}
	}
	return nil
}

// checkCaughtUp returns what an application has yet to read.
func checkCaughtUp(s *snapshot, fileLines int64) error {
	if len(s.open) > 0 {
		return fmt.Errorf("a transaction is open in %v", s.open)
	}
	for group, topics := range map[string][]string{copierGroup: {linesTopic}, streamsGroup: {linesTopic, repartitionTopic}} {
		for _, topic := range topics {
			for _, r := range s.records[topic] {
				if !s.consumed(group, r) {
					return fmt.Errorf("group %s has not read %s", group, r)
				}
			}
		}
	}
	for _, name := range connectors() {
		if read := s.linesRead(name); read != fileLines {
			return fmt.Errorf("connector %s has read %d of %d lines", name, read, fileLines)
		}
	}
	return nil
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05.000") }
