package sticky

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func equalAssignments(a, b Assignment) bool {
	return maps.EqualFunc(a.Active, b.Active, slices.Equal) && maps.EqualFunc(a.Standby, b.Standby, slices.Equal)
}

// The vectors come from Apache Kafka 4.4's own assignor; see testdata/Vectors.java.
func TestAssignsAsApacheKafka(t *testing.T) {
	data, err := os.ReadFile("testdata/vectors.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	lines := 0
	for line := range strings.Lines(string(data)) {
		lines++
		var v struct {
			Subtopologies []Subtopology
			Members       []Member
			Standbys      int
			Want          []Assignment
		}
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatal(err)
		}
		if got := Assign(v.Subtopologies, v.Members, v.Standbys); !slices.EqualFunc(got, v.Want, equalAssignments) {
			t.Errorf("line %d: %v with %d standbys, members %v:\n got %v\nwant %v", lines, v.Subtopologies, v.Standbys, v.Members, got, v.Want)
		}
	}
	if lines < 200 {
		t.Fatalf("only %d assignments were compared", lines)
	}
}
