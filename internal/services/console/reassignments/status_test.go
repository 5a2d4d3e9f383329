package reassignments

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
)

// replacingThree is the move from 3,1,2 to 4,1,2.
func replacingThree() client.PartitionReassignment {
	return client.PartitionReassignment{Replicas: []int32{4, 1, 2, 3}, Adding: []int32{4}, Removing: []int32{3}}
}

func TestAMoveSaysWhyItStandsStill(t *testing.T) {
	type state = kmsg.MetadataResponseTopicPartition
	all := []int32{1, 2, 3, 4}
	for want, c := range map[string]struct {
		state state
		live  []int32
	}{
		"":                                   {state{Leader: 3, ISR: []int32{3, 1}}, []int32{1, 3, 4}},
		"broker 4 is down":                   {state{Leader: 3, ISR: []int32{3, 1, 2}}, []int32{1, 2, 3}},
		"broker 2 is down":                   {state{Leader: 3, ISR: []int32{3, 1, 4}}, []int32{1, 3, 4}},
		"the replica on broker 4 is offline": {state{Leader: 3, ISR: []int32{3}, OfflineReplicas: []int32{4}}, all},
		"there is no leader to copy from":    {state{Leader: -1}, all},
	} {
		if got := obstacle(replacingThree(), c.state, c.live); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestThePreviousOrderIsKnownOnlyForTheMoveThatWasStarted(t *testing.T) {
	for name, c := range map[string]struct {
		from, to, want []int32
	}{
		"the same move":  {[]int32{3, 1, 2}, []int32{4, 1, 2}, []int32{3, 1, 2}},
		"another target": {[]int32{3, 1, 2}, []int32{5, 1, 2}, []int32{1, 2, 3}},
		"another origin": {[]int32{5, 1, 2}, []int32{4, 1, 2}, []int32{1, 2, 3}},
		"a wider origin": {[]int32{3, 1, 2, 5}, []int32{4, 1, 2}, []int32{1, 2, 3}},
	} {
		var started startedMoves
		started.remember([]Move{{Topic: "t", From: c.from, To: c.to}})
		got, known := started.afterCancel(client.TopicPartition{Topic: "t"}, replacingThree())
		if !slices.Equal(got, c.want) || known != slices.Equal(c.want, c.from) {
			t.Errorf("%s: got %v, %t", name, got, known)
		}
	}
}

// Restoring the order of a partition whose move has just ended would move it back.
func TestAMoveThatHasEndedDoesNotCountAsCancelled(t *testing.T) {
	both := []client.TopicPartition{{Topic: "t"}, {Topic: "t", Partition: 1}}
	ended := errors.Join(&client.ResourceError{Resource: "partition t-0", Err: kerr.NoReassignmentInProgress})
	if got := withoutFailed(slices.Clone(both), ended); !slices.Equal(got, both[1:]) {
		t.Errorf("got %v", got)
	}
	if got := withoutFailed(both, kerr.NoReassignmentInProgress); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}
