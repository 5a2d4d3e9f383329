package repair

import (
	"fmt"
	"slices"
	"testing"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// namedPartition has nothing but an id.
type namedPartition struct {
	Partition
	id kafka.TopicIDPartition
}

func (p namedPartition) ID() kafka.TopicIDPartition { return p.id }

// A source that is in sync may overrule the local history of leader epochs.
func TestOnlyReplicasInTheISRAreInSyncSourcesAndComeFirst(t *testing.T) {
	topic := metarec.NewTopicRecord()
	topic.Name = "a"
	topic.TopicID = kafka.UUID{1}
	partition := metarec.NewPartitionRecord()
	partition.TopicID = topic.TopicID
	partition.PartitionID = 0
	partition.Replicas = []kafka.BrokerID{1, 2, 3, 4}
	partition.Directories = make([]kafka.UUID, 4)
	partition.Isr = []kafka.BrokerID{1, 3, 4}
	partition.Leader = 4
	b := image.NewBuilder(image.Empty())
	for _, r := range []metarec.Message{topic, partition} {
		if err := b.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	img, _ := b.Build(image.Position{Offset: 1})
	s := New(Options{Self: 1, Image: func() *image.Image { return img }})
	var p namedPartition
	p.id.ID = topic.TopicID
	var got []string
	for _, source := range s.peersOf(p, nil) {
		got = append(got, fmt.Sprint(source.id, source.InSync()))
	}
	if want := []string{"4 true", "3 true", "2 false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
