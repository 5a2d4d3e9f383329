package history

import (
	"slices"
	"testing"
)

func TestAStaleOffsetNamesItsSource(t *testing.T) {
	at := func(offset int64) []Position {
		return []Position{{Topic: "inputs", Offset: offset}}
	}
	for source, want := range map[string]string{
		"":                         "observer was told that group g is at inputs-0@81; 121 was acknowledged before",
		"broker 2 at 10:00:04.250": "observer was told by broker 2 at 10:00:04.250 that group g is at inputs-0@81; 121 was acknowledged before",
	} {
		got := Check([]Event{
			{Kind: Commit, Client: "member", Group: "g", Outcome: OK, Begun: 1, Ended: 2, Offsets: at(81)},
			{Kind: Commit, Client: "member", Group: "g", Outcome: OK, Begun: 3, Ended: 4, Offsets: at(121)},
			{Kind: Committed, Client: "observer", Group: "g", Outcome: OK, Begun: 5, Ended: 6, Offsets: at(81), Source: source},
		})
		if !slices.Equal(got, []Anomaly{{Name: InconsistentOffsets, Detail: want}}) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
