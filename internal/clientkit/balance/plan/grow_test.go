package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestGrowAddsReplicasInOtherRacks(t *testing.T) {
	brokers := []Broker{{ID: 5, Rack: "c", Role: Kept}, {ID: 4, Rack: "b"}, {ID: 3, Rack: "b"}, {ID: 2, Rack: "a"}, {ID: 1, Rack: "a"}}
	partitions := []Partition{
		{Topic: "t", Number: 1, Replicas: []int32{1}, Size: 10},
		{Topic: "t", Number: 0, Replicas: []int32{1}, Size: 10},
		{Topic: "t", Number: 2, Replicas: []int32{1}, Pinned: true},
		{Topic: "t", Number: 3, Replicas: []int32{2, 1}},
		{Topic: "other", Replicas: []int32{3}},
	}
	p, err := Grow(brokers, partitions, []string{"t"}, 2)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(p.Copies, p.Bytes, p.Brokers[2].Before, p.Brokers[2].After)
	for _, m := range p.Moves {
		got += fmt.Sprint(" ", m.Partition, m.Target)
	}
	if want := "2 20 {1 1 0} {2 1 10} t-0 [1 4] t-1 [1 3]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for factor, want := range map[int]string{1: "can only be raised", 5: "only 4 brokers"} {
		if _, err := Grow(brokers, partitions, []string{"t"}, factor); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("factor %d: %v", factor, err)
		}
	}
}
