package group

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The assignment interval delays the next target, so the member's epoch is still current.
func TestClassicMemberThatMustRevokeIsAskedToRejoin(t *testing.T) {
	const heartbeat = "heartbeat g gen=3 id=" + classicID
	s := stageAfter("topics t=2 u=1; beat g id=n topics=u; time 1s; join g v=3; sync g gen=3 id=" + classicID)
	if got := s.play(heartbeat); got != "NONE" {
		t.Fatalf("before the subscription changes: %s", got)
	}
	metadata := kmsg.ConsumerMemberMetadata{
		Version: 1, Topics: []string{"u"},
		OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: []int32{0, 1}}},
	}
	join := &kmsg.JoinGroupRequest{
		Version: 3, Group: "g", MemberID: classicID, ProtocolType: consumerProtocol, SessionTimeoutMillis: 60_000, RebalanceTimeoutMillis: 60_000,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata.AppendTo(nil)}},
	}
	s.Do(s.Join(s.Now, Client{}, join, func(*kmsg.JoinGroupResponse) {}))
	if got := s.play(heartbeat); got != "REBALANCE_IN_PROGRESS" {
		t.Errorf("afterwards: %s", got)
	}
}
