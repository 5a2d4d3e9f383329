package worker

import (
	"context"
	"errors"
	"math"
	"net/http"
	"os"
	"sync/atomic"

	"barnabas/connect"
	"barnabas/internal/base/provider"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/connect/worker/store"
	"barnabas/internal/connect/worker/task"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
)

// Worker is a worker without listeners.
type Worker struct {
	// Herder creates and describes connectors while Run is running.
	Herder herder.Herder

	plugins *plugins.Registry
	runner  *task.Runner
	loggers *rest.Loggers
	config  herder.Config
	gate    *access.Gate // nil without authentication.method=KAFKA
	joined  atomic.Bool  // set after Herder, for scrapes that come earlier
}

// mode says how a worker runs.
type mode struct {
	// distributed makes it a member of a group.
	distributed bool
	// kafkaLogins is true with authentication.method=KAFKA.
	kafkaLogins bool
}

// readWorker returns a worker that has no herder yet. Mistakes are recorded in s.
func readWorker(s *httpd.Settings, properties map[string]string, all []connect.Plugin, m mode, env httpd.Environment) *Worker {
	w := &Worker{loggers: rest.NewLoggers(env.Log)}
	w.config = herder.Config{Connection: readConnection(s), Log: w.loggers.Part("herder"),
		NoTopicTracking: !s.Bool("topic.tracking.enable", true), NoTopicReset: !s.Bool("topic.tracking.allow.reset", true),
		SetLogLevel: func(logger, level string) { w.loggers.Set(logger, level) }}
	// NewSettings has reported a mistake in the providers.
	providers, _ := provider.Configure(func(name string) string { return properties[name] }, os.Environ())
	tasks := task.Config{Settings: s, Connection: w.config.Connection, Expand: providers.Expand, Providers: sorting.Keys(providers), Log: w.loggers.Part("task")}
	if m.kafkaLogins {
		tasks.Access = w.openGate(s)
	}
	if m.distributed {
		g := readGroup(s)
		w.config.Group = g
		tasks.GroupID = g.ID
		tasks.Files = localfs.Within(s.List(localfs.Key, ""))
		tasks.OffsetsTopic = g.OffsetTopic.Name
		tasks.StateTopics = []string{g.ConfigTopic.Name, g.StatusTopic.Name}
		tasks.ExactlyOnce = g.ExactlyOnce == "enabled"
	} else {
		tasks.OffsetsFile = required(s, "offset.storage.file.filename")
		s.Refuse("exactly.once.source.support", "it needs a distributed worker", "disabled")
	}
	var err error
	w.plugins, err = plugins.New(withVersion(all, env.Version))
	if err == nil {
		tasks.Plugins = w.plugins
		w.runner, err = task.NewRunner(tasks)
	}
	w.config.SetDecision = func(d store.Decision) {
		w.runner.SetGroupDelivery(connect.Delivery{ExactlyOnce: d.Enabled, Reason: d.Reason})
	}
	s.Fail(err)
	return w
}

// openGate starts to follow Kafka's ACLs. It returns nil after a mistake, which it records in s.
func (w *Worker) openGate(s *httpd.Settings) *access.Watcher {
	var err error
	w.gate, err = access.OpenGate(access.ReadConfig(s, w.config.Connection), w.loggers.Part("rest"))
	if err != nil {
		s.Fail(err)
		return nil
	}
	w.config.Owners = &herder.Owners{
		HasSCRAMUser:  w.hasSCRAMUser,
		MaxConnectors: int(s.Int(herder.MaxConnectorsKey, 100, 0, math.MaxInt32)),
		MaxTasks:      int(s.Int(herder.MaxTasksKey, 200, 0, math.MaxInt32)),
	}
	return w.gate.Watcher
}

// hasSCRAMUser reads the users again before it says no, because one may just have been created.
func (w *Worker) hasSCRAMUser(ctx context.Context, user string) (bool, error) {
	if w.gate.Rules().HasSCRAMUser(user) || w.gate.Refresh(ctx).HasSCRAMUser(user) {
		return true, nil
	}
	return false, w.gate.Ready()
}

func withVersion(all []connect.Plugin, version string) (versioned []connect.Plugin) {
	for _, plugin := range all {
		if plugin.Version == "" {
			plugin.Version = version
		}
		versioned = append(versioned, plugin)
	}
	return versioned
}

// join creates the herder of a worker that others reach at url.
func (w *Worker) join(url string, client *http.Client) (err error) {
	w.config.URL = url
	w.config.HTTP = client
	w.config.Runner = herder.Adapt(w.runner, w.plugins)
	w.Herder, err = herder.New(w.config)
	w.joined.Store(err == nil)
	return err
}

// Run runs the worker until ctx ends or the worker cannot continue. When it returns, the tasks have
// committed their offsets and the worker has left its group.
func (w *Worker) Run(ctx context.Context) error {
	return errors.Join(w.Herder.Run(ctx), w.close())
}

func (w *Worker) close() (err error) {
	if w.runner != nil {
		err = w.runner.Close()
	}
	if w.gate != nil {
		err = errors.Join(err, w.gate.Close())
	}
	return err
}
