package state

import (
	"reflect"
	"testing"

	"barnabas/internal/protocol/kafka"
)

var orders = PartitionID{Topic: ID{1}, Partition: 2}

func stateWith(kind Kind, p Partition) *State {
	s := New()
	s.Topics[orders.Topic] = Topic{Name: "orders", Kind: kind}
	s.Partitions[orders] = p
	return s
}

func piece(number Copy, from, to kafka.Offset) Piece {
	return Piece{PartitionID: orders, Copy: number, From: from, To: to}
}

func TestCloneHasMapsOfItsOwn(t *testing.T) {
	original := New()
	clone := reflect.ValueOf(original.Clone()).Elem()
	for _, table := range clone.Fields() {
		if table.Kind() == reflect.Map {
			table.SetMapIndex(reflect.Zero(table.Type().Key()), reflect.Zero(table.Type().Elem()))
		}
	}
	if !reflect.DeepEqual(original, New()) {
		t.Errorf("the original has become %+v", original)
	}
}

func TestTopicNamed(t *testing.T) {
	s := stateWith(Copied, Partition{})
	s.Deleted[ID{2}] = Deleted{Name: "gone"}
	if id, topic, found := s.TopicNamed("orders"); !found || id != orders.Topic || topic.Kind != Copied {
		t.Errorf("got %v, %+v, %v", id, topic, found)
	}
	if _, _, found := s.TopicNamed("gone"); found {
		t.Error("a deleted topic is found")
	}
}

func TestMissing(t *testing.T) {
	for want, p := range map[int64]Partition{
		0: {Start: 20, End: 20, Wanted: 10},
		3: {Start: 2, End: 7, Wanted: 10},
		4: {Start: 6, Wanted: 10},
	} {
		if got := p.Missing(); got != want {
			t.Errorf("%+v lacks %d offsets, want %d", p, got, want)
		}
	}
}

func TestRestoredAndNeededPieces(t *testing.T) {
	p := Partition{Start: 15, End: 35, Extents: []Extent{{Copy: 1}, {Copy: 4, From: 10}, {Copy: 2, From: 30}, {Copy: 3, From: 40}}}
	p.Progress = Progress{Copied: 50, Recopy: &Recopy{Copy: 5, Next: 25, Until: 45}}
	s := stateWith(Copied, p)
	if got, want := s.Restored(orders, 20), []Piece{piece(4, 20, 30), piece(2, 30, 35)}; !reflect.DeepEqual(got, want) {
		t.Errorf("restored: %v, want %v", got, want)
	}
	if got, want := p.Growing(orders), []Piece{piece(3, 40, 50), piece(5, 0, 25)}; !reflect.DeepEqual(got, want) {
		t.Errorf("growing: %v, want %v", got, want)
	}
	needs := s.Needs()
	for _, want := range []Piece{piece(1, 10, 10), piece(4, 15, 30), piece(2, 30, 40), piece(3, 40, 50), piece(5, 0, 25), piece(6, 0, 0)} {
		if got := needs.Of(piece(want.Copy, 0, 100)); got != want {
			t.Errorf("needed: %v, want %v", got, want)
		}
	}
}

func TestOffsetsWithoutAnExtentAreNotSkipped(t *testing.T) {
	p := Partition{Start: 5, End: 20, Extents: []Extent{{Copy: 1, From: 10}}}
	if got, want := stateWith(Copied, p).Restored(orders, 0), []Piece{piece(NoCopy, 5, 10), piece(1, 10, 20)}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := stateWith(Tiered, Partition{End: 20}).Restored(orders, 0); got != nil {
		t.Errorf("a tiered partition has %v", got)
	}
}
