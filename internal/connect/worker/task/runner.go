package task

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/connect/worker/offsets"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
)

// Config is what a Runner needs from its worker.
type Config struct {
	Plugins *plugins.Registry
	// Settings holds the worker's properties. NewRunner takes those that concern tasks.
	Settings *httpd.Settings
	// Connection holds bootstrap.servers and the security properties of the worker.
	Connection client.Properties
	// Expand resolves references to config providers. It may be nil.
	Expand func(string) (string, error)
	// Providers has the names of those providers, which a connector with an owner cannot use.
	Providers []string
	// Files says which files connectors without an owner may open.
	Files localfs.Access
	// Access has the rights of connectors' owners. It is nil without authentication.method=KAFKA, and a
	// connector with an owner then fails. The caller closes it after the Runner.
	Access *access.Watcher
	// GroupID is empty for a standalone worker.
	GroupID string
	// Offsets of sources are in OffsetsTopic, which the worker creates, or else in OffsetsFile.
	OffsetsTopic, OffsetsFile string
	// StateTopics are the worker's other topics.
	StateTopics []string
	// ExactlyOnce makes all sources use transactions. See also Runner.SetGroupDelivery.
	ExactlyOnce bool
	Log         *slog.Logger
	// Now is the clock that stalls are measured with, and StallCheck the real time between two checks
	// of a task. The defaults are time.Now and five seconds.
	Now        func() time.Time
	StallCheck time.Duration
}

// Runner runs connectors and tasks. Its methods are safe for concurrent use.
type Runner struct {
	Config
	converters                map[string]string
	producer, consumer, admin client.Properties
	flushInterval, stopWait   time.Duration
	transactionTimeout        time.Duration // unless a producer has its own
	createTopics              bool
	overridePolicy            string
	overridable, tokenURLs    []string
	assertionFiles            []string
	owners                    owners
	schemaRegistry            registryclient.Config
	offsetPartitions          int32
	offsetReplicas            int16
	offsets                   offsets.Store
	plans                     planWatch
	groupDelivery             atomic.Pointer[connect.Delivery]

	mu    sync.Mutex
	tasks map[*Task]struct{} // for the metrics
}

// NewRunner checks the worker's properties and opens no connection. The caller closes it.
func NewRunner(config Config) (*Runner, error) {
	s := config.Settings
	r := &Runner{Config: config, tasks: map[*Task]struct{}{}, converters: map[string]string{},
		producer: s.Prefixed("producer."), consumer: s.Prefixed("consumer."), admin: s.Prefixed("admin."),
		flushInterval:      time.Duration(s.Int("offset.flush.interval.ms", 60_000, 0, 1<<40)) * time.Millisecond,
		stopWait:           s.Millis("task.shutdown.graceful.timeout.ms", 5*time.Second),
		transactionTimeout: time.Minute,
		createTopics:       s.Bool("topic.creation.enable", true),
		overridePolicy:     readOverridePolicy(s),
		overridable:        s.List("connector.client.config.override.allowlist", ""),
		tokenURLs:          readAllowed(s, allowedURLsKey),
		assertionFiles:     readAllowed(s, allowedFilesKey),
		owners:             readOwners(s, &config),
		schemaRegistry:     readSchemaRegistry(s, &config),
	}
	r.plans.failing = map[string]*failingPlan{}
	r.StallCheck = cmp.Or(r.StallCheck, defaultStallCheck)
	if r.Now == nil {
		r.Now = time.Now
	}
	delete(r.admin, "listeners") // of the REST API
	for key, fallback := range map[string]string{"key.converter": "", "value.converter": "", "header.converter": "SimpleHeaderConverter"} {
		r.converters[key] = s.Text(key, fallback)
		if r.converters[key] == "" {
			return nil, errors.New(`Missing required configuration "` + key + `" which has no default value.`) //nolint:staticcheck // Apache Kafka's message
		}
		for name, value := range s.Prefixed(key + ".") {
			r.converters[key+"."+name] = value
		}
	}
	report, err := r.Plugins.CheckConverters(plugins.Host{Converters: r.converters, Registry: r.inheritanceOf})
	r.warn(r.Log, report.Warnings)
	r.warn(r.Log, monitoringWarnings("producer.", r.producer))
	r.warn(r.Log, monitoringWarnings("consumer.", r.consumer))
	err = errors.Join(err, r.checkClients(new(plugins.Settings)))
	if err == nil && r.owners.login != "" {
		err = r.checkClients(&plugins.Settings{Owner: "check"})
	}
	if err != nil {
		return nil, err
	}
	if r.OffsetsTopic == "" {
		r.offsets, err = offsets.OpenFile(r.OffsetsFile)
	} else {
		own := merged(r.Connection, client.Properties{"client.id": r.GroupID + "-offsets"})
		r.offsets, err = offsets.NewTopic(r.OffsetsTopic, own, own, r.Log)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

func readOverridePolicy(s *httpd.Settings) string {
	const key = "connector.client.config.override.policy"
	policy := strings.TrimPrefix(s.Text(key, "All"), "org.apache.kafka.connect.connector.policy.")
	policy = strings.TrimSuffix(policy, "ConnectorClientConfigOverridePolicy")
	switch policy {
	case "All", "None", "Principal", "Allowlist":
		return policy
	}
	s.Fail(errors.New(key + " must be All, None, Principal or Allowlist"))
	return "None"
}

func (*Runner) warn(log *slog.Logger, warnings []string) {
	for _, warning := range warnings {
		log.Warn(warning)
	}
}

// Open tells the runner that the offsets topic exists, and lets the topics of connectors'
// own offsets take its size. It reads no offsets: a worker without sources never does.
func (r *Runner) Open(ctx context.Context) error {
	if r.OffsetsTopic == "" {
		return nil
	}
	return r.withAdmin(r.Connection, func(admin *client.Admin) error {
		described, err := admin.DescribeTopics(ctx, r.OffsetsTopic)
		if partitions := described[r.OffsetsTopic].Partitions; err == nil && len(partitions) > 0 {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.offsetPartitions = int32(len(partitions))
			r.offsetReplicas = int16(len(partitions[0].Replicas))
		}
		if errors.Is(err, client.ErrUnknownTopic) {
			return nil // just created, and this broker does not know yet; the defaults apply
		}
		return err
	})
}

// Close releases the offsets store. The tasks must have been stopped.
func (r *Runner) Close() error { return r.offsets.Close() }

func merged(layers ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	return all
}
