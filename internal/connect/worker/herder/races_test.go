package herder

import (
	"context"
	"fmt"
	"testing"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/store"
)

// waitingContext calls a function when a request first waits.
type waitingContext struct {
	context.Context //nolint:containedctx // it is a context
	onWait          func()
}

func (c *waitingContext) Done() <-chan struct{} {
	if onWait := c.onWait; onWait != nil {
		c.onWait = nil
		onWait()
	}
	return c.Context.Done()
}

func TestTaskIsNotRestartedIfItChangedHandsDuringTheRequest(t *testing.T) {
	c := newStandaloneWithOwners(t)
	n := c.nodes[0]
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	c.awaitStarts("a", 1)
	_, err := n.await(c.ctx, n.settled)
	c.must(err)
	// The request finds its task, and then waits for the end of a rebalance.
	n.update(func(v *view) { v.stable = false })
	ctx := &waitingContext{Context: c.ctx, onWait: func() {
		n.update(func(v *view) { v.stable = true })
		c.expect(c.putAs("", "a", 1, confine.OwnerKey, "pay"), "owner=pay ")
		c.awaitStarts("a", 2)
	}}
	err = n.As("shop").RestartTask(ctx, TaskID{Connector: "a"})
	c.expect(fmt.Sprint(statusOf(err), " ", err), "404 Unknown task")
	c.awaitStarts("a", 2)
}

func TestLeaderWritesNothingAfterItsTerm(t *testing.T) {
	c := newStandalone(t)
	c.add(1)
	n := c.nodes[0]
	endTerm := func() { n.update(func(v *view) { v.term++ }) }
	records := []store.Record{store.ConnectorRecord("a", configOf("a", 1))}

	// The term ends while the write waits for others.
	err := n.write(&waitingContext{Context: c.ctx, onWait: endTerm}, func(*store.Snapshot) ([]store.Record, error) {
		t.Error("a former leader has claimed the config topic")
		return records, nil
	})
	c.expect(fmt.Sprint(statusOf(err)), "409")

	err = n.write(c.ctx, func(*store.Snapshot) ([]store.Record, error) {
		endTerm()
		return records, nil
	})
	c.expect(fmt.Sprint(statusOf(err), n.configs.Snapshot().Names()), "409 []")
}
