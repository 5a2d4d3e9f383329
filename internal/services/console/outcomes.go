package console

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"barnabas/internal/httpd"
)

// The limits of one session's outcomes. The oldest finished ones are forgotten first.
const (
	maxOutcomes       = 1000
	maxOutcomeBytes   = 8 << 20
	maxOutcomeAge     = time.Hour
	maxRunningChanges = 64
)

// The states of an outcome.
const (
	stateRunning     = "running"
	stateFinished    = "finished"
	stateNotReceived = "not-received"
	stateUnknown     = "unknown"
)

// changeOutcome is what became of a change. Status and Response are those of a finished one.
type changeOutcome struct {
	// State is running, finished, not-received or unknown.
	State    string          `json:"state"`
	Status   int             `json:"status,omitempty"`
	Response json.RawMessage `json:"response,omitempty"`
}

// outcomeEntry is one key. Its outcome and failure are guarded by outcomes.mu, and fixed once ended is closed.
type outcomeEntry struct {
	key, request string
	index        int64
	began        time.Time
	ended        chan struct{}
	outcome      changeOutcome
	failure      error
}

// outcomes remembers the changes of one session by their keys, so that none runs twice. The zero value is empty.
type outcomes struct {
	mu      sync.Mutex
	id      string
	entries []*outcomeEntry // oldest first
	// added counts all entries so far. No entry with an index of keptFrom or more has been forgotten.
	added, keptFrom int64
	running, bytes  int
}

// mark returns the present position of the record. With it, lookUp can distinguish a later change
// that never arrived from one that was forgotten or that went to another process or session.
func (o *outcomes) mark() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.id == "" {
		o.id = rand.Text()
	}
	return o.id + "." + strconv.FormatInt(o.added, 10)
}

// runOnce runs a change, unless its key is known. In that case it waits for the first run's result.
// request identifies the operation, because a key must not be used for another one.
func (o *outcomes) runOnce(ctx context.Context, key, request string, run func() (any, error)) (result any, err error) {
	e, repeated, err := o.begin(key, request)
	switch {
	case err != nil:
		return nil, err
	case repeated:
		return e.replay(ctx)
	}
	err = errors.New("the handler panicked")
	defer func() { o.finish(e, result, err) }()
	return run()
}

func (o *outcomes) begin(key, request string) (e *outcomeEntry, repeated bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	e = o.find(key)
	switch {
	case e != nil && e.request == "":
		return nil, false, httpd.Errorf(409, "This request arrived after its sender had given it up, so nothing was done.")
	case e != nil && e.request != request:
		return nil, false, httpd.Errorf(422, "This Idempotency-Key was used for another request.")
	case e != nil:
		return e, true, nil
	case o.running >= maxRunningChanges:
		return nil, false, httpd.Errorf(429, "%d changes are under way, so nothing was done. Try again later.", o.running)
	}
	o.running++
	return o.add(key, request, stateRunning), false, nil
}

func (o *outcomes) finish(e *outcomeEntry, result any, err error) {
	status := http.StatusOK
	body := result
	if err != nil {
		failure, ok := errors.AsType[*httpd.Error](err)
		if !ok {
			failure = httpd.Errorf(500, "Internal error: %v", err)
		}
		status = failure.Status()
		body = failure
	}
	outcome := changeOutcome{State: stateUnknown}
	if encoded, err := httpd.EncodeJSON(body); err == nil {
		outcome = changeOutcome{State: stateFinished, Status: status, Response: encoded}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	e.outcome = outcome
	e.failure = err
	close(e.ended)
	o.running--
	o.bytes += len(outcome.Response)
	o.trim()
}

func (e *outcomeEntry) replay(ctx context.Context) (any, error) {
	select {
	case <-e.ended:
		return e.outcome.Response, e.failure
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// lookUp returns the outcome of a change that was sent after mark was read. A key that it does not
// know is refused from then on, so that a late arrival cannot contradict the response.
func (o *outcomes) lookUp(key, mark string) changeOutcome {
	o.mu.Lock()
	defer o.mu.Unlock()
	if e := o.find(key); e != nil {
		return e.outcome
	}
	state := stateUnknown
	id, position, _ := strings.Cut(mark, ".")
	if n, err := strconv.ParseInt(position, 10, 64); err == nil && id == o.id && n >= o.keptFrom {
		state = stateNotReceived
	}
	return o.add(key, "", state).outcome
}

func (o *outcomes) find(key string) *outcomeEntry {
	if i := slices.IndexFunc(o.entries, func(e *outcomeEntry) bool { return e.key == key }); i >= 0 {
		return o.entries[i]
	}
	return nil
}

func (o *outcomes) add(key, request, state string) *outcomeEntry {
	e := &outcomeEntry{key: key, request: request, index: o.added, began: time.Now(), ended: make(chan struct{}), outcome: changeOutcome{State: state}}
	o.added++
	o.entries = append(o.entries, e)
	o.trim()
	return e
}

// trim forgets the oldest entries until the limits hold. It keeps those of running changes.
func (o *outcomes) trim() {
	count := len(o.entries)
	o.entries = slices.DeleteFunc(o.entries, func(e *outcomeEntry) bool {
		excess := count > maxOutcomes || o.bytes > maxOutcomeBytes || time.Since(e.began) > maxOutcomeAge
		if !excess || e.outcome.State == stateRunning {
			return false
		}
		count--
		o.bytes -= len(e.outcome.Response)
		o.keptFrom = max(o.keptFrom, e.index+1)
		return true
	})
}
