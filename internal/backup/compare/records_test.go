package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// parseLog reads records of the form OFFSET:KEY=VALUE, or OFFSET:KEY for a tombstone.
func parseLog(t *testing.T, log string) (records []record.Record) {
	for text := range strings.FieldsSeq(log) {
		var r record.Record
		if _, err := fmt.Sscanf(text, "%d:%s", &r.Offset, &text); err != nil {
			t.Fatal(err)
		}
		key, value, hasValue := strings.Cut(text, "=")
		r.Key = []byte(key)
		if hasValue {
			r.Value = []byte(value)
		}
		records = append(records, r)
	}
	return records
}

func TestARecordThatOnlyOneSideHasMustBeReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		backup, standby, afterPoint string
		isPlain                     bool
		unexplained                 []kafka.Offset
		difference                  string
	}{
		"the backup was compacted":            {backup: "2:a=2", standby: "0:a=1 2:a=2"},
		"its tombstone has expired":           {backup: "2:a=1", standby: "0:b=1 1:b 2:a=1"},
		"the standby has missed a tombstone":  {backup: "2:a=1", standby: "0:b=1 2:a=1", unexplained: []kafka.Offset{0}},
		"only the standby has deleted a key":  {backup: "0:b=1 2:a=1", standby: "1:b 2:a=1", unexplained: []kafka.Offset{1}},
		"a later point has replaced a record": {backup: "0:a=1 1:b=1", standby: "1:b=1", afterPoint: "5:a=2"},
		"it has replaced another one":         {backup: "0:a=1 1:b=1", standby: "1:b=1", afterPoint: "5:b=2", unexplained: []kafka.Offset{0}},
		"the topic is not compacted":          {backup: "2:a=2", standby: "0:a=1 2:a=2", isPlain: true, difference: "the standby has a record at offset 0, and the backup has none"},
	} {
		builder := record.NewBuilder(record.BatchOptions{})
		for _, r := range parseLog(t, c.backup) {
			builder.AppendAt(r)
		}
		batch, err := builder.Build()
		if err != nil {
			t.Fatal(err)
		}
		p := &partition{isCompacted: !c.isPlain, end: 10}
		m := &merge{partition: p, keys: newUnmatchedKeys(keyClass{}, 10), backup: cursor{batches: [][]byte{batch}}, below: 3}
		for _, r := range parseLog(t, c.standby) {
			m.take(&r)
		}
		m.finish()
		for _, r := range parseLog(t, c.afterPoint) {
			m.keys.revisit(p, &r)
		}
		var unexplained []kafka.Offset
		for _, r := range m.keys.records {
			unexplained = append(unexplained, r.offset)
		}
		if !slices.Equal(unexplained, c.unexplained) || p.difference != c.difference {
			t.Errorf("%s: got %v and %q, want %v and %q", name, unexplained, p.difference, c.unexplained, c.difference)
		}
	}
}

func TestEachPartOfARecordIsCompared(t *testing.T) {
	headers := func(name string, value []byte) record.Headers {
		return record.MakeHeaders(record.RecordHeader{Key: []byte(name), Value: value})
	}
	original := record.Record{Timestamp: 1, Headers: headers("h", nil)}
	for _, c := range []struct {
		other record.Record
		want  string
	}{
		{other: original},
		{other: record.Record{Timestamp: 2, Headers: original.Headers}, want: "timestamp"},
		{other: record.Record{Timestamp: 1, Key: []byte{}, Headers: original.Headers}, want: "key"},
		{other: record.Record{Timestamp: 1, Value: []byte{}, Headers: original.Headers}, want: "value"},
		{other: record.Record{Timestamp: 1}, want: "headers"},
		{other: record.Record{Timestamp: 1, Headers: headers("g", nil)}, want: "headers"},
		{other: record.Record{Timestamp: 1, Headers: headers("h", []byte{})}, want: "headers"},
	} {
		if got := differingPart(&original, &c.other); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.other, got, c.want)
		}
	}
}

func TestKeysBeyondTheLimitArePostponedAndNotDropped(t *testing.T) {
	const limit, count = 4, 100
	p := &partition{isCompacted: true}
	seen := 0
	for classes := []keyClass{{}}; len(classes) > 0; {
		keys := newUnmatchedKeys(classes[0], limit)
		for i := range count {
			keys.addOnlyInBackup(p, &record.Record{Key: fmt.Append(nil, i)})
			if len(keys.records) > limit {
				t.Fatalf("%d keys are in memory", len(keys.records))
			}
		}
		seen += len(keys.records)
		classes = append(classes[1:], keys.postponed...)
	}
	if seen != count {
		t.Errorf("the passes have ended with %d keys, want %d", seen, count)
	}
}
