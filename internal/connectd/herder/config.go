package herder

import (
	"log/slog"
	"net/http"
	"time"

	"barnabas/client"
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
	// NoTopicTracking and NoTopicReset are the opposites of topic.tracking.enable and
	// topic.tracking.allow.reset.
	NoTopicTracking, NoTopicReset bool
	// Group is nil for a standalone worker, which keeps configurations and statuses in memory.
	Group *Group
	Log   *slog.Logger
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
	// Partitions and ReplicationFactor are the broker's defaults if they are not positive. The
	// config topic always has one partition.
	Partitions        int32
	ReplicationFactor int16
	// Configs holds the other keys with the topic's prefix, such as config.storage.
	Configs map[string]string
}
