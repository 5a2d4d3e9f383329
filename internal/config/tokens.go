package config

import "time"

// Tokens configures delegation tokens (KIP-48).
type Tokens struct {
	// SecretKey must be the same on all nodes. Without it there are no tokens.
	SecretKey string `key:"delegation.token.secret.key"`
	// These two reach clients, and may exceed the 292 years of a Duration.
	MaxLifetimeMs       int64         `key:"delegation.token.max.lifetime.ms"`
	ExpiryTimeMs        int64         `key:"delegation.token.expiry.time.ms"`
	ExpiryCheckInterval time.Duration `key:"delegation.token.expiry.check.interval.ms"`
}
