package messages

import (
	"time"

	"barnabas/internal/services/console/backend"
)

// A live tail sends tailRate matches a second, averaged over a minute. docs/console/searching.md states both numbers.
const (
	tailRate  = 200
	tailBurst = 60 * tailRate
)

// allowance is a token bucket of the matches that a live tail may send.
type allowance struct {
	tokens   float64
	earnedAt time.Time
}

func newAllowance(now time.Time) allowance { return allowance{tokens: tailBurst, earnedAt: now} }

// earn adds the tokens for the time since the last call. While a part of the topic cannot be read, the bucket
// has no limit, so that it has room for the backlog of an outage of any length.
func (a *allowance) earn(now time.Time, reading backend.Partial) {
	tokens := a.tokens + tailRate*now.Sub(a.earnedAt).Seconds()
	if len(reading.Unknown) == 0 {
		tokens = min(tokens, max(a.tokens, tailBurst))
	}
	a.tokens = tokens
	a.earnedAt = now
}

// room returns how many matches one update may have.
func (a *allowance) room() int { return int(a.tokens) }

func (a *allowance) spend(matches int) { a.tokens -= float64(matches) }
