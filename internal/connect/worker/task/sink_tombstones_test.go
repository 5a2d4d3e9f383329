package task

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/convert/jsonvalue"
	"barnabas/serde"
)

// eventConverter reads JSON without schemas.
type eventConverter struct{ textConverter }

func (*eventConverter) Decode(_ *serde.Site, b []byte) (connect.Value, error) {
	if b == nil {
		return connect.Value{}, nil
	}
	return new(jsonvalue.Decoder).Decode(b)
}

// keepTombstones drops all other records.
type keepTombstones struct{ drop }

func (keepTombstones) Apply(_ context.Context, r *connect.Record) (bool, error) {
	return r.Value.IsNull(), nil
}

func TestTombstoneThatRepeatsADeleteIsNotCountedAsDropped(t *testing.T) {
	const deletion = `a={"op":"d","source":{}}`
	for name, c := range map[string]struct {
		records, keys []string
		want          int64
	}{
		"after the event":      {records: []string{deletion, "a="}},
		"after a marked row":   {records: []string{`a={"__deleted":"true"}`, "a=", `b={"__deleted":true}`, "b="}},
		"after a live row":     {records: []string{`a={"__deleted":"false"}`, "a=", `b={"op":"d"}`, "b="}, want: 2},
		"after an update":      {records: []string{deletion, `a={"op":"u","source":{}}`, "a="}, want: 1},
		"of another key":       {records: []string{deletion, "b="}, want: 1},
		"after a hidden event": {records: []string{deletion, "a="}, keys: []string{"transforms=t", "transforms.t.type=test.KeepTombstones"}, want: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, false)
			w.put = func(_ context.Context, task connect.SinkTask, records []connect.Record) error {
				for i := range records {
					if records[i].Value.IsNull() {
						task.NoteDropped(&records[i], errors.New("a tombstone has no row"))
					}
					records[i].Value = connect.StringValue("")
				}
				return nil
			}
			for _, text := range c.records {
				key, value, _ := strings.Cut(text, "=")
				r := client.ProducerRecord{Topic: "data", Key: []byte(key)}
				if value != "" {
					r.Value = []byte(value)
				}
				w.sendCompressed(r)
			}
			config := sinkConfig(append(c.keys, "value.converter=test.EventConverter")...)
			task := w.start(config)
			w.awaitOffset(config, strconv.Itoa(len(c.records)))
			if got := task.metrics.dropped.Load(); got != c.want {
				t.Errorf("%d records are counted, want %d", got, c.want)
			}
		})
	}
}

type testGap struct{ error }

func (testGap) Gap() {}

func TestGapOfATableIsNoDroppedRecord(t *testing.T) {
	w := newWorld(t, false)
	w.poll = func(_ context.Context, task connect.SourceTask, next *int64, _ connect.Batch) error {
		if *next == 0 {
			task.NoteDropped(&connect.Record{Topic: "data"}, testGap{errors.New("the table t was published late")})
		}
		*next++
		return nil
	}
	task := w.start(sourceConfig())
	trace := w.awaitStatus(Running, "1 ", " since ")
	if !strings.Contains(trace, GapPrefix+"1 time since") || !strings.Contains(trace, "published late") || task.metrics.dropped.Load() != 0 || task.metrics.gaps.Load() != 1 {
		t.Errorf("the status is %q", trace)
	}
}
