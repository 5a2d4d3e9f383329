package herder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/connect/worker/store"
)

// Config describes a worker.
type Config struct {
	Runner Runner
	// URL is the advertised URL of the REST API. Its host and port are the worker id.
	URL string
	// Connection holds bootstrap.servers and the security properties.
	Connection client.Properties
	// HTTP makes the requests to the leader. It defaults to http.DefaultClient.
	HTTP *http.Client
	// SetLogLevel applies a level that was set for the whole cluster. It must not block.
	SetLogLevel func(logger, level string)
	// SetDecision gets the decision under Group.UsesDecision, before any job starts. It may be nil.
	SetDecision func(store.Decision)
	// NoTopicTracking and NoTopicReset are the opposites of topic.tracking.enable and
	// topic.tracking.allow.reset.
	NoTopicTracking, NoTopicReset bool
	// Group is nil for a standalone worker, which keeps configurations and statuses in memory.
	Group *Group
	// Owners is nil without authentication.method=KAFKA. The worker then stores no connector with an owner.
	Owners *Owners
	Log    *slog.Logger
}

// Owners holds what a worker needs for connectors with owners.
type Owners struct {
	// HasSCRAMUser reports whether a user has a SCRAM credential now.
	HasSCRAMUser func(ctx context.Context, user string) (bool, error)
	// MaxConnectors bounds the connectors of one owner, and MaxTasks the sum of their tasks.max.
	MaxConnectors, MaxTasks int
}

// Group holds the settings of a distributed worker. A zero value selects Apache Kafka's default,
// except where a comment says otherwise.
type Group struct {
	ID string // group.id

	ConfigTopic, StatusTopic, OffsetTopic Topic
	// NoTopicCreation is the opposite of internal.topics.automatic.creation.enable.
	NoTopicCreation bool

	Protocol          string        // connect.protocol: "sessioned", "compatible" or "eager"
	SessionTimeout    time.Duration // session.timeout.ms
	HeartbeatInterval time.Duration // heartbeat.interval.ms
	RebalanceTimeout  time.Duration // rebalance.timeout.ms
	SyncTimeout       time.Duration // worker.sync.timeout.ms
	// MaxRebalanceDelay is scheduled.rebalance.max.delay.ms. Zero means no delay.
	MaxRebalanceDelay time.Duration

	// ExactlyOnce is exactly.once.source.support: "disabled", "preparing" or "enabled".
	ExactlyOnce string
	// UsesDecision is set if that key is absent. The decision in the config topic then takes its place.
	UsesDecision bool

	// RequireSignatures keeps requests between workers signed when a member with an older protocol
	// joins. Workers sign whenever the config topic has a session key, whatever their protocol.
	RequireSignatures bool
	// KeyTTL is inter.worker.key.ttl.ms. Zero means that a session key never expires.
	KeyTTL                 time.Duration
	KeyAlgorithm           string   // inter.worker.key.generation.algorithm
	KeyBits                int      // inter.worker.key.size
	SignatureAlgorithm     string   // inter.worker.signature.algorithm
	VerificationAlgorithms []string // inter.worker.verification.algorithms
}

// Topic describes an internal topic. All but Name is used only to create it.
type Topic struct {
	Name string
	// Partitions is the broker's default if it is not positive. The config topic always has one partition.
	Partitions        int32
	ReplicationFactor int16 // as for adminops.ChooseReplicas
	// Configs holds the other keys with the topic's prefix, such as config.storage.
	Configs map[string]string
}

// withDefaults fills in the defaults and checks the settings.
func (g Group) withDefaults() (*Group, error) {
	g.Protocol = cmp.Or(g.Protocol, "sessioned")
	g.ExactlyOnce = cmp.Or(g.ExactlyOnce, "disabled")
	g.SessionTimeout = cmp.Or(g.SessionTimeout, 10*time.Second)
	g.HeartbeatInterval = cmp.Or(g.HeartbeatInterval, 3*time.Second)
	g.RebalanceTimeout = cmp.Or(g.RebalanceTimeout, time.Minute)
	g.SyncTimeout = cmp.Or(g.SyncTimeout, 3*time.Second)
	g.KeyAlgorithm = cmp.Or(g.KeyAlgorithm, defaultAlgorithm)
	g.SignatureAlgorithm = cmp.Or(g.SignatureAlgorithm, defaultAlgorithm)
	if len(g.VerificationAlgorithms) == 0 {
		g.VerificationAlgorithms = []string{defaultAlgorithm}
	}
	g.ConfigTopic.Partitions = 1
	for _, algorithm := range append([]string{g.KeyAlgorithm, g.SignatureAlgorithm}, g.VerificationAlgorithms...) {
		if hashOf(algorithm) == nil {
			return nil, fmt.Errorf("the inter.worker algorithm %s is not supported; use HmacSHA1, HmacSHA224, HmacSHA256, HmacSHA384 or HmacSHA512", algorithm)
		}
	}
	g.KeyBits = cmp.Or(g.KeyBits, 8*hashOf(g.KeyAlgorithm)().Size())
	config := g.ConfigTopic.Name
	status := g.StatusTopic.Name
	offset := g.OffsetTopic.Name
	switch {
	case g.ID == "" || config == "" || status == "" || offset == "":
		return nil, errors.New("group.id, config.storage.topic, status.storage.topic and offset.storage.topic are required")
	case config == status || config == offset || status == offset:
		return nil, errors.New("config.storage.topic, status.storage.topic and offset.storage.topic must be three different topics")
	case !slices.Contains(protocols(), g.Protocol):
		return nil, fmt.Errorf("connect.protocol=%s is not eager, compatible or sessioned", g.Protocol)
	case !slices.Contains([]string{"disabled", "preparing", "enabled"}, g.ExactlyOnce):
		return nil, fmt.Errorf("exactly.once.source.support=%s is not disabled, preparing or enabled", g.ExactlyOnce)
	case g.HeartbeatInterval >= g.SessionTimeout:
		return nil, errors.New("heartbeat.interval.ms must be lower than session.timeout.ms")
	case g.KeyBits < 40 || g.KeyBits > 8192:
		return nil, errors.New("inter.worker.key.size must be from 40 to 8192 bits")
	case !slices.Contains(g.VerificationAlgorithms, g.SignatureAlgorithm):
		return nil, fmt.Errorf("inter.worker.verification.algorithms must include the signature algorithm %s", g.SignatureAlgorithm)
	}
	return &g, nil
}
