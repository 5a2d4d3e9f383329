package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/connect/worker/mirrorconfig"
	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/httpd"
)

const (
	internalRESTKey = "dedicated.mode.enable.internal.rest"
	// configureInterval is how often a worker checks whether it leads and must store its connectors.
	configureInterval = time.Second
)

// mirrorMaker is a process with one worker for each flow.
type mirrorMaker struct {
	env    httpd.Environment
	flows  []*mirrorFlow
	server *httpd.Server // nil without the internal REST server
}

type mirrorFlow struct {
	mirrorconfig.Flow
	worker *Worker
	api    *rest.API
	log    *slog.Logger
}

// RunMirrorMaker runs the flows of a dedicated MirrorMaker into the target clusters, or into all
// if there are none, until ctx ends or a worker cannot continue.
func RunMirrorMaker(ctx context.Context, plugins []connect.Plugin, properties map[string]string, targets []string, env httpd.Environment) (err error) {
	m := &mirrorMaker{env: env}
	defer func() {
		if m.server != nil {
			err = errors.Join(err, m.server.Close())
		}
	}()
	if err := m.open(plugins, properties, targets); err != nil {
		for _, f := range m.flows {
			err = errors.Join(err, f.worker.close())
		}
		return err
	}
	return m.run(ctx)
}

func (m *mirrorMaker) open(plugins []connect.Plugin, properties map[string]string, targets []string) error {
	c, err := mirrorconfig.Parse(properties, targets, plugins)
	if err != nil {
		return err
	}
	for _, warning := range c.Warnings {
		m.env.Log.Warn(warning)
	}
	for _, flow := range c.Flows {
		if err := m.addFlow(flow, plugins); err != nil {
			return fmt.Errorf("%v: %w", flow, err)
		}
	}
	for key, value := range properties {
		if strings.HasPrefix(key, "config.providers") || (strings.HasPrefix(key, "ssl.") && c.Process[internalRESTKey] != "") {
			c.Process[key] = value
		}
	}
	base, client, err := m.listen(httpd.NewSettings(c.Process))
	if err != nil {
		return err
	}
	for _, f := range m.flows {
		if err := f.worker.join(base+f.path(), client); err != nil {
			return fmt.Errorf("%v: %w", f, err)
		}
		f.api.Attach(f.worker.Herder)
	}
	return nil
}

func (m *mirrorMaker) addFlow(flow mirrorconfig.Flow, plugins []connect.Plugin) error {
	env := m.env
	s := httpd.NewSettings(flow.Worker)
	env.Log = env.Log.With("flow", flow.String())
	w := readWorker(s, flow.Worker, plugins, mode{distributed: true}, env)
	m.flows = append(m.flows, &mirrorFlow{Flow: flow, worker: w, log: env.Log, api: rest.New(rest.Config{Plugins: w.plugins, Loggers: w.loggers})})
	if err := s.Finish(env.Log); err != nil {
		return err
	}
	for _, config := range flow.Connectors {
		report, err := w.runner.Validate(config)
		err = errors.Join(err, report.Err())
		if err != nil {
			return fmt.Errorf("%s: %w", config["name"], err)
		}
	}
	return nil
}

// path is where the flow's routes are below the advertised URL, as in Apache Kafka.
func (f *mirrorFlow) path() string {
	return url.PathEscape(f.Source) + "/" + url.PathEscape(f.Target) + "/"
}

// listen starts the internal REST server if it is enabled. It returns the URL by which other
// processes know this one, and the client that reaches them.
func (m *mirrorMaker) listen(s *httpd.Settings) (string, *http.Client, error) {
	log := m.env.Log
	if !s.Bool(internalRESTKey, false) {
		for _, f := range m.flows { // The tasks of a second process could not ask the leader for fencing.
			f.worker.config.Group.UsesDecision = false
		}
		refuse := func(context.Context, string, string) (net.Conn, error) {
			return nil, errors.New("several MirrorMaker processes need " + internalRESTKey + "=true")
		}
		return fmt.Sprintf("http://mirror-maker-%d.invalid/", os.Getpid()), &http.Client{Transport: &http.Transport{DialContext: refuse}}, s.Finish(log)
	}
	l := readListeners(s, log)
	if l.main.Authentication.ByService {
		s.Fail(errors.New(methodKey + ": MirrorMaker has several clusters, so it cannot accept the logins of one; use " + extensionsKey))
	}
	s.Prefixed("ssl.") // the clusters' clients use them
	if err := s.Finish(log); err != nil {
		return "", nil, err
	}
	service := httpd.Service{Name: "kafka_connect", Title: "Barnabas MirrorMaker", Version: m.env.Version, ContentType: rest.ContentType, Ready: m.health}
	for _, f := range m.flows {
		f.worker.config.Group.RequireSignatures = l.main.Authentication.Required()
		f.worker.addMetrics(&service, prometheus.Labels{"source": f.Source, "target": f.Target})
		for _, route := range f.api.Routes() {
			switch route.Method + " " + strings.TrimPrefix(route.Path, "/connectors/{connector}") {
			case "POST /tasks", "PUT /fence", "GET /status":
				route.Path = "/" + f.path() + route.Path[1:]
				service.Routes = append(service.Routes, route)
			}
		}
	}
	var err error
	m.server, err = httpd.Start(l.main, service, log)
	if err != nil {
		return "", nil, err
	}
	if l.byDefault {
		log.Warn("the internal REST server is on loopback, so processes on other machines cannot share the work; set listeners for that")
	}
	base, err := l.advertised(m.server.URLs())
	return base, l.client, err
}

func (m *mirrorMaker) health() error {
	for _, f := range m.flows {
		if err := f.api.Ready(); err != nil {
			return fmt.Errorf("%v: %w", f, err)
		}
	}
	return nil
}

// run starts the flows side by side, so that a cluster that is down delays only its own.
func (m *mirrorMaker) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var running sync.WaitGroup
	failures := make([]error, len(m.flows))
	var places []string
	for i, f := range m.flows {
		places = append(places, f.String())
		running.Go(func() { f.configure(ctx) })
		running.Go(func() {
			defer stop()
			if err := f.worker.Run(ctx); err != nil {
				failures[i] = fmt.Errorf("%v: %w", f, err)
			}
		})
	}
	for _, f := range m.flows {
		select {
		case <-f.worker.Herder.Ready():
		case <-ctx.Done():
		}
	}
	if m.server != nil {
		places = append(places, m.server.URLs()...)
	}
	if ctx.Err() == nil {
		m.env.Ready(places)
	}
	running.Wait()
	return errors.Join(failures...)
}

// configure stores this process's connectors whenever it leads the group and they differ. After
// a rolling restart the new properties therefore apply.
func (f *mirrorFlow) configure(ctx context.Context) {
	h := f.worker.Herder
	select {
	case <-h.Ready():
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		for _, config := range f.Connectors {
			if stored, err := h.Connector(ctx, config["name"]); err == nil && maps.Equal(stored.Config, config) {
				continue
			}
			_, _, err := h.Put(ctx, config["name"], config)
			if _, follower := errors.AsType[*herder.Redirect](err); err != nil && !follower && ctx.Err() == nil {
				f.log.Warn("cannot store the configuration of a connector; retrying", "connector", config["name"], "error", err)
			}
		}
		retry.Sleep(ctx, configureInterval)
	}
}
