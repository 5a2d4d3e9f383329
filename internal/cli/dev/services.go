package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/version"
	"barnabas/internal/cli/secure"
	"barnabas/internal/clientkit/serviceacl"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/connect/worker"
	"barnabas/internal/httpd"
	"barnabas/internal/security/auditline"
	"barnabas/internal/services/console"
	"barnabas/internal/services/registry"
	"barnabas/internal/services/restproxy"
)

const (
	// defaultPort is the default of --port. Only with it do the services have their usual ports.
	defaultPort = 9092
	// serviceStartTimeout bounds the wait for a service, during which no node is restarted.
	serviceStartTimeout = 30 * time.Second
)

// The names of the services, and of their logs.
const (
	registryName = "schema-registry"
	proxyName    = "rest-proxy"
	workerName   = "connect"
	consoleName  = "console"
)

const workerGroup = "connect-dev"

// service is an HTTP service, or the demonstration, inside the barnabas dev process.
type service struct {
	name string
	// url is empty if err says why the service did not start. The demonstration has a summary here.
	url string
	err error
	// stop returns when the service has ended.
	stop func() error
}

// startServices starts the schema registry, the REST proxy, the Connect worker, the backup, the console and the demonstration.
// The cluster stays useful without them, so a failure is only reported.
func startServices(ctx context.Context, c *cluster, plugins []connect.Plugin) []service {
	users := []string{serviceacl.Registry, serviceacl.Connect, serviceacl.ConnectOwners}
	if c.demo != demoOff {
		users = append(users, demoUser)
	}
	c.createLogins(ctx, users...)
	servers := c.join(func(id int) string { return address(c.clientPort(id)) })
	schemas := c.startService(ctx, registryName, registry.Run, map[string]string{
		"listeners": c.serviceListener(registry.DefaultPort, 4), "kafkastore.bootstrap.servers": servers})
	proxy := c.startService(ctx, proxyName, restproxy.Run, map[string]string{
		"listeners": c.serviceListener(restproxy.DefaultPort, 5), "bootstrap.servers": servers, "schema.registry.url": schemas.url})
	demo := c.prepareDemo(schemas)
	worker := c.startService(ctx, workerName, func(ctx context.Context, properties map[string]string, env httpd.Environment) error {
		// The worker joins its group in the background. Requests wait for that.
		env.Listening = env.Ready
		env.Ready = func([]string) {}
		return worker.RunDistributed(ctx, plugins, properties, env)
	}, c.workerProperties(servers, schemas.url))
	services := []service{schemas, proxy, worker}
	web := map[string]string{
		"listeners": c.serviceListener(console.DefaultPort, 7), "bootstrap.servers": servers, "schema.registry.url": schemas.url, "connect.url": worker.url}
	for _, backup := range c.startBackup(ctx) {
		services = append(services, backup)
		web["backup.url"] = backup.url
	}
	services = append(services, c.startService(ctx, consoleName, console.Run, web))
	if demo != nil {
		services = append(services, demo.start(ctx, servers, schemas, worker))
	}
	return services
}

func (c *cluster) workerProperties(servers, registryURL string) map[string]string {
	p := secure.WorkerSettings(workerGroup)
	maps.Copy(p, map[string]string{"listeners": c.serviceListener(worker.DefaultPort, 6), "bootstrap.servers": servers,
		"schema.registry.url": registryURL, "config.providers": "env,file", "offset.flush.interval.ms": "1000",
		"offset.storage.partitions": "1", "status.storage.partitions": "1", "scheduled.rebalance.max.delay.ms": "0", localfs.Key: "."})
	return p
}

// serviceListener returns a service's usual address, or one at an offset from a chosen --port. If
// that is taken, any free port serves.
func (c *cluster) serviceListener(usual, offset int) string {
	port := c.port + offset
	if c.port == defaultPort {
		port = usual
	}
	if l, err := net.Listen("tcp", address(port)); err != nil || l.Close() != nil {
		port = 0
	}
	return c.scheme() + address(port)
}

func (c *cluster) startService(ctx context.Context, name string,
	run func(context.Context, map[string]string, httpd.Environment) error, properties map[string]string) service {
	s := service{name: name, stop: func() error { return nil }}
	if c.secure {
		s.err = c.secureService(name, properties)
		if s.err != nil {
			return s
		}
	}
	log, err := openServiceLog(filepath.Join(c.dir, name+".log"))
	if err != nil {
		s.err = err
		return s
	}
	ctx, cancel := context.WithCancel(ctx)
	ready := make(chan string, 1)
	done := make(chan error, 1)
	go func() {
		logger := slog.New(auditline.NewTextHandler(log, nil))
		err := run(ctx, properties, httpd.Environment{Log: logger, Version: version.OfBuild(), Ready: func(urls []string) { ready <- urls[0] }})
		if err != nil {
			logger.Error("the service has failed", "error", err)
		}
		done <- errors.Join(err, log.Close())
	}()
	s.stop = func() error {
		cancel()
		return <-done
	}
	select {
	case s.url = <-ready:
	case err := <-done:
		done <- nil
		s.err = errors.Join(err, ctx.Err())
	case <-time.After(serviceStartTimeout):
		s.err = fmt.Errorf("see %s", log.Name())
	}
	return s
}

// stopServices stops the services while the nodes still run, so that consumers can commit.
func (s *supervisor) stopServices() {
	for _, service := range slices.Backward(s.services) {
		if err := service.stop(); err != nil {
			s.reportf("%s: %v", service.name, err)
		}
	}
}
