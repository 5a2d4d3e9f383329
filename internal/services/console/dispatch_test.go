package console

import (
	"context"
	"errors"
	"log/slog"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/testnode"
)

// idleSession returns a session whose cluster is never used.
func idleSession(t *testing.T) *backend.Session {
	t.Helper()
	session, err := backend.Open(backend.Config{Client: client.Properties{"bootstrap.servers": testnode.Start(t).Addr()}, Log: slog.New(slog.DiscardHandler)}, backend.Login{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = session.Close() })
	return session
}

func changeRequest(ctx context.Context, session *backend.Session, header, value string) *backend.Request {
	raw := httptest.NewRequestWithContext(ctx, "PUT", "/api/things", nil)
	raw.Header.Set(header, value)
	return &backend.Request{Request: &httpd.Request{Request: raw}, Session: session}
}

func TestOnlyAChangeWithAKeyOutlivesItsConnection(t *testing.T) {
	session := idleSession(t)
	for _, streams := range []bool{false, true} {
		for _, key := range []string{"", strconv.FormatBool(streams)} {
			ctx, disconnect := context.WithCancel(t.Context())
			route := backend.Route{Method: "PUT", Path: "/api/things", Streams: streams, Handle: func(r *backend.Request) (any, error) {
				disconnect()
				return nil, r.Context().Err()
			}}
			if _, err := new(cluster).change(route, changeRequest(ctx, session, keyHeader, key)); (err == nil) != (key != "") {
				t.Errorf("key %q, streams %v: %v", key, streams, err)
			}
		}
	}
}

func TestTwoChangesCannotPassTheCheckOfOneBasis(t *testing.T) {
	session := idleSession(t)
	state := backend.Basis("old")
	checked := make(chan struct{}, 2)
	proceed := make(chan struct{})
	route := backend.Route{Method: "PUT", Path: "/api/things", Handle: func(r *backend.Request) (any, error) {
		if err := r.Require(state, "It"); err != nil {
			return nil, err
		}
		checked <- struct{}{}
		<-proceed
		state = "new"
		return nil, nil
	}}
	c := new(cluster)
	results := make(chan error, 2)
	for range 2 {
		go func() {
			_, err := c.change(route, changeRequest(t.Context(), session, "If-Match", `"old"`))
			results <- err
		}()
	}
	<-checked
	select {
	case <-checked:
		t.Error("both have passed the check")
	case <-time.After(50 * time.Millisecond):
	}
	close(proceed)
	a := <-results
	b := <-results
	if !httpd.HasStatus(errors.Join(a, b), 412) || (a != nil && b != nil) {
		t.Errorf("got %v and %v", a, b)
	}
}
