package console

import (
	"context"
	"math"
	"time"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// readLimits end a console consumer.
type readLimits struct {
	limit   int64         // --max-messages
	timeout time.Duration // --timeout-ms; negative: none
}

// readLimitsOf reads the options. Apache Kafka's two consumers accept timeouts of different widths.
func readLimitsOf(set *options.Set, timeoutBits int) (readLimits, error) {
	l := readLimits{limit: math.MaxInt64, timeout: -1}
	if n, given, err := set.Int("max-messages", 32); err != nil {
		return l, err
	} else if given && n >= 0 {
		l.limit = n
	}
	if n, given, err := set.Int("timeout-ms", timeoutBits); err != nil {
		return l, err
	} else if given && n >= 0 && n <= math.MaxInt64/int64(time.Millisecond) {
		l.timeout = time.Duration(n) * time.Millisecond
	}
	return l, nil
}

// pollContext returns the context of one poll.
func (l readLimits) pollContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if l.timeout < 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, l.timeout)
}

func (l readLimits) reportTimeout(o tool.IO) {
	o.Errorf("No record arrived within %d ms (--timeout-ms).\n", l.timeout.Milliseconds())
}
