package metatopic

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// events is a Sink that lists its calls.
type events []string

func (e *events) Apply(offset kafka.Offset, _ []byte) { *e = append(*e, fmt.Sprint(offset)) }
func (e *events) CaughtUp()                           { *e = append(*e, "ready") }
func (e *events) Lost(offset kafka.Offset, _ string)  { *e = append(*e, fmt.Sprint("lost<", offset)) }

// batchAt returns a batch of two records.
func batchAt(t testing.TB, base kafka.Offset) []byte {
	batch, _, err := buildBatch([][]byte{{1}, {2}})
	if err != nil {
		t.Fatal(err)
	}
	batch.SetBaseOffset(base)
	return batch
}

func TestCursor(t *testing.T) {
	start := position{epoch: kafka.NoLeaderEpoch}
	third := position{next: 2, epoch: kafka.NoLeaderEpoch}
	damaged := batchAt(t, 2)
	damaged[record.HeaderSize+6]++
	for name, c := range map[string]struct {
		then  func(*cursor) error
		want  string
		fails bool
	}{
		"the end":                 {then: func(c *cursor) error { return c.read(third, 0, batchAt(t, 2)) }, want: "2 3 ready"},
		"a part of a batch":       {then: func(c *cursor) error { return c.read(third, 0, append(batchAt(t, 2), batchAt(t, 4)[:30]...)) }, want: "2 3 ready"},
		"a former leader's fetch": {then: func(c *cursor) error { return c.read(start, 0, batchAt(t, 2)) }},
		"damage":                  {then: func(c *cursor) error { return c.read(third, 0, slices.Concat(damaged, batchAt(t, 4))) }, fails: true},
		"a gap":                   {then: func(c *cursor) error { return c.read(third, 0, batchAt(t, 3)) }, want: "lost<3 3 4 ready"},
		"a log start":             {then: func(c *cursor) error { return c.read(third, 1, nil) }, want: "lost<1"},
		"a truncation": {want: "lost<2 0 1", then: func(c *cursor) error {
			c.restart(third, 0)
			return c.read(start, 0, batchAt(t, 0))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var got events
			cursor := newCursor(0, &got)
			cursor.setTarget(4)
			if err := cursor.read(start, 0, batchAt(t, 0)); err != nil || !slices.Equal(got, events{"0", "1"}) {
				t.Fatal(got, err)
			}
			err := c.then(cursor)
			if strings.Join(got[2:], " ") != c.want || (err != nil) != c.fails {
				t.Errorf("%q, %v", got[2:], err)
			}
		})
	}
}

func FuzzCursor(f *testing.F) {
	f.Add(batchAt(f, 0))
	f.Fuzz(func(t *testing.T, batches []byte) {
		c := newCursor(0, new(events))
		if err := c.read(c.at, 0, batches); err == nil && c.at.next < 0 {
			t.Fatal(c.at)
		}
	})
}
