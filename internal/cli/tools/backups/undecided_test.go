package backups

import (
	"strings"
	"testing"
	"time"

	"barnabas/internal/backup/state"
)

func TestARestoreNamesUndecidedTransactionsAndAnExactPoint(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1)
	old.create("clicks", 1)
	old.write("orders", "a")
	old.copyAll()
	for _, groups := range [][]string{nil, {"billing"}} {
		old.amendPoint(func(point *state.Point) {
			point.Began = point.Began.Add(time.Second)
			point.Ended = point.Ended.Add(time.Second)
			point.Cluster.Undecided = &state.Undecided{Topics: []string{"orders"}, Groups: groups}
		})
	}
	s := startPlainSite(t)
	s.restore(old, "--topic clicks", 0)
	if out := s.restore(old, "--generation 1", 0); strings.Contains(out, "Barnabas 0.4") {
		t.Errorf("the plan takes the point for one of 0.4:\n%s", out)
	}
	s.restore(old, "--execute", 2, "LOSS: Transactions committed", "parts: orders.", "(groups: billing)", "--generation 1 has whole transactions, and is 2s older")
	s.wantRecords("orders", "0:a")
}

func TestAPointOf04IsNotTakenForExact(t *testing.T) {
	t.Parallel()
	old := startPlainSite(t)
	old.create("orders", 1)
	old.write("orders", "a")
	old.copyAll()
	old.amendPoint(func(point *state.Point) { point.Cluster.Undecided = nil })
	s := startPlainSite(t)
	s.restore(old, "", 0, "Barnabas 0.4 wrote this restore point")

	// 0.4 left out the offsets of a transaction if its producer had an open part.
	old.amendPoint(func(point *state.Point) {
		topic, _, _ := point.TopicNamed("orders")
		output := point.Partitions[state.PartitionID{Topic: topic}]
		output.Transactions = []state.Transaction{{Producer: 7, First: 1}}
		point.Partitions[state.PartitionID{Topic: topic}] = output
		commit := state.Commit{Group: "billing", Topic: "input"}
		point.Topics[state.ID{1}] = state.Topic{Name: "__consumer_offsets", Partitions: 1, Kind: state.Followed}
		point.Partitions[state.PartitionID{Topic: state.ID{1}}] = state.Partition{Transactions: []state.Transaction{{Producer: 7, Committed: true, Commits: []state.Commit{commit}}}}
	})
	s.restore(old, "", 2, "parts: orders.", "(groups: billing)")
}
