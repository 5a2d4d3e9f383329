package registry

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/base/chans"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/services/registry/store"
)

// startWait is how long a request waits for a registry that is still reading its topic.
const startWait = 5 * time.Second

// registry is a running instance.
type registry struct {
	config  config
	version string
	// opened is closed when store is set.
	opened  chan struct{}
	store   stateStore
	ignored ignoredFields
	// gate is nil unless callers log in with Kafka's credentials.
	gate *access.Gate
}

// Run serves a schema registry until ctx ends or its topic can no longer be read.
func Run(ctx context.Context, properties map[string]string, env httpd.Environment) (err error) {
	g := &registry{version: env.Version, opened: make(chan struct{})}
	g.config, err = readConfig(properties, env.Log)
	if err != nil {
		return err
	}
	if g.config.http.Authentication.ByService {
		g.gate, err = access.OpenGate(g.config.access, env.Log)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, g.gate.Close()) }()
	}
	return g.serve(ctx, env)
}

func (g *registry) serve(ctx context.Context, env httpd.Environment) error {
	server, err := httpd.Start(g.config.http, g.service(), env.Log)
	if err != nil {
		return err
	}
	opened, err := store.Open(ctx, g.config.store)
	if err != nil {
		if ctx.Err() != nil {
			err = nil
		}
		return errors.Join(err, server.Close())
	}
	g.store = opened
	close(g.opened)
	env.Ready(server.URLs())
	var reporting sync.WaitGroup
	defer reporting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reporting.Go(func() { reportProblems(ctx, opened.Snapshot(), env.Log) })
	select {
	case <-ctx.Done():
	case <-opened.Done():
		err = fmt.Errorf("cannot follow topic %s: %w", g.config.store.Topic, opened.Err())
	}
	return errors.Join(err, server.Close(), opened.Close())
}

func (g *registry) service() httpd.Service {
	versions := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "schema_registry_versions", Help: "Versions of all subjects, with the soft-deleted ones."},
		func() float64 {
			if g.ready() != nil {
				return 0
			}
			return float64(g.store.Snapshot().Len())
		})
	return httpd.Service{Name: "schema_registry", Title: "Barnabas schema registry", Version: g.version, ContentType: contentType,
		Routes: g.routes(), Rewrite: rewriteContextPrefix, Authenticate: g.gate.Authenticate, Ready: g.readyForCallers,
		Collectors: []prometheus.Collector{versions}}
}

// readyForCallers is ready that also needs the ACLs, if they apply.
func (g *registry) readyForCallers() error {
	if err := g.ready(); err != nil || g.gate == nil {
		return err
	}
	return g.gate.Ready()
}

func (g *registry) ready() error {
	if chans.IsClosed(g.opened) {
		return nil
	}
	return httpd.Errorf(503, "The registry has not yet read topic %s; its log says why.", g.config.store.Topic)
}

// afterStart makes a handler wait until the topic has been read.
func (g *registry) afterStart(handle func(*httpd.Request) (any, error)) func(*httpd.Request) (any, error) {
	return func(r *httpd.Request) (any, error) {
		if g.ready() != nil {
			select {
			case <-g.opened:
			case <-time.After(startWait):
				return nil, g.ready()
			case <-r.Stopping().Done():
				return nil, httpd.Errorf(503, "The registry is stopping.")
			}
		}
		return handle(r)
	}
}

// latest returns a state with the changes that other instances have acknowledged.
func (g *registry) latest(r *httpd.Request) *catalog.Snapshot {
	snapshot, _ := g.store.Latest(r.Context())
	return snapshot
}

// scopeOf returns the subject or context in the path, or "" if there is none.
func scopeOf(r *httpd.Request) string { return catalog.Canonical(r.PathValue("subject")) }

func versionOf(r *httpd.Request) (int32, error) {
	text := r.PathValue("version")
	n, err := strconv.ParseInt(text, 10, 32)
	switch {
	case text == "latest" || n == catalog.Latest:
		return catalog.Latest, nil
	case err != nil || n < 1:
		return 0, httpd.Errorf(catalog.CodeInvalidVersion, "The version %q is invalid; use a number from 1 to %d, or latest.", text, math.MaxInt32)
	}
	return int32(n), nil
}

func filterOf(r *httpd.Request) catalog.Filter {
	switch {
	case r.Flag("deletedOnly"):
		return catalog.DeletedOnly
	case r.Flag("deleted"):
		return catalog.All
	}
	return catalog.Live
}

// page applies the query parameters offset and limit to a list, and converts what remains.
func page[T, U any](r *httpd.Request, list []T, convert func(T) U) (any, error) {
	list, err := window(r, list)
	return convertAll(list, convert), err
}

func window[T any](r *httpd.Request, list []T) ([]T, error) {
	offset, offsetErr := r.QueryInt("offset", 0)
	limit, limitErr := r.QueryInt("limit", -1)
	if err := errors.Join(offsetErr, limitErr); err != nil {
		return nil, err
	}
	list = list[min(max(offset, 0), int64(len(list))):]
	if limit > 0 && limit < int64(len(list)) {
		list = list[:limit]
	}
	return list, nil
}

func convertAll[T, U any](list []T, convert func(T) U) []U {
	converted := make([]U, len(list))
	for i, item := range list {
		converted[i] = convert(item)
	}
	return converted
}

func same[T any](item T) T { return item }

// refuseParams returns an error if a query parameter asks for something that is not implemented.
func refuseParams(r *httpd.Request, names ...string) error {
	for _, name := range names {
		if value := r.Query(name); value != "" && value != "false" && value != "False" {
			return httpd.Errorf(catalog.CodeNotPermitted, "The query parameter %s is not supported.", name)
		}
	}
	return nil
}
