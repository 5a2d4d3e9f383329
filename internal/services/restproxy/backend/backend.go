// Package backend is what the two versions of the REST proxy's API share: the Kafka and registry
// clients, the embedded formats, producing, and the translation of errors.
//
// Files:
//
//	backend.go  the clients and metadata
//	target.go   what a topic accepts
//	size.go     the size of a record
//	refusals.go the status for records that have failed, and what their errors show of a topic
//	register.go who may register a schema
//	versions.go the version of a schema in a subject
//	errors.go   Kafka's and the registry's errors as HTTP errors
//	format.go   keys and values in JSON
//	parse.go    the reader of all request bodies
package backend

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"

	"barnabas/client"
	"barnabas/internal/base/bounded"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// Config describes a Backend.
type Config struct {
	Admin, Producer, Consumer client.Properties
	// Registry is nil if no schema registry is configured.
	Registry *registryclient.Config
	Log      *slog.Logger
	// Login, if set, adds a caller's SASL login to the clients.
	Login client.Option
	// Authorization is that header of a caller. A registry gets it unless Registry has a login.
	Authorization string
}

// Options returns the options of a client.
func (c Config) Options() []client.Option {
	if c.Login == nil {
		return []client.Option{client.Logger(c.Log)}
	}
	return []client.Option{client.Logger(c.Log), c.Login}
}

// Backend holds the clients. It is safe for concurrent use.
type Backend struct {
	Config   Config
	Admin    *client.Admin
	Conn     *adminconn.Conn // of Admin
	Producer *client.Producer
	registry *registryclient.Client
	sizer    *sizer

	mu        sync.Mutex
	targets   map[string]*Target
	learned   map[string]learnedRules
	versions  bounded.Map[versionKey, cachedVersion]
	clusterID string
}

// Open creates the clients. It does not wait for the cluster.
func Open(c Config) (b *Backend, err error) {
	b = &Backend{Config: c, targets: map[string]*Target{}, learned: map[string]learnedRules{}}
	if err := cloudclient.Check(client.ForConsumer, c.Consumer); err != nil {
		return nil, err
	}
	keepConn := client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(conn *adminconn.Conn) { b.Conn = conn } })
	b.Admin, err = cloudclient.NewAdmin(c.Admin, append(c.Options(), keepConn)...)
	if err != nil {
		return nil, err
	}
	// A batch has records of several requests, and an invalid one must not fail the others.
	isolate := client.Option(func(s *clientopt.Settings) { s.IsolateInvalid = isIdempotent(c.Producer) })
	b.Producer, err = cloudclient.NewProducer(c.Producer, append(c.Options(), isolate)...)
	if err != nil {
		return nil, errors.Join(err, b.Admin.Close())
	}
	b.sizer = newSizer(b.Producer, c.Producer)
	if c.Registry != nil {
		b.registry = registryclient.New(*c.Registry)
		b.registry.Offer(c.Authorization)
	}
	return b, nil
}

// isIdempotent reports whether a producer with these properties can send a batch again without duplicates.
func isIdempotent(p client.Properties) bool {
	if asked := strings.TrimSpace(p["enable.idempotence"]); asked != "" {
		return strings.EqualFold(asked, "true")
	}
	return strings.TrimSpace(p["acks"]) != "1"
}

// Close closes the clients. Records that are not delivered when ctx ends fail.
func (b *Backend) Close(ctx context.Context) error {
	if b.registry != nil {
		b.registry.Close()
	}
	return errors.Join(b.Producer.CloseContext(ctx), b.Admin.Close())
}

// Registry returns the client of the schema registry, or an error for the user.
func (b *Backend) Registry() (*registryclient.Client, error) {
	if b.registry == nil {
		return nil, httpd.Errorf(CodeSerialization, "This format needs a schema registry, but the proxy has no schema.registry.url.")
	}
	return b.registry, nil
}

// ClusterID returns the id of the cluster.
func (b *Backend) ClusterID(ctx context.Context) (string, error) {
	b.mu.Lock()
	id := b.clusterID
	b.mu.Unlock()
	if id != "" {
		return id, nil
	}
	cluster, err := b.Admin.DescribeCluster(ctx)
	if err == nil {
		b.mu.Lock()
		b.clusterID = cluster.ID
		b.mu.Unlock()
	}
	return cluster.ID, err
}

// IsTopicName reports whether a topic of this name can exist.
func IsTopicName(name string) bool { return kafka.CheckTopicName(name) == nil }

// Topic returns the metadata of a topic, and never creates it.
func (b *Backend) Topic(ctx context.Context, name string) (client.TopicDescription, error) {
	if !IsTopicName(name) {
		return client.TopicDescription{}, client.ErrUnknownTopic
	}
	described, err := b.Admin.DescribeTopics(ctx, name)
	return described[name], err
}

// Bounds returns the first and the next offset of a partition.
func (b *Backend) Bounds(ctx context.Context, p client.TopicPartition) (first, next int64, err error) {
	starts, err := b.Admin.ListOffsets(ctx, client.EarliestOffset, p)
	if err != nil {
		return 0, 0, err
	}
	ends, err := b.Admin.ListOffsets(ctx, client.LatestOffset, p)
	return starts[p], ends[p], err
}
