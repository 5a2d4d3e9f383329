package adminconn

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// activeProbeTimeout bounds the first contact with the active controller. The request
// itself may take much longer, as when a voter is added.
const activeProbeTimeout = 5 * time.Second

// maxControllerAddresses bounds the clients that a quorum can make a Conn open.
const maxControllerAddresses = 256

// Controller sends a request to the active controller, or to a broker that forwards it.
// It follows a change of the active controller.
func (c *Conn) Controller(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if !c.Controllers {
		return c.Any(ctx, req)
	}
	return c.ControllerAtLeast(ctx, req, 0, "")
}

// ControllerAtLeast is Controller for a request with a field that older versions would
// drop silently. If the node does not serve that version, nothing is sent and the error is
// UNSUPPORTED_VERSION, which names the feature.
func (c *Conn) ControllerAtLeast(ctx context.Context, req kmsg.Request, version int16, feature string) (kmsg.Response, error) {
	resp, err := retry(ctx, c, "the active controller", func(ctx context.Context) (kmsg.Response, error) {
		node, err := c.controllerOrForwarder(ctx)
		var resp kmsg.Response
		if err == nil {
			resp, err = sendIfServed(ctx, node, req, version, feature)
		}
		if err == nil && isFromStandby(resp) {
			err = errNoActiveController
		}
		if err != nil {
			c.setActive(nil)
		}
		return resp, err
	})
	return resp, Unsupported(req, err)
}

// sendIfServed sends a request if the node serves it in at least a version. franz-go makes no
// such check for controllers, which close the connection on a request that they do not serve.
func sendIfServed(ctx context.Context, node kmsg.Requestor, req kmsg.Request, version int16, feature string) (kmsg.Response, error) {
	versions, err := APIVersionsRequest().RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	switch served := maxVersion(versions, req.Key()); {
	case served < 0:
		return nil, notServed(req)
	case served < version:
		return nil, &Error{Err: kerr.UnsupportedVersion, Message: fmt.Sprintf("The node does not support %s: that needs version %d of %s.", feature, version, kmsg.NameForKey(req.Key()))}
	}
	return node.Request(ctx, req)
}

// maxVersion returns -1 for an API that the node does not serve.
func maxVersion(versions *kmsg.ApiVersionsResponse, key int16) int16 {
	for _, k := range versions.ApiKeys {
		if k.ApiKey == key {
			return k.MaxVersion
		}
	}
	return -1
}

func (c *Conn) controllerOrForwarder(ctx context.Context) (kmsg.Requestor, error) {
	if !c.Controllers {
		return reach(ctx, slices.Concat(c.Engine.SeedBrokers(), c.Engine.DiscoveredBrokers()))
	}
	c.mu.Lock()
	node := c.active
	c.mu.Unlock()
	if node != nil {
		return node, nil
	}
	node, err := firstOf(ctx, c.Engine.SeedBrokers(), c.activeAccordingTo)
	if err != nil {
		return nil, err
	}
	// A frozen controller is still named as active until the others elect a new one.
	probe, cancel := context.WithTimeout(ctx, activeProbeTimeout)
	defer cancel()
	if _, err := node.Request(probe, APIVersionsRequest()); err != nil {
		return nil, err
	}
	c.setActive(node)
	return node, nil
}

func (c *Conn) setActive(node kmsg.Requestor) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.active = node
}

// activeAccordingTo asks one controller for the active one.
func (c *Conn) activeAccordingTo(ctx context.Context, seed kmsg.Requestor) (kmsg.Requestor, error) {
	req := c.describeClusterRequest()
	resp, err := req.RequestWith(ctx, seed)
	if err != nil {
		return nil, Unsupported(req, err)
	}
	if err := ResponseError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	node, err := c.dial(resp, resp.ControllerID)
	if errors.Is(err, errUnknownNode) {
		return nil, errNoActiveController
	}
	return node, err
}

func (c *Conn) controllerByID(ctx context.Context, id int32) (kmsg.Requestor, error) {
	quorum, err := c.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	return c.dial(quorum, id)
}

// dial returns one controller of a quorum. franz-go discovers nodes through Metadata, which
// controllers do not serve, so each address gets a client with the engine's options.
func (c *Conn) dial(quorum *kmsg.DescribeClusterResponse, id int32) (kmsg.Requestor, error) {
	i := slices.IndexFunc(quorum.Brokers, func(n kmsg.DescribeClusterResponseBroker) bool { return n.NodeID == id })
	if i < 0 {
		return nil, errUnknownNode
	}
	address := net.JoinHostPort(quorum.Brokers[i].Host, strconv.Itoa(int(quorum.Brokers[i].Port)))
	c.mu.Lock()
	defer c.mu.Unlock()
	switch cl := c.direct[address]; {
	case c.closed:
		return nil, kgo.ErrClientClosed
	case cl != nil:
		return cl.SeedBrokers()[0], nil
	case len(c.direct) >= maxControllerAddresses:
		return nil, fmt.Errorf("the quorum has advertised more than %d addresses; create a new admin client", maxControllerAddresses)
	}
	cl, err := kgo.NewClient(append(slices.Clone(ClientOf(c.Engine).Opts()), kgo.SeedBrokers(address))...)
	if err != nil {
		return nil, err
	}
	if c.direct == nil {
		c.direct = map[string]Engine{}
	}
	c.direct[address] = NewEngine(cl)
	return cl.SeedBrokers()[0], nil
}

// isFromStandby reports whether a response says that its sender is not the active
// controller. Requests that Raft handles say so with NOT_LEADER_OR_FOLLOWER.
func isFromStandby(resp kmsg.Response) bool {
	var codes []int16
	switch r := resp.(type) {
	case *kmsg.DescribeQuorumResponse:
		codes = append(codes, r.ErrorCode)
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				codes = append(codes, p.ErrorCode)
			}
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, resource := range r.Resources {
			codes = append(codes, resource.ErrorCode)
		}
	case *kmsg.AlterClientQuotasResponse:
		for _, entry := range r.Entries {
			codes = append(codes, entry.ErrorCode)
		}
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		for _, result := range r.Results {
			codes = append(codes, result.ErrorCode)
		}
	case *kmsg.CreateACLsResponse:
		for _, result := range r.Results {
			codes = append(codes, result.ErrorCode)
		}
	case *kmsg.DeleteACLsResponse:
		for _, result := range r.Results {
			codes = append(codes, result.ErrorCode)
		}
	case *kmsg.AddRaftVoterResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.RemoveRaftVoterResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.UnregisterBrokerResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.UnregisterControllerResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.UpdateFeaturesResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.AlterPartitionAssignmentsResponse:
		codes = append(codes, r.ErrorCode)
	case *kmsg.ListPartitionReassignmentsResponse:
		codes = append(codes, r.ErrorCode)
	}
	return slices.Contains(codes, kerr.NotController.Code) || slices.Contains(codes, kerr.NotLeaderForPartition.Code)
}
