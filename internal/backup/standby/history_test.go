package standby

import (
	"reflect"
	"testing"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestAPartitionContinuesOnlyInItsOwnHistory(t *testing.T) {
	first := []state.Extent{{Copy: 1}}
	truncated := []state.Extent{{Copy: 1}, {Copy: 2, From: 8}}
	renewed := []state.Extent{{Copy: 2}, {Copy: 1, From: 8}}
	for _, c := range []struct {
		name            string
		imported, saved []state.Extent
		next, end       kafka.Offset
		want            bool
	}{
		{name: "the standby is behind", imported: first, saved: first, next: 9, end: 10, want: true},
		{name: "the standby is at the point's end", imported: first, saved: first, next: 10, end: 10, want: true},
		{name: "the standby is past the point's end", imported: first, saved: first, next: 11, end: 10},
		{name: "the log was truncated", imported: first, saved: truncated, next: 9, end: 10},
		{name: "the copy was renewed", imported: first, saved: renewed, next: 9, end: 10, want: true},
		{name: "the standby has saved no copy", saved: first, next: 9, end: 10},
		{name: "the point has no copy", imported: first, next: 9, end: 10},
	} {
		p := partition{extents: c.imported, next: c.next}
		if got := p.continuesIn(state.Partition{Extents: c.saved, End: c.end}); got != c.want {
			t.Errorf("%s: continues is %t", c.name, got)
		}
	}
}

func TestAPartitionReadsAReplacedCopyUntilItHasPassedTheRenewal(t *testing.T) {
	first := []state.Extent{{Copy: 1}}
	renewed := []state.Extent{{Copy: 2}, {Copy: 1, From: 8}}
	for _, c := range []struct {
		name            string
		imported, saved []state.Extent
		next            kafka.Offset
		want            bool
	}{
		{name: "within the renewed offsets", imported: first, saved: renewed, next: 7, want: true},
		{name: "at their end", imported: first, saved: renewed, next: 8},
		{name: "loaded from the renewed copy", imported: renewed, saved: renewed, next: 7},
		{name: "the point has no copy", imported: first, next: 7},
	} {
		p := partition{extents: c.imported, next: c.next}
		if got := p.readsReplacedCopy(state.Partition{Extents: c.saved}); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}

func TestRenewedCopiesAreAdoptedOnlyWhenTheyAreNotNeeded(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.backUp()
	p.followWithStatus()
	first := []state.Extent{{Copy: 1}}
	renewed := []state.Extent{{Copy: 2}, {Copy: 1, From: 8}}
	point := state.Point{State: state.New()}
	point.Topics[ordersID] = state.Topic{Partitions: 3, Kind: state.Copied}
	orders := &topic{Name: "orders", ID: kafka.UUID{8}, source: ordersID,
		partitions: []*partition{{next: 7}, {next: 8}, {next: 8, awaitsReload: true}}}
	for number, part := range orders.partitions {
		part.name.Partition = int32(number)
		part.source = state.PartitionID{Topic: ordersID, Partition: int32(number)}
		part.extents = first
		point.Partitions[part.source] = state.Partition{Extents: renewed}
	}
	// A promotion recognizes a released topic by its saved id, so a topic without records is saved too.
	empty := &topic{Name: "empty", ID: kafka.UUID{9}, source: auditID}
	r := &round{session: p.openSession(), point: point, current: []*topic{orders, empty}}
	check(t, r.adoptRenewedCopies(t.Context()))
	want := map[int32][]state.Extent{0: first, 1: renewed, 2: first}
	if saved := r.saved.topics; !reflect.DeepEqual(saved["orders"].Extents, want) || saved["empty"].ID != state.ID(empty.ID) {
		t.Errorf("the saved topics are %v", saved)
	}
}
