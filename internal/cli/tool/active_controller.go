package tool

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/kafka"
)

// errNoActiveController is the state of a quorum during an election.
var errNoActiveController = errors.New("the quorum has no active controller")

// activeProbeTimeout bounds the first contact with the active controller. The request
// itself may take much longer, as when a voter is added.
const activeProbeTimeout = 5 * time.Second

// RequestActive sends a request to the active controller, or to a broker that forwards it.
// With --bootstrap-controller it follows a change of the active controller until ctx ends.
func (d *AdminConn) RequestActive(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if !d.Controllers {
		return d.Request(ctx, req)
	}
	var reason error
	for {
		resp, err := d.tryActive(ctx, req)
		if !errors.Is(err, errNoActiveController) && !isUnreachable(err) {
			return resp, AsUnsupported(req, err)
		}
		if reason == nil || ctx.Err() == nil {
			reason = err
		}
		if d.active != nil {
			d.active.Close()
			d.active = nil
		}
		d.IO.Progressf("waiting for the active controller")
		if !Sleep(ctx, ClusterPause) {
			return nil, &Failure{kafka.ErrRequestTimedOut.Exception(), fmt.Sprintf("Timed out waiting for the active controller: %s", reason)}
		}
	}
}

func (d *AdminConn) tryActive(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if d.active == nil {
		address, err := firstSeed(ctx, d.Client, activeControllerAddress)
		if err != nil {
			return nil, err
		}
		if d.active, err = d.dial(address); err != nil {
			return nil, err
		}
		// A frozen controller is still named as active until the others elect a new one.
		probe, cancel := context.WithTimeout(ctx, activeProbeTimeout)
		defer cancel()
		if _, err := Reach(probe, d.active); err != nil {
			return nil, err
		}
	}
	resp, err := d.active.SeedBrokers()[0].Request(ctx, req)
	if err == nil && isFromStandby(resp) {
		return nil, errNoActiveController
	}
	return resp, err
}

// activeControllerAddress asks one controller where the active one listens.
func activeControllerAddress(ctx context.Context, seed *kgo.Broker) (string, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.EndpointType = 2
	resp, err := req.RequestWith(ctx, seed)
	if err != nil {
		return "", AsUnsupported(req, err)
	}
	if err := CodeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return "", err
	}
	for _, n := range resp.Brokers {
		if n.NodeID == resp.ControllerID {
			return net.JoinHostPort(n.Host, strconv.Itoa(int(n.Port))), nil
		}
	}
	return "", errNoActiveController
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
	return slices.Contains(codes, int16(kafka.ErrNotController)) || slices.Contains(codes, int16(kafka.ErrNotLeaderOrFollower))
}
