package groups

import (
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
)

func TestALagThatLacksAPartitionIsALowerBound(t *testing.T) {
	read := client.TopicPartition{Topic: "t"}
	offline := client.TopicPartition{Topic: "t", Partition: 1}
	emptied := client.TopicPartition{Topic: "t", Partition: 2}
	deleted := client.TopicPartition{Topic: "deleted"}
	l := logs{leaders: adminops.Leaders{read: 1, offline: -1, emptied: 1}, starts: offsetMap{emptied: 4}, ends: offsetMap{read: 9, emptied: 4}}
	for name, c := range map[string]struct {
		committed client.Offsets
		assigned  []client.TopicPartition
		want      LagBound
	}{
		"offline":         {committed: client.Offsets{read: client.At(2), offline: client.At(1)}, want: LagBound{MinLag: 7, LagIncomplete: true}},
		"a deleted topic": {committed: client.Offsets{read: client.At(2), deleted: client.At(1)}, want: LagBound{MinLag: 7}},
		"uncommitted":     {assigned: []client.TopicPartition{read, offline}, want: LagBound{LagIncomplete: true, Uncommitted: 2}},
		"no records":      {assigned: []client.TopicPartition{emptied}},
	} {
		if got := l.lagBound(c.committed, []client.MemberDescription{{Assignment: c.assigned}}); got != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestAnUnknownLagSortsAsTheWorst(t *testing.T) {
	rows := []Row{
		{ID: "unknown", LagBound: LagBound{MinLag: 1, LagIncomplete: true}},
		{ID: "large", Lag: new(int64(900)), LagBound: LagBound{MinLag: 900}},
		{ID: "uncommitted", Lag: new(int64(0)), LagBound: LagBound{LagIncomplete: true}},
		{ID: "none", Lag: new(int64(0))},
	}
	sortRows(rows, "lag")
	if got := rows[0].ID + " " + rows[1].ID + " " + rows[2].ID + " " + rows[3].ID; got != "none uncommitted large unknown" {
		t.Error(got)
	}
}

func TestTheMembersAreNotBlamedForAnOpenTransaction(t *testing.T) {
	at := new(int64(7))
	g := Group{Members: []Member{{}}, Partitions: []Partition{{Topic: "t", Committed: at, next: at, LastStable: at, End: new(int64(9))}}}
	if got := findings(g, time.Minute)[0].Text; !strings.HasSuffix(got, "It waits for an open transaction.") {
		t.Error(got)
	}
}
