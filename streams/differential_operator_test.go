package streams_test

import (
	"strings"
	"testing"

	"barnabas/serde"
	"barnabas/streams"
)

// These are the topologies of testdata/differential/OperatorCases.java.

type (
	textRecord = streams.Record[string, string]
	textTable  = streams.Table[string, string]
)

func plainTopic(name string) streams.Topic[string, string] {
	return streams.NewTopic(name, serde.String(), serde.String())
}

func plainStream(b *streams.Builder, topic string) streams.Keyed[string, string] {
	return streams.From(b, plainTopic(topic))
}

func plainTable(b *streams.Builder) textTable { return streams.TableFrom(b, "table", plainTopic("in")) }

func writeTable[V any](tb streams.Table[string, V], value serde.Serde[V]) {
	tb.Stream().To(streams.NewTopic("out", serde.String(), value))
}

func initialOf(s string) string { return s[:min(len(s), 1)] }

func sortsEarly(s string) bool { return s < "b" }

func concatTail(a, b string) string { return (a + b)[max(0, len(a)+len(b)-12):] }

// concatFold is concatTail with prefix before each value. It changes its aggregates in place, so
// an operator that shares one between two results gets wrong ones.
func concatFold(prefix string) streams.Fold[string, []byte] {
	add := func(a []byte, v string) []byte { return append(a[:0], concatTail(string(a), v)...) }
	return streams.Fold[string, []byte]{Serde: serde.Bytes(),
		Add:    func(a []byte, v string) []byte { return add(a, prefix+v) },
		Remove: func(a []byte, v string) []byte { return add(a, "-"+v) },
		Merge:  func(a, b []byte) []byte { return add(a, string(b)) }}
}

func twoGroups(b *streams.Builder) (streams.Group[string, []byte], []streams.Group[string, []byte]) {
	return streams.GroupOf(plainStream(b, "in"), concatFold("")), []streams.Group[string, []byte]{streams.GroupOf(plainStream(b, "other"), concatFold("-"))}
}

func byInitial(tb textTable) streams.GroupedTable[string, string] {
	return streams.Regroup("groups", tb, serde.String(), serde.String(), func(k, v string) (string, string) { return initialOf(v), k + v })
}

func emitCharacters(r textRecord, emit func(string)) error {
	for _, c := range r.Value {
		emit(string(c))
	}
	return nil
}

func selectInitial(s streams.Keyed[string, string]) streams.Stream[string, string] {
	return streams.SelectKey(s.Stream, func(r textRecord) (string, error) { return initialOf(r.Value), nil })
}

func TestDifferentialOperators(t *testing.T) {
	t.Parallel()
	cases := map[string]differentialCase{}
	for _, builds := range []map[string]func(*streams.Builder){statelessCases(), tableCases(), aggregationCases()} {
		for name, build := range builds {
			cases[name] = differentialCase{build: build}
		}
	}
	runDifferential(t, "operator", cases)
}

func statelessCases() map[string]func(*streams.Builder) {
	earlyValue := func(r textRecord) bool { return sortsEarly(r.Value) }
	earlyKey := func(r textRecord) bool { return sortsEarly(r.Key) }
	return map[string]func(*streams.Builder){
		"filter-peek": func(b *streams.Builder) {
			var last string
			kept := plainStream(b, "in").Peek(func(r textRecord) error { last = r.Key; return nil }).Filter(earlyValue)
			streams.MapValues(kept, func(r textRecord) (string, error) { return last + r.Value, nil }).To(plainTopic("out"))
		},
		"map": func(b *streams.Builder) {
			in := plainStream(b, "in")
			streams.Map(in.Stream, func(r textRecord) (string, string, error) { return initialOf(r.Value), r.Key, nil }).To(plainTopic("map"))
			streams.MapValues(in.Stream, func(r textRecord) (string, error) { return r.Key + r.Value, nil }).To(plainTopic("map-values"))
			selectInitial(in).To(plainTopic("select-key"))
		},
		"map-non-null": func(b *streams.Builder) {
			in := plainStream(b, "in")
			both := func(r textRecord) (string, error) { return r.Key + r.Value, nil }
			streams.MapNonNullValues(in.Stream, both).To(plainTopic("values"))
			streams.MapNonNullKeys(in.Stream, both).To(plainTopic("keys"))
		},
		"flat-map": func(b *streams.Builder) {
			in := plainStream(b, "in")
			streams.FlatMap(in.Stream, func(r textRecord, emit func(string, string)) error {
				return emitCharacters(r, func(c string) { emit(c, r.Key) })
			}).To(plainTopic("flat-map"))
			streams.FlatMapValues(in.Stream, emitCharacters).To(plainTopic("flat-map-values"))
		},
		"branch": func(b *streams.Builder) {
			for i, s := range plainStream(b, "in").Branch(earlyValue, earlyKey) {
				s.To(plainTopic([]string{"first", "second", "rest"}[i]))
			}
		},
		"merge": func(b *streams.Builder) {
			in := plainStream(b, "in")
			mapped := streams.MapValues(in.Stream, func(r textRecord) (string, error) { return "m" + r.Value, nil })
			mapped.Merge(plainStream(b, "other").Stream, in.Filter(earlyKey).Stream).To(plainTopic("out"))
		},
		"to-chosen": func(b *streams.Builder) {
			plainStream(b, "in").ToChosen(func(r textRecord) (streams.Topic[string, string], error) {
				return plainTopic("out-" + initialOf(r.Value)), nil
			})
		},
		"repartition": func(b *streams.Builder) {
			plainStream(b, "in").Repartition("again", serde.String(), serde.String(), 0).To(plainTopic("out"))
		},
	}
}

func tableCases() map[string]func(*streams.Builder) {
	text := serde.String()
	filtered := func(b *streams.Builder) textTable {
		return plainTable(b).Filter(func(_, v string) bool { return sortsEarly(v) })
	}
	mapped := func(b *streams.Builder) textTable {
		return streams.MapTable(plainTable(b), func(k, v string) string { return k + v })
	}
	return map[string]func(*streams.Builder){
		"table":    func(b *streams.Builder) { writeTable(plainTable(b), text) },
		"to-table": func(b *streams.Builder) { writeTable(plainStream(b, "in").ToTable("table"), text) },
		"to-table-rekeyed": func(b *streams.Builder) {
			writeTable(selectInitial(plainStream(b, "in")).ByKey("keys", text, text).ToTable("table"), text)
		},
		"table-filter":             func(b *streams.Builder) { writeTable(filtered(b), text) },
		"table-map":                func(b *streams.Builder) { writeTable(mapped(b), text) },
		"table-map-materialize":    func(b *streams.Builder) { writeTable(mapped(b).Materialize("mapped", text), text) },
		"table-filter-materialize": func(b *streams.Builder) { writeTable(filtered(b).Materialize("kept", text), text) },
	}
}

func aggregationCases() map[string]func(*streams.Builder) {
	text := serde.String()
	count := streams.Count[string]()
	reduce := streams.Reduce(serde.String(), concatTail)
	reduce.Remove = func(a, v string) string { return concatTail(a, "-"+v) }
	return map[string]func(*streams.Builder){
		"count": func(b *streams.Builder) {
			writeTable(streams.Aggregate("counts", plainStream(b, "in"), count), count.Serde)
		},
		"word-count": func(b *streams.Builder) {
			words := streams.SelectKey(streams.FlatMapValues(plainStream(b, "in").Stream, emitCharacters), func(r textRecord) (string, error) { return r.Value, nil })
			writeTable(streams.Aggregate("counts", words.ByKey("words", text, text), count), count.Serde)
		},
		"reduce": func(b *streams.Builder) { writeTable(streams.Aggregate("reduced", plainStream(b, "in"), reduce), text) },
		"aggregate": func(b *streams.Builder) {
			writeTable(streams.Aggregate("folded", plainStream(b, "in"), concatFold("")), serde.Bytes())
		},
		"cogroup": func(b *streams.Builder) {
			first, others := twoGroups(b)
			writeTable(streams.Cogroup("folded", first, others), serde.Bytes())
		},
		"regroup-count": func(b *streams.Builder) {
			writeTable(streams.AggregateTable("counts", byInitial(plainTable(b)), count), count.Serde)
		},
		"regroup-reduce": func(b *streams.Builder) {
			writeTable(streams.AggregateTable("reduced", byInitial(plainTable(b)), reduce), text)
		},
		"regroup-aggregate": func(b *streams.Builder) {
			kept := plainTable(b).Filter(func(_, v string) bool { return !strings.HasPrefix(v, "c") })
			groups := byInitial(streams.MapTable(kept, func(_, v string) string { return v + "m" }))
			writeTable(streams.AggregateTable("folded", groups, concatFold("")), serde.Bytes())
		},
		"regroup-of-aggregate": func(b *streams.Builder) {
			folded := streams.MapTable(streams.Aggregate("folded", plainStream(b, "in"), concatFold("")), func(_ string, v []byte) string { return string(v) })
			writeTable(streams.AggregateTable("counts", byInitial(folded), count), count.Serde)
		},
	}
}
