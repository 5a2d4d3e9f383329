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
		"beyond the end":  {committed: client.Offsets{read: client.At(2), emptied: client.At(500)}, want: LagBound{MinLag: 7, LagIncomplete: true, BeyondEnd: 1}},
		"at the end":      {committed: client.Offsets{read: client.At(9)}},
		"no records":      {assigned: []client.TopicPartition{emptied}},
	} {
		if got := l.lagBound(c.committed, []client.MemberDescription{{Assignment: c.assigned}}); got != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestAnUnknownLagSortsAsTheWorst(t *testing.T) {
	rows := []Row{
		{ID: "unknown", MinLag: 1, LagIncomplete: true},
		{ID: "large", Lag: new(int64(900)), MinLag: 900},
		{ID: "uncommitted", Lag: new(int64(0)), LagIncomplete: true},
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

func TestACommitAmongUnusedOffsetsIsNotBeyondTheEnd(t *testing.T) {
	p := client.TopicPartition{Topic: "t"}
	l := logs{ends: offsetMap{p: 6}, gaps: adminops.Gaps{"t": {0: {{First: 6, End: 500}}}}}
	if l.isBeyondEnd(p, 500) || !l.isBeyondEnd(p, 501) {
		t.Errorf("500: %t, 501: %t", l.isBeyondEnd(p, 500), l.isBeyondEnd(p, 501))
	}
}

func TestOnlyATransactionThatLastsHoldsAGroupUp(t *testing.T) {
	var w transactionWatch
	warns := func(stable int64, after time.Duration) bool {
		g := Group{Members: []Member{{}}, Partitions: []Partition{{Topic: "t", Committed: &stable, LastStable: &stable, End: new(stable + 2)}}}
		w.markHeldUp(g.Partitions, time.Unix(1, 0).Add(after))
		return len(findings(g, 0)) > 0
	}
	for i := range 5 {
		if warns(int64(i), time.Duration(i)*heldUpAfter) {
			t.Errorf("a warning about an advancing group, at offset %d", i)
		}
	}
	if warns(4, 5*heldUpAfter-time.Second) || !warns(4, 5*heldUpAfter) {
		t.Error("the warning does not begin after heldUpAfter")
	}
}
