package groups

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
)

func TestOnlyAGroupWithMembersLagAndNoCommitsIsStuck(t *testing.T) {
	waiting := progress{committed: 5, lag: 3, active: true}
	for _, c := range []struct {
		first, second progress
		stuck         bool
	}{
		{waiting, progress{committed: 5, lag: 9, active: true}, true},
		{waiting, progress{committed: 6, lag: 9, active: true}, false},
		{waiting, progress{committed: 5, lag: 9, active: false}, false},
		{progress{committed: 5, lag: 0, active: true}, waiting, false}, // the records may have just arrived
		{progress{committed: 5, lag: 3, active: false}, waiting, false},
	} {
		var h history
		start := time.Unix(1000, 0)
		h.record("g", start, c.first)
		if early := h.record("g", start.Add(stuckAfter-time.Second), c.first); early != 0 {
			t.Errorf("%+v is stuck after %s", c, early)
		}
		if got := h.record("g", start.Add(stuckAfter), c.second); (got > 0) != c.stuck {
			t.Errorf("%+v: stuck for %s", c, got)
		}
	}
}

func TestHistoryIsBoundedAndCoversTheWholeTime(t *testing.T) {
	var h history
	now := time.Unix(1000, 0)
	for i := range 5000 {
		now = now.Add(sampleInterval)
		if i == 2500 {
			now = now.Add(maxGap)
		}
		h.record("g", now, progress{lag: int64(i)})
	}
	s := h.series("g")
	if last := len(s.Lag) - 1; last != maxSamples || *s.Lag[0] != 0 || *s.Lag[last] != 4999 || !slices.Contains(s.Lag, nil) || !slices.IsSorted(s.Times) {
		t.Fatalf("%d values at %v", len(s.Lag), s.Times)
	}
	for i := range s.Times[1:] {
		if s.Times[i+1]-s.Times[i] > 400 {
			t.Errorf("no sample between %v and %v", s.Times[i], s.Times[i+1])
		}
	}
	for i := range 2 * maxTracked {
		h.record(fmt.Sprint(i), now, progress{})
	}
	h.reserve("opened")
	h.record("opened", now, progress{})
	if len(h.tracks) != maxTracked || len(h.series("opened").Lag) != 1 {
		t.Errorf("%d groups are tracked, and the opened one has %v", len(h.tracks), h.series("opened"))
	}
	h.record("later", now.Add(2*maxGap), progress{})
	if len(h.tracks) != 1 {
		t.Errorf("%d groups remain that nobody looks at", len(h.tracks)-1)
	}
}

func TestFindings(t *testing.T) {
	at := func(committed, start, stable, end int64) []Partition {
		return []Partition{{Topic: "t", Committed: &committed, Start: &start, LastStable: &stable, End: &end, Lag: new(end - committed), next: &committed}}
	}
	busy := Member{ClientID: "a", Assignment: map[string][]int32{"t": {0}}}
	for want, g := range map[string]Group{
		"":                                     {Members: []Member{busy}, Partitions: at(2, 0, 7, 9)},
		"Partitions have no leader":            {Partitions: []Partition{{Leaderless: true}}},
		"Unread records may have been deleted": {Partitions: at(2, 5, 9, 9)},
		"An open transaction blocks reading":   {Partitions: []Partition{{heldUp: true}}},
		"Records may be skipped":               {Partitions: []Partition{{beyondEnd: true}}},
		"The group is rebalancing":             {Members: []Member{{Revoking: 1}}},
		"No consumer is running":               {Lag: new(int64(1)), Partitions: at(8, 0, 9, 9)},
		"Members are idle":                     {Members: []Member{busy, {}}},
	} {
		g.Type = "Consumer"
		g.State = "Stable"
		g.Protocol = "consumer"
		var titles []string
		for _, f := range findings(g, 0) {
			titles = append(titles, f.Title)
		}
		if got := strings.Join(titles, "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := findings(Group{Type: "Classic", Members: []Member{busy}, Partitions: at(2, 0, 9, 9)}, time.Minute); len(got) != 1 || !strings.Contains(got[0].Text, "1m0s. Check the members that own t-0") {
		t.Errorf("a stuck group: %v", got)
	}
}

func TestLagInATopicThatNoMemberReadsIsNotOwed(t *testing.T) {
	current := client.TopicPartition{Topic: "current"}
	former := client.TopicPartition{Topic: "former"}
	committed := offsetMap{current: 5, former: 1}
	reader := []client.MemberDescription{{Assignment: []client.TopicPartition{current}}}
	for name, c := range map[string]struct {
		members []client.MemberDescription
		end     int64
		want    bool
	}{
		"caught up": {reader, 5, false}, "behind": {reader, 6, true}, "no members": {nil, 6, false},
		"rebalancing": {[]client.MemberDescription{{}}, 5, true},
	} {
		if got := owesProgress(c.members, committed, offsetMap{current: c.end, former: 9}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestLagWithoutRecordsIsNotOwed(t *testing.T) {
	p := client.TopicPartition{Topic: "t"}
	for _, members := range [][]client.MemberDescription{{{Assignment: []client.TopicPartition{p}}}, {{}}} {
		if owesProgress(members, offsetMap{p: 6}, offsetMap{p: 6}) {
			t.Errorf("%+v owe progress", members)
		}
	}
}
