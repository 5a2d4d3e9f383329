package node

import (
	"errors"
	"fmt"
	"time"

	"barnabas/internal/broker/producerid"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/protocol/signals"
	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// defaultControllerTimeout replaces a controller.socket.timeout.ms that is not positive.
	defaultControllerTimeout = 30 * time.Second
	// ownQueueLimit is ample for senders that keep one request in flight.
	ownQueueLimit = 64
	// Forwarded requests have several connections, because one that adds a voter or waits
	// for a large commit blocks its connection. Beyond the queue limit they fail at once.
	forwardingConnections = 4
	forwardingQueueLimit  = 10_000
)

// findController says where the active controller is.
func (n *shared) findController() (address string, local bool) {
	if guess := n.guessedController.Load(); guess != nil {
		return *guess, false
	}
	leader, _, address := n.quorum.Leader()
	// A sole voter is the only candidate, also while it is still electing itself.
	return address, n.serveLocal != nil && (leader == n.config.Node.ID || (leader == kafka.NoBroker && n.soleVoter()))
}

// controllerVersions returns what the active controller serves, or nil if that is this process or
// none has responded yet.
func (n *shared) controllerVersions() []wire.VersionRange {
	if _, local := n.findController(); local {
		return nil
	}
	return n.remoteVersions.Load()
}

func (n *shared) hasController() bool {
	leader, _, _ := n.quorum.Leader()
	return leader != kafka.NoBroker
}

// controllerTimeout bounds a request to the controller that its sender repeats anyway.
func (n *shared) controllerTimeout() time.Duration {
	if d := n.config.Network.ControllerSocketTimeout; d > 0 {
		return d
	}
	return defaultControllerTimeout
}

// newChannel returns a channel to the active controller that the node closes when it stops.
// It is called only while the node is assembled.
func (n *shared) newChannel(connections, queueLimit int) *peer.ControllerChannel {
	return n.newChannelWith(n.peers, connections, queueLimit)
}

// newHeartbeatChannel returns the channel of a broker's heartbeats. Its client id shows the
// controller that this broker takes part in handovers.
func (n *shared) newHeartbeatChannel() *peer.ControllerChannel {
	o := n.peers
	o.ClientID = fmt.Sprintf("%s%d", signals.HeartbeatClientPrefix, n.config.Node.ID)
	return n.newChannelWith(o, 1, ownQueueLimit)
}

func (n *shared) newChannelWith(o peer.Options, connections, queueLimit int) *peer.ControllerChannel {
	c := peer.NewControllerChannel(peer.ControllerOptions{
		Options: o, Find: n.findController, Local: n.serveLocal, Connections: connections, QueueLimit: queueLimit,
		Versions: &n.remoteVersions,
	})
	n.channels = append(n.channels, c)
	return c
}

// send sends a request on a channel and gives done the response in its own type.
func send[R kmsg.Response](c *peer.ControllerChannel, req kmsg.Request, timeout time.Duration, done func(R, error)) {
	c.Send(req, timeout, func(resp kmsg.Response, err error) {
		typed, _ := resp.(R)
		done(typed, err)
	})
}

// CreateTopics sends the request to the active controller with the node's own authority, for a
// program that embeds the node. The topics may not be in Image yet when it returns.
func (n *Node) CreateTopics(req *kmsg.CreateTopicsRequest) (resp *kmsg.CreateTopicsResponse, err error) {
	if n.broker == nil {
		return nil, errors.New("the node is not a broker")
	}
	done := make(chan struct{})
	send(n.broker.toController.background, req, n.controllerTimeout(), func(r *kmsg.CreateTopicsResponse, e error) {
		resp = r
		err = e
		close(done)
	})
	<-done
	return resp, err
}

// controllerClient is the active controller as a broker sees it. Each kind of traffic has
// its own channel, so that a heartbeat never waits behind another request.
type controllerClient struct {
	heartbeats, partitions, background, forwarding *peer.ControllerChannel
	// heartbeatTimeout leaves time for a second attempt within the session.
	heartbeatTimeout time.Duration
	timeout          time.Duration // of the other requests
	hasLeaderAcks    func() bool
}

func newControllerClient(n *shared, hasLeaderAcks func() bool) *controllerClient {
	return &controllerClient{
		heartbeats: n.newHeartbeatChannel(), partitions: n.newChannel(1, ownQueueLimit), background: n.newChannel(1, ownQueueLimit),
		forwarding:       n.newChannel(forwardingConnections, forwardingQueueLimit),
		heartbeatTimeout: n.config.Lifecycle.SessionTimeout / 2, timeout: n.controllerTimeout(), hasLeaderAcks: hasLeaderAcks,
	}
}

// RegisterBroker implements membership.Controller.
func (c *controllerClient) RegisterBroker(req *kmsg.BrokerRegistrationRequest, done func(*kmsg.BrokerRegistrationResponse, error)) {
	send(c.heartbeats, req, c.heartbeatTimeout, done)
}

// BrokerHeartbeat implements membership.Controller.
func (c *controllerClient) BrokerHeartbeat(req *kmsg.BrokerHeartbeatRequest, done func(*kmsg.BrokerHeartbeatResponse, error)) {
	if !c.hasLeaderAcks() {
		signals.NoLeaderAcks.Set(&req.UnknownTags)
	}
	send(c.heartbeats, req, c.heartbeatTimeout, done)
}

// AssignReplicasToDirs reports in which log directories replicas are stored.
func (c *controllerClient) AssignReplicasToDirs(req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error)) {
	send(c.background, req, c.timeout, done)
}

// AlterPartition implements replica.Controller. done gets its own goroutine: it takes partition
// locks, which are held during disk writes, and a controller in this process would wait for it.
func (c *controllerClient) AlterPartition(req *kmsg.AlterPartitionRequest, done func(*kmsg.AlterPartitionResponse, error)) {
	send(c.partitions, req, c.timeout, func(resp *kmsg.AlterPartitionResponse, err error) { go done(resp, err) })
}

func (n *broker) producerIDFloor() kafka.ProducerID {
	return kafka.ProducerID(n.effective.Load().Producers.IDFloor)
}

// allocateProducerIDs asks the controller for a block of ids.
func (n *broker) allocateProducerIDs(done func(producerid.Block, kafka.ErrorCode)) {
	req := kmsg.NewPtrAllocateProducerIDsRequest()
	req.BrokerID, req.BrokerEpoch = int32(n.config.Node.ID), int64(n.brokerEpoch())
	send(n.toController.background, req, n.toController.timeout, func(r *kmsg.AllocateProducerIDsResponse, err error) {
		if err != nil {
			done(producerid.Block{}, kafka.ErrRequestTimedOut)
			return
		}
		done(producerid.Block{First: kafka.ProducerID(r.ProducerIDStart), Len: r.ProducerIDLen}, kafka.ErrorCode(r.ErrorCode))
	})
}
