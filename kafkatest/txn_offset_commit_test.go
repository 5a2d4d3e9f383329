package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

// A group coordinator that cannot reach the transaction coordinator must not pass on
// NETWORK_EXCEPTION: librdkafka aborts the transaction for it.
func TestTxnOffsetCommitIsRetriableWhileTheTransactionCoordinatorIsDown(t *testing.T) {
	// The crashed broker stays the leader of its partitions.
	c := StartCluster(t, 3, Topic("a", 1), Config("barnabas.fast.failover.enable", "false"), Config("broker.session.timeout.ms", "600000"),
		Config("offsets.topic.num.partitions", "3"), Config("transaction.state.log.num.partitions", "3"))
	cl := clusterClient(t, c)
	ctx := testwait.Context(t)
	admin := kadm.NewClient(cl)
	find := func(ask func(context.Context, ...string) kadm.FindCoordinatorResponses, key string) kadm.FindCoordinatorResponse {
		var found kadm.FindCoordinatorResponse
		testwait.NoError(t, "the coordinator of "+key, func() error { // the first request creates the internal topic
			found = ask(ctx, key)[key]
			return found.Err
		})
		return found
	}
	down := find(admin.FindTxnCoordinators, "tx")
	up := down
	for i := 0; up.NodeID == down.NodeID; i++ {
		up = find(admin.FindGroupCoordinators, fmt.Sprint("g", i))
	}
	topics, err := admin.ListTopics(ctx, "a")
	if err != nil {
		t.Fatal(err)
	}
	// The client looks the coordinator up again, maybe on a broker that does not know the new topic yet.
	testwait.Until(t, "the group coordinator has loaded", func() bool {
		_, err := admin.FetchOffsets(ctx, up.Name)
		return err == nil
	})
	if err := c.Node(int(down.NodeID)).Crash(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Node(int(up.NodeID)).Crash() }() // a controlled shutdown would wait for the broker that is down
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID = "tx"
	req.Group = up.Name
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "a", TopicID: topics["a"].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, cl.Broker(int(up.NodeID)))
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
		t.Errorf("got %v, want COORDINATOR_LOAD_IN_PROGRESS", err)
	}
}
