package httpsink

import (
	"errors"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
)

// maxBackoff is where the doubling of retry.backoff.ms ends.
const maxBackoff = 30 * time.Second

type statusRange struct{ first, last int }

type retrySettings struct {
	limit         int
	backoff       time.Duration
	policy        string
	maxRetryAfter time.Duration
	statuses      []statusRange
}

func (s *retrySettings) define(k *connect.Keys) {
	var statuses []string
	k.Group("Retries")
	k.Int(&s.limit, "max.retries", 5,
		"How often a request is repeated before its record counts as bad or the task fails. During an outage the task goes on trying.").Min(0)
	k.Millis(&s.backoff, "retry.backoff.ms", 3*time.Second, "The time before the first repetition.").Min(0)
	k.String(&s.policy, "retry.backoff.policy", "EXPONENTIAL_WITH_JITTER", "Whether that time doubles, up to 30 seconds, with up to a quarter added at random.").
		OneOf("EXPONENTIAL_WITH_JITTER", "CONSTANT_VALUE")
	k.List(&statuses, "retry.on.status.codes", "400-", "The statuses after which a request is repeated, as in 404,500-502,504-. It is always repeated after 408, 425 and 429.")
	k.Millis(&s.maxRetryAfter, "retry.after.max.ms", time.Hour, "The longest wait that a Retry-After header can cause.").Min(0)
	k.Validate(func() error {
		for _, text := range statuses {
			one, err := parseStatusRange(text)
			if err != nil {
				return invalid("retry.on.status.codes", err)
			}
			s.statuses = append(s.statuses, one)
		}
		return nil
	})
}

func parseStatusRange(text string) (r statusRange, err error) {
	first, last, isRange := strings.Cut(strings.ReplaceAll(text, " ", ""), "-")
	r.first, err = strconv.Atoi(first)
	switch {
	case !isRange:
		r.last = r.first
	case last == "":
		r.last = math.MaxInt
	case err == nil:
		r.last, err = strconv.Atoi(last)
	}
	if err != nil || r.last < r.first {
		return r, errors.New(strconv.Quote(text) + " is not a status or a range such as 500-504 or 500-")
	}
	return r, nil
}

// repeats reports whether a request may be repeated after a status, which is zero if there was no response.
func (s *retrySettings) repeats(status int) bool {
	return status == 0 || asksForRepeat(status) ||
		slices.ContainsFunc(s.statuses, func(r statusRange) bool { return r.first <= status && status <= r.last })
}

// delay returns the back-off after a number of failures, from 1.
func (s *retrySettings) delay(failures int) time.Duration {
	if s.policy == "CONSTANT_VALUE" || s.backoff >= maxBackoff {
		return s.backoff
	}
	doubled := retry.Delay(failures, s.backoff, maxBackoff)
	return min(doubled+rand.N(doubled/4+1), maxBackoff)
}

// retryAfter returns the wait that a response asks for, or zero. A date is compared with the
// response's own Date if it has one, because the server's clock may differ from the worker's.
func (s *retrySettings) retryAfter(header http.Header, now time.Time) time.Duration {
	text := header.Get("Retry-After")
	seconds, err := strconv.ParseUint(text, 10, 32)
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, s.maxRetryAfter)
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}
	return min(max(at.Sub(now), 0), s.maxRetryAfter)
}
