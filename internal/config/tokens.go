package config

import "time"

// Tokens configures delegation tokens (KIP-48).
type Tokens struct {
	// SecretKey must be the same on all nodes. Without it there are no tokens.
	SecretKey           string        `key:"delegation.token.secret.key"`
	MaxLifetime         time.Duration `key:"delegation.token.max.lifetime.ms"`
	ExpiryTime          time.Duration `key:"delegation.token.expiry.time.ms"`
	ExpiryCheckInterval time.Duration `key:"delegation.token.expiry.check.interval.ms"`
}
