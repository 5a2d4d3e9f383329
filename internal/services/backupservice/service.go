package backupservice

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/client"
	"barnabas/internal/backup"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/status"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/httpd"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/remotelog/bucket"
)

// service is a running backup. Any goroutine may call its methods.
type service struct {
	status   func() backup.Status
	now      func() time.Time
	store    string
	interval time.Duration
	started  time.Time
}

// Run backs up a cluster until ctx ends. A program that uses only directories passes a nil open.
func Run(ctx context.Context, open objectstore.Opener, properties map[string]string, env httpd.Environment) (err error) {
	c, err := readConfig(properties, env.Log)
	if err != nil {
		return err
	}
	c.options.Cluster, err = openCluster(c.client, env.Log)
	if err != nil {
		return fmt.Errorf("client.*: %w", err)
	}
	defer func() { err = errors.Join(err, c.options.Cluster.Admin.Close()) }()
	c.options.Bucket, err = openStore(ctx, c.store, open)
	if err != nil {
		return err
	}
	defer c.options.Bucket.Close()
	if c.privateStore {
		c.options.Bucket.KeepPrivate(env.Log)
	}
	runner := backup.New(c.options)
	defer runner.Close()
	s := &service{status: runner.Status, now: time.Now, store: c.store.String(), interval: c.options.Interval, started: time.Now()}
	urls, stop, err := c.listen(s.describe(env.Version), env.Log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	env.Log.Info("backing up", "store", s.store, "interval", c.options.Interval, "retention", c.options.Retention)
	env.Ready(urls)
	return s.runRounds(ctx, runner, env.Log)
}

// openStore only reads. A refusal at the start is a mistake in the settings, but an outage is no error here,
// because the services report and outlast it.
func openStore(ctx context.Context, c bucket.Config, open objectstore.Opener) (*bucket.Bucket, error) {
	b, err := bucket.Open(c, open)
	if err != nil {
		return nil, err
	}
	if err := inspect.Reach(ctx, b); objectstore.Permanent(err) {
		b.Close()
		return nil, fmt.Errorf("the store %s: %w", c, err)
	}
	return b, nil
}

func openCluster(properties client.Properties, log *slog.Logger) (*inspect.Cluster, error) {
	var conn *adminconn.Conn
	admin, err := cloudclient.NewAdmin(properties, client.Logger(log),
		clientopt.NoEngineLog, // a failed round has the cause, and is not logged at every attempt
		client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } }))
	if err != nil {
		return nil, err
	}
	cluster := inspect.NewCluster(admin, conn, properties)
	cluster.NewConsumer = cloudclient.WithLogins(cluster.NewConsumer)
	cluster.NewProducer = cloudclient.WithLogins(cluster.NewProducer)
	return cluster, nil
}

func (s *service) runRounds(ctx context.Context, runner *backup.Runner, log *slog.Logger) error {
	rounds := roundLog{log: log}
	err := runner.Run(ctx, func(result backup.Result, err error) {
		if err == nil {
			rounds.succeeded(result, s.now())
		} else if ctx.Err() == nil {
			rounds.failed(err, s.now())
		}
	})
	if err != nil {
		return fmt.Errorf("the store %s: %w", s.store, err)
	}
	return nil
}

func (s *service) describe(version string) httpd.Service {
	return httpd.Service{
		Name:        namespace,
		Title:       "Barnabas backup",
		Version:     version,
		ContentType: "application/json",
		Routes: []httpd.Route{{Method: "GET", Path: status.Path, Summary: "The state of the backup, and its problems", Response: status.Report{},
			Handle: func(*httpd.Request) (any, error) { return s.report(), nil }}},
		Ready:      s.ready,
		Collectors: []prometheus.Collector{prometheus.CollectorFunc(s.collect)},
	}
}

// ready gives no cause, because /readyz needs no login.
func (s *service) ready() error {
	switch current := s.status(); {
	case current.Standby:
		return nil
	case current.Err != nil:
		return errors.New("the last round has failed; " + status.Path + " has the error")
	case current.Rounds == 0:
		return errors.New("the first round has not ended")
	}
	return nil
}
