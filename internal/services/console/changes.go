package console

import (
	"context"
	"crypto/sha256"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	keyHeader   = "Idempotency-Key"
	markHeader  = "Barnabas-Change-Mark"
	maxKeyBytes = 128
)

// paramsOf returns a route's parameters with the headers that every change accepts.
func paramsOf(route backend.Route) []httpd.Param {
	if !route.Changes() {
		return route.Params
	}
	return slices.Concat(route.Params, []httpd.Param{
		{Name: keyHeader, Type: "string", Header: true,
			Description: "A random text of up to 128 bytes. The change then runs to its end even if the connection is lost, and a repetition gets the first response."},
		{Name: "If-Match", Type: "string", Header: true,
			Description: "The basis of the reading that the change relies on, where that has one. The status is 412 if the state has changed."},
	})
}

func outcomeRoute() backend.Route {
	return backend.Route{Method: "POST", Path: "/api/changes/outcome", Safe: true, Response: changeOutcome{},
		Summary: "Report the outcome of a change, and refuse it from now on if it has not arrived",
		Params: []httpd.Param{
			{Name: "key", Type: "string", Required: true, Description: "The change's Idempotency-Key."},
			{Name: "mark", Type: "string", Description: "The header " + markHeader + " of a response from before the change. Without it, a key that is not on record has the state unknown."},
		},
		Handle: func(r *backend.Request) (any, error) {
			key := r.Query("key")
			if key == "" || len(key) > maxKeyBytes {
				return nil, httpd.Errorf(400, "The parameter key must have 1 to %d bytes.", maxKeyBytes)
			}
			return backend.State[outcomes](r.Session).lookUp(key, r.Query("mark")), nil
		}}
}

// change runs a changing route: once for its key, and in turn with others that have a condition.
func (c *cluster) change(route backend.Route, r *backend.Request) (any, error) {
	run := func(ctx context.Context) (any, error) {
		if r.Header.Get("If-Match") != "" {
			release, err := c.turns.take(ctx, resourceOf(route, r), backend.Timeout)
			if err != nil {
				return nil, err
			}
			defer release()
		}
		defer r.DropCache()
		return c.handle(ctx, route, r)
	}
	ctx := r.Context()
	key := r.Header.Get(keyHeader)
	switch {
	case key == "":
		return run(ctx)
	case len(key) > maxKeyBytes:
		return nil, httpd.Errorf(400, "%s must have at most %d bytes.", keyHeader, maxKeyBytes)
	}
	request := sha256.Sum256([]byte(r.Method + " " + r.URL.RequestURI()))
	return backend.State[outcomes](r.Session).runOnce(ctx, key, string(request[:]), func() (any, error) {
		return run(context.WithoutCancel(ctx))
	})
}

// resourceOf names what a change concerns: one topic, or else all resources of a kind, such as
// connectors, since their names may be in the body.
func resourceOf(route backend.Route, r *backend.Request) string {
	return firstSegment(strings.TrimPrefix(route.Path, "/api")) + "/" + r.PathValue("topic")
}

// turns lets one change of a resource run at a time, so that two cannot both pass the check of the
// same basis. It has one entry for each change that is running.
type turns struct {
	mu    sync.Mutex
	taken map[string]chan struct{} // closed on release
}

// take waits for a resource's turn, for at most timeout.
func (t *turns) take(ctx context.Context, resource string, timeout time.Duration) (release func(), err error) {
	expired := time.After(timeout)
	for {
		released, ok := t.try(resource)
		if ok {
			return func() { t.release(resource) }, nil
		}
		select {
		case <-released:
		case <-expired:
			return nil, httpd.Errorf(409, "Another change is still under way, so nothing was done. Try again later.")
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (t *turns) try(resource string) (released <-chan struct{}, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if other := t.taken[resource]; other != nil {
		return other, false
	}
	if t.taken == nil {
		t.taken = map[string]chan struct{}{}
	}
	t.taken[resource] = make(chan struct{})
	return nil, true
}

func (t *turns) release(resource string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.taken[resource])
	delete(t.taken, resource)
}
