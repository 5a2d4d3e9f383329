package topology

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"barnabas/internal/protocol/grouprec"
)

// vector is a topology with the answers of Apache Kafka 4.4; see testdata/Vectors.java.
type vector struct {
	Subtopologies []grouprec.Subtopology
	Steps         []step
}

type step struct {
	Topics map[string]int32
	Answer string
	Tasks  map[string]int32
	Create map[string]int32
}

func readVectors(t testing.TB) []vector {
	t.Helper()
	data, err := os.ReadFile("testdata/vectors.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	var vectors []vector
	for line := range strings.Lines(string(data)) {
		var v vector
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatal(err)
		}
		vectors = append(vectors, v)
	}
	return vectors
}

func lookup(topics map[string]int32) func(string) (int32, bool) {
	return func(name string) (int32, bool) {
		n, ok := topics[name]
		return n, ok
	}
}

func answer(t *grouprec.StreamsGroupTopologyValue, topics map[string]int32) step {
	c, refusal := Configure(t, lookup(topics))
	if refusal != nil {
		return step{Answer: "invalid " + refusal.Message}
	}
	got := step{Answer: "ready", Tasks: map[string]int32{}, Create: map[string]int32{}}
	if !c.Ready() {
		got.Answer = fmt.Sprintf("%d %s", c.Status.Code, c.Status.Detail)
	}
	for _, s := range c.Subtopologies {
		got.Tasks[s.ID] = s.Tasks
	}
	for _, topic := range c.Create {
		got.Create[topic.Name] = topic.Partitions
	}
	return got
}

func TestConfiguresAsApacheKafka(t *testing.T) {
	compared := 0
	for line, v := range readVectors(t) {
		value := &grouprec.StreamsGroupTopologyValue{Subtopologies: v.Subtopologies}
		for i, want := range v.Steps {
			got := answer(value, want.Topics)
			compared++
			if got.Answer != want.Answer || !maps.Equal(got.Tasks, want.Tasks) || !maps.Equal(got.Create, want.Create) {
				got.Topics = want.Topics
				t.Errorf("line %d, step %d:\n got %v\nwant %v", line+1, i+1, got, want)
			}
		}
	}
	if compared < 300 {
		t.Fatalf("only %d answers were compared", compared)
	}
}
