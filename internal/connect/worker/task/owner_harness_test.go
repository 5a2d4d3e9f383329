package task

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/testnode"
	"barnabas/internal/testnode/secured"
	"barnabas/kafkatest"
)

func (*numberSource) Confine(*confine.Limits)  {}
func (*listSink) Confine(*confine.Limits)      {}
func (*textConverter) Confine(*confine.Limits) {}

func (*numberSource) AdviseOnTopic(topic string) string {
	return map[string]string{"beats": "Set beats.topic."}[topic]
}

// route sends each record to the topic before the colon in its value.
type route struct{ confine.Harmless }

func (route) Define(*connect.Keys) {}

func (route) Apply(_ context.Context, r *connect.Record) (bool, error) {
	r.Topic, _, _ = strings.Cut(r.Value.Text(), ":")
	return true, nil
}

// unconfinable is a source that does not implement confine.Plugin.
type unconfinable struct{ configured *bool }

func (u unconfinable) Define(*connect.Keys) { *u.configured = true }

func (unconfinable) OpenSource(context.Context, connect.SourceTask) (connect.Source, error) {
	return nil, os.ErrInvalid
}

// ownedWorld is a world whose broker has ACLs. The worker's logins are "worker" and "owners", and a team's is "shop".
type ownedWorld struct {
	*world
	kafka *secured.Node
	// directory is barnabas.owners.directory.
	directory  string
	configured bool
}

func newOwnedWorld(t *testing.T, properties ...string) *ownedWorld {
	t.Parallel()
	return startOwnedWorld(t, properties...)
}

// startOwnedWorld is for a test that must run alone.
func startOwnedWorld(t *testing.T, properties ...string) *ownedWorld {
	node := secured.Start(t, testnode.AutoCreateTopics(),
		kafkatest.Config("group.consumer.heartbeat.interval.ms", "50"), kafkatest.Config("group.consumer.min.heartbeat.interval.ms", "50"),
		kafkatest.Topic("offsets", 1, "cleanup.policy=compact"), kafkatest.Topic("data", 1), kafkatest.Topic("dogs", 1), kafkatest.Topic("configs", 1))
	node.AddUsers(t, "worker", "owners", "shop")
	node.AddACLs(t, "worker ALLOW DESCRIBE CLUSTER kafka-cluster", "worker ALLOW ALL TOPIC offsets",
		"owners ALLOW ALL TOPIC *", "owners DENY READ TOPIC offsets", "owners ALLOW ALL GROUP *", "owners ALLOW WRITE TRANSACTIONAL_ID workers-*")
	w := &ownedWorld{world: &world{t: t, node: node.Node, login: node.Login("root"), used: map[string]bool{}}, kafka: node, directory: t.TempDir()}
	log := slog.New(slog.DiscardHandler)
	watcher, err := access.Watch(node.Login("worker"), log)
	must(t, err)
	t.Cleanup(func() { must(t, watcher.Close()) })
	settings := httpd.NewSettings(pairs(slices.Concat([]string{"key.converter=Text", "value.converter=Text", "offset.flush.interval.ms=20",
		"producer.sasl.jaas.config=" + node.Login("worker")[jaasKey], ownersLoginKey + "=" + node.Login("owners")[jaasKey],
		ownersDirectoryKey + "=" + w.directory}, properties)...))
	expand := func(text string) (string, error) { return strings.ReplaceAll(text, "${vault:x}", "hunter2"), nil }
	w.runner, err = NewRunner(Config{Plugins: w.plugins(), Connection: node.Login("worker"), GroupID: "workers", OffsetsTopic: "offsets",
		StateTopics: []string{"configs"}, Access: watcher, Log: log, Expand: expand, Providers: []string{"vault", "file"}, Settings: settings})
	must(t, err)
	t.Cleanup(func() { must(t, w.runner.Close()) })
	must(t, settings.Finish(log))
	must(t, w.runner.Open(t.Context()))
	return w
}

func (w *ownedWorld) plugins() *plugins.Registry {
	registry, err := plugins.New(append(convert.Plugins(),
		connect.Plugin{Name: "test.NumberSourceConnector", New: func() connect.Configurable { return &numberSource{w: w.world} }},
		connect.Plugin{Name: "test.ListSinkConnector", New: func() connect.Configurable { return &listSink{w: w.world} }},
		connect.Plugin{Name: "test.TextConverter", New: func() connect.Configurable { return &textConverter{} }},
		connect.Plugin{Name: "test.Route", New: func() connect.Configurable { return route{} }},
		connect.Plugin{Name: "test.Unconfinable", New: func() connect.Configurable { return unconfinable{configured: &w.configured} }},
		connect.Plugin{Name: "test.Drop", New: func() connect.Configurable { return drop{} }},
		connect.Plugin{Name: "test.Odd", New: func() connect.Configurable { return odd{} }},
		connect.Plugin{Name: "test.ForeignConverter", New: func() connect.Configurable { return struct{ connect.Converter }{&textConverter{}} }},
	))
	must(w.t, err)
	return registry
}

func ofShop(config map[string]string) map[string]string {
	return merged(pairs(confine.OwnerKey+"=shop", confine.LoginKey+"="+confine.SCRAM), config)
}

// grant gives the user shop rights such as "READ TOPIC data".
func (w *ownedWorld) grant(rights ...string) {
	w.t.Helper()
	for _, right := range rights {
		w.kafka.AddACLs(w.t, "shop ALLOW "+right)
	}
}

// revoke returns when the worker has learned that shop has lost a right.
func (w *ownedWorld) revoke(right string) {
	w.t.Helper()
	before := w.runner.Access.Refresh(w.t.Context())
	_, err := w.kafka.Admin.DeleteACLs(w.t.Context(), secured.ParseACL("shop ALLOW "+right).Filter())
	must(w.t, err)
	testwait.Until(w.t, "the new rules", func() bool { return w.runner.Access.Refresh(w.t.Context()) != before })
}

// write creates a file below barnabas.owners.directory, and returns its path.
func (w *ownedWorld) write(name, text string) string {
	path := filepath.Join(w.directory, name)
	must(w.t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(w.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
