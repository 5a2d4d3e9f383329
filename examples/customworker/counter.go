package main

import (
	"context"
	"time"

	"barnabas/connect"
)

// counter is the connector and, once it is opened, its one task.
type counter struct {
	topic string
	limit int64
	last  int64 // the last number that was added
}

func (c *counter) Define(k *connect.Keys) {
	k.String(&c.topic, "topic", "", "The topic to write to.").Required()
	k.Long(&c.limit, "limit", 1000, "The last number.").Min(1)
}

// ExactlyOnce promises that the task resumes precisely at its marks.
func (c *counter) ExactlyOnce() bool { return true }

func (c *counter) partition() connect.Position { return connect.Position{"topic": c.topic} }

func (c *counter) OpenSource(_ context.Context, task connect.SourceTask) (connect.Source, error) {
	c.last, _ = task.Committed(c.partition())["last"].(int64) // 0 if there is no offset yet
	return c, nil
}

func (c *counter) Poll(ctx context.Context, batch connect.Batch) error {
	if c.last >= c.limit {
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
		return nil
	}
	for range min(c.limit-c.last, 500) {
		c.last++
		if err := batch.Add(&connect.Record{Topic: c.topic, Value: connect.Int64Value(c.last)}); err != nil {
			return err
		}
	}
	return batch.Mark(c.partition(), connect.Position{"last": c.last})
}

func (c *counter) Close() error { return nil }
