package worker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/properties"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/file"
	"barnabas/internal/connect/convert"
	"barnabas/internal/httpd"
)

// login is a source that reports the value of its key "pin" to the test.
type login struct {
	confine.Harmless
	pin  string
	seen *sync.Map
	kind string // of the key
}

func (l *login) Define(k *connect.Keys) {
	k.String(&l.pin, "pin", "", "A value that only its type marks as a secret.").Type(l.kind)
	k.Int(new(int), "port", 1, "A number.")
	k.NoEffect("there is no pool", "pool.size")
}

func (l *login) OpenSource(_ context.Context, task connect.SourceTask) (connect.Source, error) {
	l.seen.Store(task.Connector(), l.pin)
	return l, nil
}

func (l *login) Poll(ctx context.Context, _ connect.Batch) error {
	select {
	case <-ctx.Done():
	case <-time.After(50 * time.Millisecond):
	}
	return nil
}

func (l *login) Close() error { return nil }

// rig runs workers inside the test.
type rig struct {
	*testing.T
	bootstrap string
	seen      sync.Map // the pin of the last task that was opened, by connector
	client    *http.Client
	log       testwait.Log
}

func newRig(t *testing.T, bootstrap string) *rig {
	r := &rig{T: t, bootstrap: bootstrap, client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(r.log.String())
		}
	})
	return r
}

func (r *rig) plugins() []connect.Plugin {
	return slices.Concat(convert.Plugins(), file.Plugins(), []connect.Plugin{
		{Name: "test.Login", New: func() connect.Configurable { return &login{seen: &r.seen, kind: "PASSWORD"} }},
		{Name: "test.Open", New: func() connect.Configurable { return &login{seen: &r.seen, kind: "STRING"} }},
	})
}

const (
	commonProperties = "listeners=http://127.0.0.1:0\nkey.converter=StringConverter\nvalue.converter=StringConverter\noffset.flush.interval.ms=50\n"
	groupProperties  = "group.id=g\nconfig.storage.topic=c\noffset.storage.topic=o\nstatus.storage.topic=s\nheartbeat.interval.ms=100\n" +
		"offset.storage.replication.factor=1\nstatus.storage.replication.factor=-1\n" +
		"offset.storage.partitions=1\nstatus.storage.partitions=1\nscheduled.rebalance.max.delay.ms=0\n"
)

// properties returns those of a worker; later lines override earlier ones.
func (r *rig) properties(lines ...string) map[string]string {
	list, err := properties.Parse([]byte("bootstrap.servers=" + r.bootstrap + "\n" + commonProperties + strings.Join(lines, "\n")))
	if err != nil {
		r.Fatal(err)
	}
	return properties.Map(list)
}

// running is a worker that is ready, or has failed to start.
type running struct {
	urls []string
	stop func() error
}

func (r *rig) launch(run func(context.Context, httpd.Environment) error) (running, error) {
	ctx, cancel := context.WithCancel(context.Background())
	ready := make(chan []string, 1)
	done := make(chan error, 1)
	go func() {
		done <- run(ctx, httpd.Environment{Log: slog.New(slog.NewTextHandler(&r.log, nil)), Version: "1.2", Ready: func(urls []string) { ready <- urls }})
	}()
	select {
	case urls := <-ready:
		stop := sync.OnceValue(func() error { cancel(); return <-done })
		r.Cleanup(func() {
			if err := stop(); err != nil {
				r.Error(err)
			}
		})
		return running{urls: urls, stop: stop}, nil
	case err := <-done:
		cancel()
		return running{}, errors.Join(err, errors.New("the worker has ended"))
	}
}

func (r *rig) tryDistributed(lines ...string) (running, error) {
	p := r.properties(append([]string{groupProperties}, lines...)...)
	return r.launch(func(ctx context.Context, env httpd.Environment) error {
		return RunDistributed(ctx, r.plugins(), p, env)
	})
}

func (r *rig) distributed(lines ...string) running {
	r.Helper()
	w, err := r.tryDistributed(lines...)
	if err != nil {
		r.Fatal(err)
	}
	return w
}

// call makes the request "METHOD PATH [BODY]" and returns "STATUS BODY".
func (r *rig) call(base, request string) (string, http.Header) {
	r.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	out, err := http.NewRequest(words[0], base+words[1], strings.NewReader(words[2]))
	if err != nil {
		r.Fatal(err)
	}
	response, err := r.client.Do(out)
	if err != nil {
		return err.Error(), nil
	}
	body, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		r.Fatal(err)
	}
	return fmt.Sprint(response.StatusCode, " ", string(body)), response.Header
}

// expect makes a request whose response must contain all parts. It repeats the request during a rebalance.
func (r *rig) expect(base, request string, parts ...string) (got string) {
	r.Helper()
	testwait.Until(r.T, request, func() bool {
		got, _ = r.call(base, request)
		return !strings.HasPrefix(got, "409 ") || strings.Contains(got, "already exists")
	})
	for _, part := range parts {
		if !strings.Contains(got, part) {
			r.Errorf("%s\n got %s\nwant %s", request, got, part)
		}
	}
	return got
}

// await repeats a GET until its response contains a part.
func (r *rig) await(base, path, part string) {
	r.Helper()
	testwait.Until(r.T, path+" has "+part, func() bool {
		got, _ := r.call(base, "GET "+path)
		return strings.Contains(got, part)
	})
}
