package balance

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
)

func TestAReassignmentThatEndsDuringTheReadKeepsItsReplicationFactor(t *testing.T) {
	responses := []kmsg.Response{
		&kmsg.ListPartitionReassignmentsResponse{Topics: []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "t",
			Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{{Replicas: []int32{3, 2, 1}, AddingReplicas: []int32{3}, RemovingReplicas: []int32{1}}}}}},
		&kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{3, 2, 1}}}}}},
		&kmsg.ListPartitionReassignmentsResponse{},
	}
	s, err := ReadStateWithReassignments(t.Context(), adminconn.Route(func(context.Context, kmsg.Request) (next kmsg.Response, _ error) {
		next = responses[0]
		responses = responses[1:]
		return next, nil
	}), []string{"t"})
	if err != nil {
		t.Fatal(err)
	}
	if got := s.Partitions[0].Target(); !slices.Equal(got, []int32{3, 2}) {
		t.Errorf("the target is %v", got)
	}
}

func TestOwnThrottlesAreToldFromOthers(t *testing.T) {
	for _, rate := range []int64{MinRate, 50_000_000, MaxRate} {
		if !IsOwnRate(ownRate(rate)) {
			t.Errorf("%s is not recognized", ownRate(rate))
		}
	}
	for _, value := range []string{"", "73", "50000000", "1048576", "9223372036854775807"} {
		if IsOwnRate(value) {
			t.Errorf("%q is taken for an own rate", value)
		}
	}
	for entry, want := range map[string]bool{ownEntry(0, 1): true, ownEntry(10, 0): true, "0:1": false, "10:01": false, "*": false} {
		if _, own := OwnPartition(entry); own != want {
			t.Errorf("%q: own is %v", entry, own)
		}
	}
}
