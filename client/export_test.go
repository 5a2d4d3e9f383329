package client

import (
	"time"

	"barnabas/internal/protocol/adminconn"
)

// WithMaxBlock runs call with another max.block.ms, so that only a call that must time out
// has a short timeout. No other goroutine may use the producer meanwhile.
func (p *Producer) WithMaxBlock(limit time.Duration, call func() error) error {
	configured := p.maxBlock
	p.maxBlock = limit
	defer func() { p.maxBlock = configured }()
	return call()
}

// AutoCommitIsDue reports whether the next poll starts an automatic commit: the interval
// has passed, and the previous commit has ended.
func (c *Consumer) AutoCommitIsDue() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	due := c.autoCommitDeadlineLocked()
	return !due.IsZero() && !time.Now().Before(due)
}

// Conn returns the franz-go client that holds the consumer's own connections.
func (c *Consumer) Conn() adminconn.Engine { return c.engine }
