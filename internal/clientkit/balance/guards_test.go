package balance

import (
	"errors"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/clientkit/balance/plan"
)

func TestCompleteCopiesAreThoseInSyncOrEligible(t *testing.T) {
	tp := client.TopicPartition{Topic: "t", Partition: 1}
	topic := client.TopicDescription{
		Partitions: []client.PartitionInfo{{InSync: []int32{9}}, {TopicPartition: tp, Replicas: []int32{1, 2, 3, 4}, InSync: []int32{2}}},
		Eligible:   map[int32]client.EligibleLeaders{0: {Replicas: []int32{9}}, 1: {Replicas: []int32{3}, LastKnown: []int32{4}}},
	}
	got := copiesOf(tp, topic, []client.ConfigEntry{
		{Name: "min.insync.replicas", Value: "2"},
		{Name: "unclean.leader.election.enable", Value: "TRUE"},
	})
	if want := (copies{described: true, complete: []int32{2, 3}, minISR: 2, unclean: true}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestAFailedLookUpOfCopiesIsNotTakenForAHiddenTopic(t *testing.T) {
	if err := unlessHidden(errors.Join(kerr.TopicAuthorizationFailed, kerr.RequestTimedOut)); !errors.Is(err, kerr.RequestTimedOut) {
		t.Errorf("the error is %v", err)
	}
}

func TestAMoveStartsOnlyFromThePlannedReplicasToLiveBrokers(t *testing.T) {
	s := &State{Brokers: []Broker{{ID: 3, Live: true}, {ID: 4}}}
	for _, c := range []struct {
		now, target []int32
		starts      bool
	}{
		{now: []int32{1, 2}, target: []int32{1, 3}, starts: true},
		{now: []int32{1, 3}, target: []int32{1, 3}, starts: true},
		{now: []int32{1, 2, 5}, target: []int32{1, 3}},
		{now: []int32{1, 2}, target: []int32{1, 4}},
		{now: []int32{1, 2}, target: []int32{1, 6}},
	} {
		err := checkMove(s, &Partition{Replicas: c.now}, plan.Move{Replicas: []int32{1, 2}, Target: c.target})
		if (err == nil) != c.starts {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
