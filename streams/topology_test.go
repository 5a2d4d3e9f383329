package streams_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams"
	"barnabas/streams/internal/graph"
)

func TestTopologyIsPrinted(t *testing.T) {
	b := new(streams.Builder)
	words := streams.From(b, linesTopic).Repartition("words", text, text, 0)
	streams.Aggregate("totals", words, streams.Count[string]())
	described, err := b.Describe()
	if want := `Topologies:
  Sub-topology: 0
    Source: source-0 (topics: [lines])
      --> sink-1
    Sink: sink-1 (topic: words-repartition)
      <-- source-0
  Sub-topology: 1
    Source: source-2 (topics: [words-repartition])
      --> aggregate-3
    Processor: aggregate-3 (stores: [totals])
      --> none
      <-- source-2
`; described != want || err != nil {
		t.Errorf("got %v and\n%s", err, described)
	}
	chart, err := b.Mermaid()
	for _, line := range []string{"flowchart TD", `x1[/"words-repartition"/]`, "n1 --> x1", "x1 --> n2", `x2[("totals")]`, "n3 -.- x2"} {
		if strings.Count(chart, line+"\n") != 1 {
			t.Errorf("the chart lacks %s (%v):\n%s", line, err, chart)
		}
	}
}

func TestNewListsEveryMistake(t *testing.T) {
	b := new(streams.Builder)
	lines := streams.From(b, linesTopic)
	table := streams.TableFrom(b, "twice", linesTopic)
	streams.Aggregate("twice", lines, streams.Fold[string, int64]{})
	streams.AggregateWindows("bad name", lines, streams.Hopping(time.Second, time.Minute, 0), streams.Count[string]())
	streams.Lookup(lines, table, streams.Outer)
	lines.Merge(streams.From(new(streams.Builder), linesTopic).Stream)
	_, err := streams.New(b, client.Properties{"bootstrap.servers": "localhost:1"})
	for _, want := range []string{`topic "lines" is read twice`, `two stores are named "twice"`, "Fold.Add is missing", "value serde of store twice",
		`invalid store name "bad name"`, "cannot advance by 1m0s", "must be Inner or Left", "different builders", "application.id"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %q: %v", want, err)
		}
	}
}

func TestInternalTopicsAreSizedForTheirJoins(t *testing.T) {
	b := new(streams.Builder)
	lines := streams.From(b, linesTopic)
	streams.Lookup(lines.Repartition("joined", text, text, 0), streams.TableFrom(b, "table", countsTopic), streams.Inner)
	streams.Aggregate("free", lines.Repartition("free", text, text, 0), streams.Count[string]())
	lines.Repartition("chosen", text, text, 7).Repartition("after", text, text, 0)
	topology, err := (*graph.Builder)(b).Compile()
	if err != nil {
		t.Fatal(err)
	}
	sizes, err := topology.Partitions(graph.Sizes{{Name: "lines"}: 5, {Name: "counts"}: 2})
	got := map[string]int32{}
	for topic, n := range sizes {
		got[topic.Name] = n
	}
	want := map[string]int32{"lines": 5, "counts": 2, "joined-repartition": 2, "table-changelog": 2,
		"free-repartition": 5, "free-changelog": 5, "chosen-repartition": 7, "after-repartition": 7}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}
