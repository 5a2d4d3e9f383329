package backupservice

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/status"
	"barnabas/internal/httpd"
	"barnabas/internal/objectstore"
)

// standbyPort is the port of the standby's default listener.
const standbyPort = 8085

// standbyService is a running follower. Any goroutine may call its methods.
type standbyService struct {
	status   func() standby.Status
	now      func() time.Time
	store    string
	interval time.Duration
	started  time.Time
}

// RunStandby applies the restore points of a backup to a standby cluster until ctx ends. A program that
// uses only directories passes a nil open.
func RunStandby(ctx context.Context, open objectstore.Opener, properties map[string]string, env httpd.Environment) (err error) {
	c, options, err := readStandbyConfig(properties, env.Log)
	if err != nil {
		return err
	}
	options.Cluster, err = openCluster(c.client, env.Log)
	if err != nil {
		return fmt.Errorf("client.*: %w", err)
	}
	defer func() { err = errors.Join(err, options.Cluster.Admin.Close()) }()
	options.Backup, err = openStore(ctx, c.store, open)
	if err != nil {
		return err
	}
	defer options.Backup.Close()
	follower := standby.New(options)
	s := &standbyService{status: follower.Status, now: time.Now, store: c.store.String(), interval: options.Interval, started: time.Now()}
	urls, stop, err := c.listen(s.describe(env.Version), env.Log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stop()) }()
	env.Log.Info("following a backup", "store", s.store, "interval", options.Interval, "deleted.topics.retention", options.DeletedRetention)
	env.Ready(urls)
	return follower.Run(ctx)
}

// readStandbyConfig returns options that lack the cluster and the bucket.
func readStandbyConfig(properties map[string]string, log *slog.Logger) (connections, standby.Options, error) {
	s := newSettings(properties)
	c := readConnections(s, standbyPort, "barnabas-standby", log)
	options := standby.Options{
		Interval:         s.Millis("interval.ms", standby.DefaultInterval),
		DeletedRetention: s.Millis("deleted.topics.retention.ms", standby.DefaultDeletedRetention),
		Replicas:         int(s.Int("replication.factor", 0, 0, math.MaxInt16)),
		SkipACLs:         s.Bool("skip.acls", false),
		ReadWithoutACLs:  s.Bool("read.without.acls", false),
		Configs:          s.Prefixed("topic.config."),
		Log:              log,
	}
	if err := restore.CheckConfigs(options.Configs); err != nil {
		s.Fail(fmt.Errorf("topic.config.* %w", err))
	}
	return c, options, s.Finish(log)
}

func (s *standbyService) describe(version string) httpd.Service {
	return httpd.Service{
		Name:        standbyNamespace,
		Title:       "Barnabas standby",
		Version:     version,
		ContentType: "application/json",
		Routes: []httpd.Route{{Method: "GET", Path: status.Path, Summary: "The state of the standby, and its problems", Response: status.StandbyReport{},
			Handle: func(*httpd.Request) (any, error) { return s.report(), nil }}},
		Ready:      s.ready,
		Collectors: []prometheus.Collector{prometheus.CollectorFunc(s.collect)},
	}
}

// ready depends on neither the lag nor the last attempt. A first load can take hours, and the source may be
// down for good, and neither may block a rollout of the standby's installation.
func (s *standbyService) ready() error {
	if s.status().Phase == standby.Starting {
		return errors.New("the follower is starting; " + status.Path + " has its problems")
	}
	return nil
}
