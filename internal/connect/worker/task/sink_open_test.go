package task

import (
	"context"
	"errors"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
)

// A sink that took a failed read for "nothing is committed" would start at auto.offset.reset.
func TestSinkIsNotOpenedWithoutItsCommittedOffsets(t *testing.T) {
	w := newWorld(t, false, onDemand)
	w.produce("data", 0, "a")
	groupless, err := client.NewConsumer(w.connection()) // It can do everything but read offsets.
	must(t, err)
	t.Cleanup(func() { must(t, groupless.Close()) })
	must(t, groupless.Assign(data))
	w.put = func(_ context.Context, task connect.SinkTask, _ []connect.Record) error {
		running := task.(*sink)
		s := &sink{attempt: running.attempt, ctx: running.ctx, consumer: groupless, conn: running.conn}
		err := s.reopen()
		if err == nil || !strings.Contains(err.Error(), "committed offsets") || s.opened != nil {
			t.Errorf("the error is %v, and the open sink is %v", err, s.opened)
		}
		return s.closeSink(false)
	}
	w.start(sinkConfig())
	w.awaitReceived("a")
}

func TestOpeningASinkLeavesItsCommittedOffsetAndMetadata(t *testing.T) {
	w := newWorld(t, false, onDemand)
	w.produce("data", 0, "a", "b")
	c, err := client.NewConsumer(merged(w.connection(), pairs("group.id=connect-snk", "enable.auto.commit=false")))
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	must(t, errors.Join(c.Assign(data), c.CommitSync(t.Context(), client.Offsets{data: {Offset: 1, Metadata: "state"}})))
	w.flush = func(client.Offsets) (client.Offsets, error) { return nil, nil }
	task := w.start(sinkConfig("consumer.override.auto.offset.reset=latest"))
	w.awaitReceived("b")
	task.Stop()
	committed, err := c.Committed(t.Context(), data)
	must(t, err)
	if got := committed[data]; got.Offset != 1 || got.Metadata != "state" {
		t.Errorf("the committed offset is %+v", got)
	}
}
