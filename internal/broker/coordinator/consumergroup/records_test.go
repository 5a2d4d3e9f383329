package consumergroup

import (
	"reflect"
	"testing"

	"barnabas/internal/protocol/grouprec"
	"barnabas/internal/protocol/kafka"
)

var someTopic = kafka.UUID{1}

func holdingSince(epoch int32, partitions ...int32) Holding {
	return SinceEpoch(map[kafka.UUID][]int32{someTopic: partitions}, epoch)
}

// replayed is the group that another coordinator loads from the records of a draft.
func replayed(t *testing.T, d *Draft) *Group {
	t.Helper()
	g := New(d.ID)
	for _, r := range d.Records {
		key, err := grouprec.DecodeKey(r.Key)
		if err != nil {
			t.Fatal(err)
		}
		var value grouprec.Message
		if r.Value != nil {
			value, _, err = grouprec.DecodeValue(key.Type(), r.Value)
		}
		if err != nil {
			t.Fatal(err)
		}
		g = g.Apply(key, value)
	}
	return g
}

// A change that Same overlooks is never written.
func TestEachFieldOfAMemberIsComparedAndStored(t *testing.T) {
	text := func(s string) *string { return &s }
	classic := func(metadata string) *Classic {
		return &Classic{SessionTimeout: 5, Protocols: []grouprec.ClassicProtocol{{Name: "range", Metadata: []byte(metadata)}}}
	}
	one := Member{
		ID: "a", Instance: text("i"), Rack: text("r"), ClientID: "c", ClientHost: "h", RebalanceTimeout: 1, Topics: []string{"t"}, Regex: "x",
		Assignor: text("range"), Classic: classic("m"), Epoch: 4, PreviousEpoch: 3, State: Unrevoked, Assigned: holdingSince(2, 0), Revoking: holdingSince(2, 1),
	}
	other := Member{
		Instance: text("j"), Rack: text("s"), ClientID: "d", ClientHost: "k", RebalanceTimeout: 2, Topics: []string{"u"}, Regex: "y",
		Assignor: text("uniform"), Classic: classic("n"), Epoch: 5, PreviousEpoch: 2, State: Unreleased, Assigned: holdingSince(3, 0), Revoking: holdingSince(2, 2),
	}
	for i, field := range reflect.VisibleFields(reflect.TypeFor[Member]()) {
		if !field.IsExported() || field.Name == "ID" {
			continue
		}
		changed := one
		reflect.ValueOf(&changed).Elem().Field(i).Set(reflect.ValueOf(other).Field(i))
		d := Begin(New("g"))
		for _, m := range []*Member{&one, &changed} {
			d.SetMember(m)
			d.SetCurrent(m)
		}
		g := replayed(t, d)
		if changed.Same(&one) || !g.Member("a").Same(&changed) {
			t.Errorf("%s: the change is overlooked, or %+v is stored", field.Name, g.Member("a"))
		}
		for partition := range int32(3) {
			_, revoking := changed.Revoking.Epoch(someTopic, partition)
			if _, held := g.Holder(someTopic, partition); held != (partition == 0 || revoking) {
				t.Errorf("%s: partition %d is held: %v", field.Name, partition, held)
			}
		}
	}
}

// In a compacted log the next holder can come before the record in which the last one lets go.
func TestPartitionStaysWithItsLatestHolder(t *testing.T) {
	d := Begin(New("g"))
	for i, id := range []string{"old", "new"} {
		m := &Member{ID: id, Epoch: int32(2 + i), Assigned: holdingSince(2, 0)}
		d.SetMember(m)
		d.SetCurrent(m)
	}
	d.Remove("old")
	g := replayed(t, d)
	if epoch, held := g.Holder(someTopic, 0); !held || epoch != 3 {
		t.Errorf("held: %v in epoch %d", held, epoch)
	}
}

// Records of older releases do not say when a member got a partition. An earlier epoch must not commit for it.
func TestAssignmentWithoutEpochsCountsFromTheMemberEpoch(t *testing.T) {
	g := New("g").Apply(&grouprec.ConsumerGroupCurrentMemberAssignmentKey{GroupID: "g", MemberID: "a"}, &grouprec.ConsumerGroupCurrentMemberAssignmentValue{
		MemberEpoch: 7, AssignedPartitions: []grouprec.OwnedTopic{{TopicID: someTopic, Partitions: []int32{0}}},
	})
	if got := g.Member("a").Assigned; !got.Equal(holdingSince(7, 0)) {
		t.Errorf("it has %+v", got)
	}
}
