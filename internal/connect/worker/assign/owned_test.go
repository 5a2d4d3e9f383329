package assign

import (
	"fmt"
	"testing"
)

func TestOwnedJobsGoOnlyToMembersThatConfineThem(t *testing.T) {
	owned := []Job{Connector("owned"), {Connector: "owned", Task: 0}, {Connector: "owned", Task: 1}}
	configured := append([]Job{Connector("plain"), {Connector: "plain", Task: 0}}, owned...)
	isOwned := func(job Job) bool { return job.Connector == "owned" }
	incremental := func(round Round) Outcome { return Incremental(round, Memory{}) }
	eager := func(round Round) Outcome { return Outcome{Changes: Eager(round.Members, round.Configured)} }
	for name, c := range map[string]struct {
		first   Member
		compute func(Round) Outcome
		want    string
	}{
		"incremental":  {Member{ID: "1", URL: "a"}, incremental, "[{[plain plain-0] []} {[owned owned-0 owned-1] []}]"},
		"eager":        {Member{ID: "1", URL: "a"}, eager, "[{[plain] []} {[owned owned-0 owned-1 plain-0] []}]"},
		"misplaced":    {Member{ID: "1", URL: "a", Jobs: owned[1:2]}, incremental, "[{[plain plain-0] [owned-0]} {[owned owned-1] []}]"},
		"both confine": {Member{ID: "1", URL: "a", RunsOwned: true}, incremental, "[{[owned owned-0 plain-0] []} {[owned-1 plain] []}]"},
	} {
		round := Round{Members: []Member{c.first, {ID: "2", URL: "b", RunsOwned: true}}, Configured: configured}
		if got := fmt.Sprint(KeepOwnedApart(round, isOwned, c.compute).Changes); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestMarkOfOwnersFollowsTheFieldsOfEachVersion(t *testing.T) {
	for version := V0; version <= V2; version++ {
		plain := Metadata{URL: "w", Current: &Assignment{}}.Encode(version)
		marked := Metadata{URL: "w", Current: &Assignment{}, RunsOwned: true}.Encode(version)
		if string(marked) != string(plain)+"\x01" {
			t.Errorf("version %d: %q does not extend %q", version, marked, plain)
		}
		for data, want := range map[string]bool{string(plain): false, string(marked): true} {
			if m, err := DecodeMetadata([]byte(data)); err != nil || m.RunsOwned != want {
				t.Errorf("version %d: %q gives %+v, %v", version, data, m, err)
			}
		}
	}
}
