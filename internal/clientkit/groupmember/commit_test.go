package groupmember

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestOffsetsAreCommittedWhole(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("orders", 2), kafkatest.Topic("bills", 1)).Addr()
	m, first := alone(t, config(addr))
	want := client.Offsets{
		orders:                          client.At(0),
		{Topic: "orders", Partition: 1}: {Offset: 5, LeaderEpoch: new(int32(2)), Metadata: "stream time"},
		{Topic: "bills"}:                client.At(7),
	}
	check(t, m.Commit(t.Context(), first.Generation, want))
	got, err := admin(t, addr).ListConsumerGroupOffsets(t.Context(), "g")
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
}

func TestAFatalErrorOfAnyPartitionFailsTheCommit(t *testing.T) {
	for fatal := range 3 {
		partitions := make([]kmsg.OffsetCommitResponseTopicPartition, 3)
		partitions[fatal].ErrorCode = kerr.TopicAuthorizationFailed.Code
		partitions[(fatal+1)%3].ErrorCode = kerr.NotCoordinator.Code
		wantError(t, commitError(&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{Partitions: partitions}}}), kerr.TopicAuthorizationFailed)
	}
}

// ILLEGAL_GENERATION leaves the member its id, so only the generation tells the memberships apart.
func TestAGenerationFromBeforeALossIsNotToldToRetry(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("orders", 1)).Addr()
	m, first := alone(t, config(addr))
	// A second join in the member's name starts a generation that the member does not know.
	joined, err := m.sendJoin(t.Context(), m.joinRequest(first.Generation.MemberID, "test", []Protocol{{Name: "p", Metadata: []byte("other")}}))
	check(t, err)
	if joined.Generation == first.Generation.GenerationID {
		t.Fatal("no generation has begun")
	}
	event := testwait.Receive(t, "an event of the member", m.Events())
	if _, ok := event.(Rebalance); ok { // a heartbeat came during the join
		event = testwait.Receive(t, "an event of the member", m.Events())
	}
	wantError(t, event.(Lost).Err, kerr.IllegalGeneration)
	wantError(t, m.Commit(t.Context(), first.Generation, at(1)), client.ErrCommitFailed)
	join(t, m, "a")
	second := assigned(t, m, "a/1")
	wantError(t, m.Commit(t.Context(), first.Generation, at(1)), client.ErrCommitFailed)
	check(t, m.Commit(t.Context(), second.Generation, at(2)))
}
