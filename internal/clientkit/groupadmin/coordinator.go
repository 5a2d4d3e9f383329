package groupadmin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/protocol/adminconn"
)

// errOmitted is the error of a group, topic or partition that a response should have listed.
var errOmitted error = &adminconn.Error{Err: kerr.UnknownServerError, Message: "The response does not include it."}

// coordinator sends requests to the broker that coordinates a group. It does not retry, because
// the group may have moved by then.
type coordinator struct {
	node client.Node
	conn *adminconn.Conn
}

// Request implements kmsg.Requestor.
func (c coordinator) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	response, err := c.conn.Engine.Broker(int(c.node.ID)).Request(ctx, request)
	if adminconn.IsUnreachable(err) && ctx.Err() == nil {
		c.conn.Engine.ForceMetadataRefresh() // The broker may have a new address.
	}
	return response, adminconn.Unsupported(request, err)
}

// callCoordinator repeats a call until the group's coordinator is ready or conn.Timeout has passed.
func callCoordinator[T any](ctx context.Context, conn *adminconn.Conn, group string, call func(context.Context, coordinator) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, conn.Timeout)
	defer cancel()
	var last error
	for {
		var value T
		found, err := findCoordinator(ctx, conn, group)
		if err == nil {
			value, err = call(ctx, found)
		}
		if !isNotReady(err) {
			return value, err
		}
		if last == nil || ctx.Err() == nil { // An attempt that was cut off says less than the one before it.
			last = err
		}
		select {
		case <-time.After(adminconn.RetryPause):
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return value, ctx.Err()
			}
			return value, adminconn.TimedOut("the coordinator", last)
		}
	}
}

func findCoordinator(ctx context.Context, conn *adminconn.Conn, group string) (coordinator, error) {
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorKeys = []string{group}
	response, err := request.RequestWith(ctx, conn.Engine)
	if response == nil || len(response.Coordinators) != 1 {
		if err == nil {
			err = errOmitted
		}
		return coordinator{}, adminconn.Unsupported(request, err)
	}
	found := response.Coordinators[0]
	node := client.Node{ID: found.NodeID, Host: found.Host, Port: found.Port}
	return coordinator{node: node, conn: conn}, adminconn.ResponseError(found.ErrorCode, found.ErrorMessage)
}

// isNotReady reports whether a coordinator is being created, moving, loading or unreachable.
func isNotReady(err error) bool {
	return errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.CoordinatorLoadInProgress) ||
		errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.RequestTimedOut) || adminconn.IsUnreachable(err)
}
