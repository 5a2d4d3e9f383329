package source

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/drivers/mongoconn"
)

const javaPackage = "com.mongodb.kafka.connect."

// The values of startup.mode and change.stream.on.history.lost.
const (
	modeLatest    = "latest"
	modeTimestamp = "timestamp"
	modeCopy      = "copy_existing"
	modeFail      = "fail"
)

// Plugins returns the source connector.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{Name: javaPackage + "MongoSourceConnector", New: func() connect.Configurable { return &connector{dial: dial} }}}
}

type connector struct {
	dial       func(context.Context, mongoconn.Config, *slog.Logger) (deployment, error)
	connection mongoconn.Config
	stream     mongoconn.StreamOptions // without a start
	maxPoll    int

	startupMode, onHistoryLost string
	startAt                    bson.Timestamp
	copy                       copySettings
	partitionName              string

	topics                                      topicMap
	formats                                     formats
	fullDocumentOnly, tombstones, byDocumentKey bool

	heartbeatInterval time.Duration
	heartbeatTopic    string
	namesHeartbeats   bool
	errors            errorSettings
}

// defaultBatchSize keeps a response of small documents far below the server's 16 MiB. The driver allocates
// each response anew, so responses of that size take several times as much memory.
const defaultBatchSize = 4096

type copySettings struct {
	batchSize    int
	pipeline     []bson.Raw
	namespaces   *javaregex.Regexp // nil selects all
	allowDiskUse bool
	collation    *options.Collation // that of the stream, so that its pipeline selects the same documents
}

type errorSettings struct {
	tolerance, deadLetterTopic string
	log                        bool
	// workerTolerance is errors.tolerance, which mongo.errors.tolerance may override.
	workerTolerance string
}

// ExactlyOnce is false if there may be a copy, because an interrupted one starts again.
func (c *connector) ExactlyOnce() bool { return !c.mayCopy() }

// RereadsAfterRestart lets the worker drop unsent records when its session has expired.
func (*connector) RereadsAfterRestart() {}

func (c *connector) mayCopy() bool { return c.startupMode == modeCopy || c.onHistoryLost == modeCopy }

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) { c.connection.Limits = limits }

func (c *connector) Define(k *connect.Keys) {
	c.connection.DefineKeys(k)
	c.defineStream(k)
	c.defineStartup(k)
	c.topics.define(k)
	c.formats.define(k)
	k.Bool(&c.fullDocumentOnly, "publish.full.document.only", false,
		"Whether the value is the changed document instead of the event. Events without a document are skipped. It implies updateLookup.")
	k.Bool(&c.tombstones, "publish.full.document.only.tombstone.on.delete", false,
		"Whether, with publish.full.document.only, an event that has no field fullDocument becomes a tombstone.")
	k.Bool(&c.byDocumentKey, "change.stream.document.key.as.key", true,
		"Whether a key in the formats json and bson is the event's documentKey. Otherwise it is the resume token.")
	k.Group("Offsets and errors")
	k.String(&c.partitionName, "offset.partition.name", "", "The name under which the offset is stored. The default consists of the hosts, the database and the collection.")
	k.Millis(&c.heartbeatInterval, "heartbeat.interval.ms", 0, "The least time between heartbeat records, or 0 for none. The offset advances without them too.").Min(0)
	k.String(&c.heartbeatTopic, "heartbeat.topic.name", "__mongodb_heartbeats", "The topic of heartbeat records.")
	_, c.namesHeartbeats = k.Lookup("heartbeat.topic.name")
	k.String(&c.errors.tolerance, "mongo.errors.tolerance", "none", "Whether an event that does not fit the output format fails the task (none) or is skipped (all).").
		OneOf("none", "all").Alias("errors.tolerance")
	k.Bool(&c.errors.log, "mongo.errors.log.enable", false, "Whether to log each event that is skipped for that reason.").Alias("errors.log.enable")
	k.String(&c.errors.deadLetterTopic, "mongo.errors.deadletterqueue.topic.name", "", "The topic that receives such an event as JSON text.").
		Alias("errors.deadletterqueue.topic.name")
	tolerance, _ := k.Lookup("errors.tolerance")
	c.errors.workerTolerance = cmp.Or(strings.ToLower(strings.TrimSpace(tolerance)), "none")
	k.Validate(c.check)
}

func (c *connector) defineStream(k *connect.Keys) {
	var pipeline, collation string
	o := &c.stream
	k.Group("Change stream")
	k.String(&o.Database, "database", "", "The database to watch. The default is all databases.").Importance("HIGH")
	k.String(&o.Collection, "collection", "", "The collection to watch. The default is all collections.").Importance("HIGH")
	k.String(&pipeline, "pipeline", "[]", "The aggregation stages that filter or change events, as a JSON array. They apply to copied documents too.")
	k.String(&collation, "collation", "", "The collation of pipeline, as a JSON document. With a pipeline it also applies to all stages of a copy.")
	k.String(&o.FullDocument, "change.stream.full.document", "", "Whether an update has the document: the current one (updateLookup) or the stored post-image.").
		OneOf("", "default", "updateLookup", "whenAvailable", "required")
	k.String(&o.FullDocumentBeforeChange, "change.stream.full.document.before.change", "", "Whether an event has the stored pre-image.").
		OneOf("", "default", "off", "whenAvailable", "required")
	k.Bool(&o.ShowExpandedEvents, "change.stream.show.expanded.events", false, "Whether there are events for changes of collections and indexes.")
	k.String(&c.onHistoryLost, "change.stream.on.history.lost", modeFail,
		"What happens if the oplog no longer has the position: the task fails, or it copies the existing documents again.").OneOf(modeFail, modeCopy)
	k.Int(&o.BatchSize, "batch.size", 0, "The most events or copied documents in a response of the server; 0 means 4096.").Min(0)
	k.Int(&c.maxPoll, "poll.max.batch.size", 1000, "The most events between two offsets.").Min(1)
	k.Millis(&o.Await, "poll.await.time.ms", 5*time.Second, "How long the server waits for an event. More than 1000 counts as 1000. An event is never delayed.").Min(1)
	k.Validate(func() (err error) {
		o.BatchSize = cmp.Or(o.BatchSize, defaultBatchSize)
		c.copy.batchSize = o.BatchSize
		o.Pipeline, err = parsePipeline("pipeline", pipeline)
		if err != nil {
			return err
		}
		if last := len(o.Pipeline) - 1; last >= 0 && !o.Pipeline[last].Lookup("$changeStreamSplitLargeEvent").IsZero() {
			o.Pipeline = o.Pipeline[:last]
			o.JoinLargeEvents = true
		}
		o.Collation, err = parseCollation(collation)
		if len(o.Pipeline) > 0 {
			c.copy.collation = o.Collation
		}
		return err
	})
}

func (c *connector) defineStartup(k *connect.Keys) {
	const prefix = "startup.mode.copy.existing."
	var copyExisting bool
	var startAt, pipeline, namespaces string
	k.Group("Start")
	k.String(&c.startupMode, "startup.mode", "", "Where a connector without an offset starts. The default is latest, the present.").
		OneOf("", modeLatest, modeTimestamp, modeCopy).Importance("HIGH")
	k.Bool(&copyExisting, "copy.existing", false, "The earlier form of startup.mode=copy_existing. It counts only if startup.mode is not set.")
	k.String(&startAt, startAtKey, "", `The time of startup.mode=timestamp: seconds since 1970, a time such as 2026-01-31T12:00:00Z, or {"$timestamp": {"t": 30, "i": 0}}.`)
	k.String(&pipeline, prefix+"pipeline", "", "The aggregation stages that filter or change the documents of a copy, as a JSON array.").Alias("copy.existing.pipeline")
	k.String(&namespaces, prefix+"namespace.regex", "", "A regular expression that must occur in DATABASE.COLLECTION for a collection to be copied.").
		Alias("copy.existing.namespace.regex")
	k.Bool(&c.copy.allowDiskUse, prefix+"allow.disk.use", true, "Whether the server may use temporary files for those stages.").Alias("copy.existing.allow.disk.use")
	k.NoEffect("collections are copied one after another, without a queue",
		prefix+"max.threads", prefix+"queue.size", "copy.existing.max.threads", "copy.existing.queue.size")
	k.Validate(func() (err error) {
		if c.startupMode == "" && copyExisting {
			c.startupMode = modeCopy
		}
		c.startAt, err = parseTime(startAt)
		if err != nil {
			return err
		}
		c.copy.namespaces, err = compileSearch(namespaces)
		if err != nil {
			return connect.Invalid(prefix+"namespace.regex", "%v", err)
		}
		c.copy.pipeline, err = parsePipeline(prefix+"pipeline", pipeline)
		return err
	})
}

func (c *connector) check() error {
	switch {
	case c.stream.Collection != "" && c.stream.Database == "":
		return connect.Invalid("collection", "it needs the key database")
	case c.heartbeatTopic == "":
		return connect.Invalid("heartbeat.topic.name", "it must not be empty")
	}
	if c.stream.FullDocumentBeforeChange == "default" { // the server has no such value
		c.stream.FullDocumentBeforeChange = ""
	}
	if c.fullDocumentOnly {
		c.stream.FullDocument = "updateLookup"
	}
	return nil
}
