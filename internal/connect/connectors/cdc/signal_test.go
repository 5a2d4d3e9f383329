package cdc

import (
	"slices"
	"strings"
	"testing"

	"barnabas/connect"
)

func TestSignalTableOfAnyShapeIsCaptured(t *testing.T) {
	signals := []signal{{ID: "1", Type: "log", Data: "{}"}}
	for _, c := range []struct {
		columns string
		row     []connect.Value
		want    []signal
	}{
		{"id type data created_at", row("1", "log", "{}", "now"), signals},
		{"created_at DATA ID TYPE", row("now", "{}", "1", "log"), signals},
		{"a b c", row("1", "log", "{}"), signals},
		{"id type data", append([]connect.Value{connect.Int64Value(1)}, row("log", "{}")...), signals},
		{"id type data", append(row("1", "log"), connect.Int64Value(1)), nil},
		{"id type", row("1", "log"), nil},
	} {
		f := newFixture(t, nil, "signal.data.collection=s.signals")
		var columns []Column
		for i, name := range strings.Fields(c.columns) {
			columns = append(columns, Column{Name: name, Schema: connect.Primitive(c.row[i].Type(), true)})
		}
		table, err := f.emitter.NewTable(TableID{Namespace: "s", Name: "signals"}, columns, nil)
		f.check(err)
		f.check(f.emitter.Create(discard{}, table, c.row))
		if got := f.incremental.state.Signals; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.columns, got, c.want)
		}
	}
}

// discard is a batch that keeps nothing.
type discard struct{ connect.Batch }

func (discard) Add(*connect.Record) error { return nil }
