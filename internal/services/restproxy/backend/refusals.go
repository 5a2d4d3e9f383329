package backend

import (
	"errors"
	"math"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/httpd"
)

// learnedTTL is how long a broker's refusal stands in for a configuration that cannot be read.
const learnedTTL = 5 * time.Minute

// learnedRules is what a broker's refusals have shown of a topic.
type learnedRules struct {
	maxBytes  int64
	compacted bool
	expires   time.Time
}

// NoteFailure takes the producer's error for a record. If the caller may not describe the topic's configuration,
// Target.Check then refuses the same record, so that a repeated request does not write its other records again.
func (b *Backend) NoteFailure(r *client.ProducerRecord, err error) {
	rules := learnedRules{maxBytes: math.MaxInt64, expires: time.Now().Add(learnedTTL)}
	switch {
	case errors.Is(err, client.ErrRecordTooLarge): // the producer reports that only for a record that it has sent alone
		rules.maxBytes = b.sizer.batchSize(r) - 1
	case errors.Is(err, kerr.InvalidRecord) && r.Key == nil:
		rules.compacted = true
	default:
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if earlier := b.learned[r.Topic]; time.Now().Before(earlier.expires) {
		rules.maxBytes = min(rules.maxBytes, earlier.maxBytes)
		rules.compacted = rules.compacted || earlier.compacted
	}
	if len(b.learned) >= maxTargets {
		clear(b.learned)
	}
	b.learned[r.Topic] = rules
	delete(b.targets, r.Topic)
}

// Withheld returns the error of each acceptable record in a request that is refused whole. Its code allows a client
// to send that record again.
func Withheld() error {
	return httpd.Errorf(CodeRetriable, "The record was not written, because another record of the request was refused.")
}

// Outcome collects the errors of a request's records, and gives its HTTP status: 4xx if repeating the request is of no
// use, and 5xx if it may be. The zero value has no error.
type Outcome struct{ lowest, highest int }

// With returns the outcome with the error of one more record, which may be nil.
func (o Outcome) With(err error) Outcome {
	if err == nil {
		return o
	}
	failure := Translate(err, codeTopicNotFound)
	status := failure.Status()
	if failure.Code == CodeRetriable {
		status = http.StatusServiceUnavailable
	}
	if o.lowest == 0 || status < o.lowest {
		o.lowest = status
	}
	o.highest = max(o.highest, status)
	return o
}

// Refusal returns the status for errors that were found before anything was sent, or 0 if there are none. A
// permanent one prevails, because it would refuse the same request again.
func (o Outcome) Refusal() int { return o.lowest }

// Failure returns the status for errors of records that were sent, or 0 if there are none. A temporary one
// prevails, because a client that gave up would lose that record.
func (o Outcome) Failure() int { return o.highest }
