package streams_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/serde"
	"barnabas/streams"
	"barnabas/streams/streamstest"
)

func TestVersionedIsRefusedWhereItIsNotImplemented(t *testing.T) {
	s := serde.String()
	versioned := streams.Versioned(time.Minute)
	const operators, option = "supports only Lookup", "only TableFrom and ToTable"
	process := func(b *streams.Builder, store streams.AnyStore) {
		streams.Process(plainStream(b, "in").Stream, func(*streams.Task, func(textRecord)) func(textRecord) error { return nil }, store)
	}
	refused := func(want string, build func(b *streams.Builder, tb textTable)) {
		t.Helper()
		b := new(streams.Builder)
		build(b, versionedTable(b, 60))
		if _, err := b.Describe(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refused(operators, func(b *streams.Builder, tb textTable) {
		streams.JoinTables(leftTable(b), keyedRows(earlyRows(tb)), streams.Inner)
	})
	refused(operators, func(b *streams.Builder, tb textTable) {
		streams.JoinForeign("j", leftTable(b), tb, streams.Inner, referenceOf)
	})
	refused(operators, func(b *streams.Builder, tb textTable) {
		streams.JoinForeign("j", tb, leftTable(b), streams.Inner, referenceOf)
	})
	refused(operators, func(_ *streams.Builder, tb textTable) { tb.Suppress("s", time.Second) })
	refused(operators, func(_ *streams.Builder, tb textTable) { tb.Materialize("m", s) })
	refused(operators, func(_ *streams.Builder, tb textTable) {
		streams.Regroup("g", tb, s, s, func(k, v string) (string, string) { return v, k })
	})
	refused(option, func(b *streams.Builder, _ textTable) { leftTable(b).Materialize("m", s, versioned) })
	refused(option, func(b *streams.Builder, _ textTable) { streams.GlobalTableFrom(b, "g", plainTopic("in"), versioned) })
	refused(option, func(b *streams.Builder, _ textTable) {
		streams.Aggregate("a", plainStream(b, "in"), streams.Count[string](), versioned)
	})
	refused(option, func(b *streams.Builder, _ textTable) {
		streams.AggregateWindows("a", plainStream(b, "in"), streams.Tumbling(time.Second, 0), streams.Count[string](), versioned)
	})
	refused(option, func(b *streams.Builder, _ textTable) {
		streams.Join("j", plainStream(b, "in"), plainStream(b, "third"), streams.Inner, streams.JoinWindow{}, versioned)
	})
	refused(option, func(b *streams.Builder, _ textTable) { process(b, streams.NewStore("s", s, s, versioned)) })
	refused(option, func(b *streams.Builder, _ textTable) {
		process(b, streams.NewSessionStore("s", s, s, time.Second, versioned))
	})
	refused("an argument", func(b *streams.Builder, _ textTable) { process(b, streams.NewVersionedStore("s", s, s, 0, versioned)) })
	refused("only Lookup reads it", func(b *streams.Builder, tb textTable) { process(b, tb.Store()) })
	refused("negative", func(b *streams.Builder, _ textTable) {
		plainStream(b, "in").ToTable("t", streams.Versioned(-time.Second))
	})
	refused("have a retention", func(b *streams.Builder, _ textTable) {
		plainStream(b, "in").ToTable("t", versioned, streams.Retention(time.Hour))
	})
	refused("exceeds the table's history", func(b *streams.Builder, tb textTable) {
		streams.LookupWithGrace("j", plainStream(b, "in"), tb, streams.Inner, time.Hour)
	})
	refused("needs a table with the option Versioned", func(b *streams.Builder, _ textTable) {
		streams.LookupWithGrace("j", plainStream(b, "third"), leftTable(b), streams.Inner, 0)
	})
}

func TestGraceSkipsOnlyTheResultThatFailsAndJoinsANullKeyAtOnce(t *testing.T) {
	b := new(streams.Builder)
	pairs := streams.LookupWithGrace("join", plainStream(b, "in"), versionedTable(b, 60), streams.Left, 5*time.Second)
	writePairs(pairs.Peek(func(r streams.Record[string, textPair]) error {
		if r.Value.Left == "bad" {
			return errUnlucky
		}
		return nil
	}))
	d := streamstest.New(t, b, client.Properties{}, streams.OnError(func(*streams.RecordError) streams.Action { return streams.Skip }))
	for _, step := range []string{"> in 1000 'k 'bad", "> in 2000 'k 'good", "> in 3000 null 'keyless", "> other 1500 'k 'row", "> in 9000 'k 'waits"} {
		if err := applyStep(d, strings.Fields(step)); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	for _, r := range d.ReadRaw("out") {
		got = append(got, string(r.Value))
	}
	if want := []string{"keyless+null", "good+row"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
