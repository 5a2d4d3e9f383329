package node

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/peer"

	"barnabas/internal/base/chans"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The replicas take the response under a partition's lock, which an append holds while it
// waits for the data disk.
func TestTheControllerDoesNotWaitForReplicasThatTakeItsResponse(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir())
	entered := make(chan struct{})
	release := make(chan struct{})
	defer close(release)
	req := kmsg.NewPtrAlterPartitionRequest()
	req.BrokerID = 1
	req.BrokerEpoch = int64(n.broker.brokerEpoch())
	req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: [16]byte{1}}}
	go n.broker.toController.AlterPartition(req, func(*kmsg.AlterPartitionResponse, error) {
		close(entered)
		<-release
	})
	<-entered
	n.create("a", 1, nil)
}

func TestTheControllerDoesNotWaitForDNS(t *testing.T) {
	asked := make(chan struct{})
	release := make(chan struct{})
	noteAsked := sync.OnceFunc(func() { close(asked) })
	system := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = system })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		noteAsked()
		<-release
		return nil, errors.New("no name server")
	}}
	p := newPlan(t, 1, "controller")
	p.start(1)
	defer close(release)

	c := peer.NewClient(p.controllers[1], peer.Options{})
	defer c.Close()
	for _, value := range []string{"slow.invalid:5", "slow.invalid:6"} {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeBroker,
			Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "max.connections.per.ip.overrides", Value: &value}},
		}}
		resp, err := c.Do(testwait.Context(t), req)
		if err != nil || resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode != 0 {
			t.Fatalf("%+v, %v", resp, err)
		}
		testwait.Until(t, "the name is being resolved", func() bool { return chans.IsClosed(asked) })
	}
}
