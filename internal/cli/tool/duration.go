package tool

import (
	"time"

	"barnabas/internal/kafka"
)

// ParseDuration is kafka.ParseDuration.
func ParseDuration(text string) (time.Duration, error) { return kafka.ParseDuration(text) }
