package consume_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// blindLeader leads the classic group g and assigns nothing, as one does that lacks the topic's metadata.
type blindLeader struct {
	*testing.T
	client   *kgo.Client
	memberID string
}

// rebalance completes a generation of the group, and returns the number of its members.
func (l *blindLeader) rebalance() int {
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group = "g"
	join.MemberID = l.memberID
	join.SessionTimeoutMillis = int32(testwait.Limit.Milliseconds())
	join.RebalanceTimeoutMillis = join.SessionTimeoutMillis
	join.ProtocolType = "consumer"
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	joined := must(join.RequestWith(testwait.Context(l), l.client))
	l.memberID = joined.MemberID
	if joined.ErrorCode == kerr.MemberIDRequired.Code {
		return l.rebalance()
	}
	check(kerr.ErrorForCode(joined.ErrorCode))
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group = "g"
	sync.MemberID = l.memberID
	sync.Generation = joined.Generation
	sync.ProtocolType = joined.ProtocolType
	sync.Protocol = joined.Protocol
	for _, m := range joined.Members {
		sync.GroupAssignment = append(sync.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{
			MemberID: m.MemberID, MemberAssignment: new(kmsg.ConsumerMemberAssignment).AppendTo(nil)})
	}
	must(sync.RequestWith(testwait.Context(l), l.client)) // It is refused if a member has just joined.
	return len(joined.Members)
}

func (l *blindLeader) leave() {
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group = "g"
	leave.Members = []kmsg.LeaveGroupRequestMember{{MemberID: l.memberID}}
	check(kerr.ErrorForCode(must(leave.RequestWith(testwait.Context(l), l.client)).ErrorCode))
}

func TestAGroupThatAStandbyHasClosedIsRefusedAtOnce(t *testing.T) {
	c := start(t, 1)
	check(c.admin.AlterConfigs(t.Context(), client.ConfigChanges{client.GroupConfigs("g"): {client.Set(kafka.StandbyGroupKey, kafka.GroupFollowed)}}))
	testwait.Until(t, "the key", func() bool { return adminops.CheckGroupOpen(t.Context(), c.admin, "g") != nil })
	if _, stderr, exit := c.run("t", "-g", "g"); exit == 0 || !strings.Contains(stderr, "is in its backup") {
		t.Errorf("the command has ended with %d: %s", exit, stderr)
	}
}

func TestAGroupThatHasAssignedNothingIsNotTheEndOfTheTopic(t *testing.T) {
	c := start(t, 1)
	c.write(0, 1, "a")
	c.expect("a", "-g", "first") // The coordinator has then started.
	leader := &blindLeader{T: t, client: must(kgo.NewClient(kgo.SeedBrokers(c.address)))}
	defer leader.client.Close()
	leader.rebalance()

	printed := make(chan string, 1)
	go func() {
		stdout, stderr, _ := c.run("t", "-g", "g", "-X", "heartbeat.interval.ms=300")
		printed <- stdout + stderr
	}()
	// A member that joins a further generation has not ended at the empty assignment of the one before.
	generations := 0
	testwait.Until(t, "three generations with the command", func() bool {
		if leader.rebalance() == 2 {
			generations++
		}
		return generations == 3 || len(printed) > 0
	})
	leader.leave()
	if got := testwait.Receive(t, "the command's end", printed); got != "a\n" {
		t.Errorf("the command has printed %q", got)
	}
}
