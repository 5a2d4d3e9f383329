package client

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// findCoordinator returns the group's coordinator, and looks it up if it is unknown.
// The consumer keeps this cache itself, because franz-go goes on sending some requests to
// a coordinator that is down.
func (c *Consumer) findCoordinator(ctx context.Context) (kmsg.Requestor, error) {
	c.mu.Lock()
	id := c.coordinator
	c.mu.Unlock()
	if id >= 0 {
		return c.engine.Broker(int(id)), nil
	}
	id, err := lookUpCoordinator(ctx, c.engine, coordinatorKey{kind: ofGroup, name: c.group.GroupID})
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.coordinator = id
	c.mu.Unlock()
	return c.engine.Broker(int(id)), nil
}

// lookUpCoordinator returns the broker id of a coordinator.
func lookUpCoordinator(ctx context.Context, broker kmsg.Requestor, key coordinatorKey) (int32, error) {
	request := kmsg.NewPtrFindCoordinatorRequest()
	request.CoordinatorType = int8(key.kind)
	request.CoordinatorKey = key.name // before version 4
	request.CoordinatorKeys = []string{key.name}
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return -1, err
	}
	id := response.NodeID
	code := response.ErrorCode
	if len(response.Coordinators) > 0 {
		id = response.Coordinators[0].NodeID
		code = response.Coordinators[0].ErrorCode
	}
	return id, kerr.ErrorForCode(code)
}

// withCoordinator calls send with the coordinator, once. If the error of send shows that
// the coordinator has moved or is unreachable, the next call looks it up again.
func (c *Consumer) withCoordinator(ctx context.Context, send func(kmsg.Requestor) error) error {
	coordinator, err := c.findCoordinator(ctx)
	if err != nil {
		return err
	}
	err = send(coordinator)
	code, _ := Code(err)
	unreachable := err != nil && code == 0 && !errors.Is(err, context.Canceled)
	if unreachable || errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.RequestTimedOut) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.coordinator = -1
		if unreachable {
			c.metadata.stale = true // its address may have changed
			c.advanceLocked()
		}
	}
	return err
}
