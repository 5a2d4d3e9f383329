package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"barnabas/connect"
	"barnabas/internal/connect/worker/connectorconfig"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/httpd"
)

// RunDistributed runs a member of a group of workers until ctx ends or the worker cannot continue.
func RunDistributed(ctx context.Context, plugins []connect.Plugin, properties map[string]string, env httpd.Environment) error {
	return (&process{mode: mode{distributed: true}, env: env}).run(ctx, plugins, properties)
}

// RunStandalone runs a worker without a group, with the connectors that the files describe. It fails
// if one of them cannot be created.
func RunStandalone(ctx context.Context, plugins []connect.Plugin, properties map[string]string, files []string, env httpd.Environment) error {
	p := &process{env: env, files: files}
	for _, file := range files {
		c, err := connectorconfig.ReadFile(file)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(p.connectors, func(other connectorconfig.Connector) bool { return other.Name == c.Name }); i >= 0 {
			return fmt.Errorf("%s and %s both describe the connector %q", files[i], file, c.Name)
		}
		p.connectors = append(p.connectors, c)
	}
	return p.run(ctx, plugins, properties)
}

// process is a worker with its listeners.
type process struct {
	mode mode
	env  httpd.Environment
	// connectors are those of files, in the same order.
	connectors []connectorconfig.Connector
	files      []string

	worker  *Worker
	servers []*httpd.Server // the main one first
}

func (p *process) run(ctx context.Context, plugins []connect.Plugin, properties map[string]string) error {
	if err := p.open(plugins, properties); err != nil {
		return errors.Join(err, p.closeServers(), p.worker.close())
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	started := make(chan error, 1)
	go func() {
		err := p.start(running)
		if err != nil {
			stop()
		}
		started <- err
	}()
	// The listeners outlive the herder, so that a leader that is stopping still serves its followers.
	err := p.worker.Herder.Run(running)
	stop()
	return errors.Join(<-started, err, p.closeServers(), p.worker.close())
}

// open reads the properties, binds the listeners and creates the herder.
func (p *process) open(plugins []connect.Plugin, properties map[string]string) error {
	s := httpd.NewSettings(properties)
	l := readListeners(s, p.env.Log)
	p.mode.kafkaLogins = l.main.Authentication.ByService
	p.worker = readWorker(s, properties, plugins, p.mode, p.env)
	if g := p.worker.config.Group; g != nil {
		g.RequireSignatures = l.main.Authentication.Required()
	}
	if l.sharesTLS {
		s.Prefixed("ssl.") // they have an effect even if the Kafka connection does not use them
	}
	if err := s.Finish(p.env.Log); err != nil {
		return err
	}
	w := p.worker
	log := p.worker.loggers.Part("rest")
	api := rest.New(rest.Config{Plugins: w.plugins, Validate: w.runner.Validate, Client: l.client, Loggers: w.loggers, Gate: w.gate})
	service := httpd.Service{Name: "kafka_connect", Title: "Barnabas Connect worker", Version: p.env.Version, ContentType: rest.ContentType,
		Routes: api.Routes(), Ready: api.Ready, Authenticate: api.Authenticate, Rewrite: api.Rewrite}
	w.addMetrics(&service, nil)
	if l.admin == nil && !l.noAdmin {
		service.Routes = append(service.Routes, api.AdminRoutes()...)
	}
	server, err := httpd.Start(l.main, service, log)
	if err != nil {
		return err
	}
	p.servers = append(p.servers, server)
	if l.admin != nil {
		service.Routes = api.AdminRoutes()
		admin, err := httpd.Start(*l.admin, service, log)
		if err != nil {
			return fmt.Errorf("admin.%w", err)
		}
		p.servers = append(p.servers, admin)
	}
	url, err := l.advertised(server.URLs())
	if err == nil {
		err = w.join(url, l.client)
	}
	if err != nil {
		return err
	}
	api.Attach(w.Herder)
	if l.byDefault && p.mode.distributed {
		log.Warn("the REST API is on loopback, so workers on other machines cannot share this group; set listeners for that", "url", url)
	}
	if p.env.Listening != nil {
		p.env.Listening(server.URLs())
	}
	return nil
}

// start waits for the herder, creates the connectors of a standalone worker and reports readiness. It
// returns nil if ctx ends first.
func (p *process) start(ctx context.Context) error {
	h := p.worker.Herder
	select {
	case <-h.Ready():
	case <-ctx.Done():
		return nil
	}
	for i, c := range p.connectors {
		if _, err := h.Create(ctx, c.Name, c.Config, herder.State(c.InitialState)); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("%s: %w", p.files[i], err)
		}
	}
	var urls []string
	for _, server := range p.servers {
		urls = append(urls, server.URLs()...)
	}
	p.env.Ready(urls)
	return nil
}

func (p *process) closeServers() (err error) {
	for _, server := range p.servers {
		err = errors.Join(err, server.Close())
	}
	return err
}
