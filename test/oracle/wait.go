package oracle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/internal/base/testwait"
)

// expiryBound is shorter than the timeouts of the sequences' transactions and group sessions.
const expiryBound = 30 * time.Second

// untilDone waits for a condition, and fails the sequence after testwait.Limit.
func (c *Conn) untilDone(what string, done func() bool) {
	c.pollWithin(context.Background(), what, done)
}

// beforeExpiry is untilDone for a state that the expiry of a transaction or a session could also
// bring about. The sequence checks that a request does so, and therefore cannot wait as long.
func (c *Conn) beforeExpiry(what string, done func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), expiryBound)
	defer cancel()
	c.pollWithin(ctx, what, done)
}

func (c *Conn) pollWithin(ctx context.Context, what string, done func() bool) {
	err := testwait.Poll(ctx, func() error {
		if !done() {
			return errors.New("the condition does not hold")
		}
		return nil
	})
	if err != nil {
		check(fmt.Errorf("%s: waiting for %s: %w", c.label, what, err))
	}
}
