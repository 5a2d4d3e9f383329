package elasticsearch

import (
	"errors"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
)

// Plugins returns the sink.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{Name: "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
		Aliases: []string{"io.aiven.kafka.connect.opensearch.OpensearchSinkConnector"},
		New:     func() connect.Configurable { return new(connector) }}}
}

// maxBulkBytes is the limit of a request for bulk.size.bytes=-1. Servers accept 100 MiB by default.
const maxBulkBytes = 64 << 20

type connector struct {
	urls                                     []*url.URL
	user, password                           string
	proxy                                    *url.URL
	compress                                 bool
	connectTimeout, readTimeout, idleTimeout time.Duration
	tls                                      tlsSettings
	limits                                   *confine.Limits

	batchSize, lanes, maxBuffered int
	bulkBytes                     int64
	linger                        time.Duration

	ignoreKey, ignoreSchema     bool
	ignoreKeyOf, ignoreSchemaOf []string
	compactMaps, generateIDs    bool
	nulls                       codec.Nulls
	method, versionHeader       string
	onNull, onMalformed         string
	dropInvalid                 bool

	streamType, streamDataset, streamNamespace string
	timestampFields                            []string
	streams                                    bool
	resources                                  map[string]string // by topic; nil unless they are external

	// warnings are logged when a task opens.
	warnings []string
}

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) { c.limits = limits }

// Define implements connect.Configurable.
func (c *connector) Define(k *connect.Keys) {
	c.defineConnection(k)
	c.tls.define(k, c.limits, &c.urls)
	c.defineBatching(k)
	c.defineDocuments(k)
	c.defineTargets(k)
}

func (c *connector) defineConnection(k *connect.Keys) {
	var urls []string
	var host, user, password string
	var port int
	k.Group("Connection")
	k.List(&urls, "connection.url", "", "The http or https URLs of the cluster's nodes. Requests use them in turn.").Required()
	k.String(&c.user, "connection.username", "", "The user for HTTP basic authentication.")
	k.Password(&c.password, "connection.password", "The password of the user.")
	k.Bool(&c.compress, "connection.compression", false, "Whether requests are compressed with gzip.").Importance("LOW")
	k.Millis(&c.connectTimeout, "connection.timeout.ms", 10*time.Second, "How long connecting to a node may take.").Min(0).Importance("LOW")
	k.Millis(&c.readTimeout, "read.timeout.ms", time.Minute, "How long a request may take before it is repeated.").Min(1).Importance("LOW")
	k.Millis(&c.idleTimeout, "max.connection.idle.time.ms", time.Minute, "How long an idle connection is kept. -1 is no limit.").Min(-1).Importance("LOW")
	k.String(&host, "proxy.host", "", "The host of an HTTP proxy.").Importance("LOW")
	k.Int(&port, "proxy.port", 8080, "The port of the proxy.").Min(1).Max(65535).Importance("LOW")
	k.String(&user, "proxy.username", "", "The user for the proxy.").Importance("LOW")
	k.Password(&password, "proxy.password", "The password for the proxy.").Importance("LOW")
	k.NoEffect("there is no Kerberos; use basic authentication or a client certificate", "kerberos.")
	k.Validate(func() error {
		for _, text := range urls {
			u, err := url.Parse(text)
			if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
				return connect.Invalid("connection.url", "it takes http and https URLs without a query; a user belongs in connection.username")
			}
			c.urls = append(c.urls, u)
		}
		switch {
		case len(c.urls) == 0:
			return connect.Invalid("connection.url", "it has no URL")
		case (c.user == "") != (c.password == ""):
			return connect.Invalid("connection.username", "it and connection.password must be set together")
		case host == "" && user != "":
			return connect.Invalid("proxy.username", "it needs proxy.host")
		case host != "":
			c.proxy = (&url.URL{Scheme: "http", Host: net.JoinHostPort(host, strconv.Itoa(port))})
			if user != "" {
				c.proxy.User = url.UserPassword(user, password)
			}
		}
		return nil
	})
}

func (c *connector) defineBatching(k *connect.Keys) {
	k.Group("Batching")
	k.Int(&c.batchSize, "batch.size", 2000, "The most documents in a request. Requests are smaller for a while after the cluster has refused work.").Min(1).Max(1_000_000)
	k.Long(&c.bulkBytes, "bulk.size.bytes", 5<<20, "The most bytes in a request, unless one document has more. -1 and values above 64 MiB mean 64 MiB.").Min(-1).Importance("LOW")
	k.Int(&c.lanes, "max.in.flight.requests", 5, "The most requests that a task has in flight. The changes of one document always stay in order.").Min(1).Max(1000)
	k.Int(&c.maxBuffered, "max.buffered.records", 20000, "The most documents that a task holds. It also holds no more bytes than two full sets of requests in flight, or 128 MiB.").Min(1).Importance("LOW")
	k.Millis(&c.linger, "linger.ms", time.Millisecond, "How long a request that is not full waits for more documents.").Min(0).Importance("LOW")
	k.NoEffect("the task pauses and retries with the worker's back-off until the cluster responds", "max.retries", "retry.backoff.ms", "flush.timeout.ms")
	k.NoEffect("offsets are always committed after their documents, whatever transforms do to the topic", "flush.synchronously")
	k.Validate(func() error {
		if c.bulkBytes < 0 || c.bulkBytes > maxBulkBytes {
			c.bulkBytes = maxBulkBytes
		}
		return nil
	})
}

func (c *connector) defineDocuments(k *connect.Keys) {
	k.Group("Documents")
	k.Bool(&c.ignoreKey, "key.ignore", false, "Whether the id of a document is topic+partition+offset instead of the record's key.").Importance("HIGH")
	k.List(&c.ignoreKeyOf, "topic.key.ignore", "", "The topics for which key.ignore is true.").Importance("LOW")
	k.Bool(&c.generateIDs, "use.autogenerated.ids", false, "Whether the cluster chooses ids. A record that is sent again is then a second document.").Importance("LOW")
	k.String(&c.method, "write.method", "INSERT", "INSERT replaces a document unless it has a newer version. UPSERT merges the record into it, without a version.").OneOf("INSERT", "UPSERT")
	k.String(&c.versionHeader, "external.version.header", "", "The header that holds a document's version. The default is to use the record's offset.").Importance("LOW")
	k.Bool(&c.ignoreSchema, "schema.ignore", false, "Whether to leave the mapping to the cluster even if records have a schema.")
	k.List(&c.ignoreSchemaOf, "topic.schema.ignore", "", "The topics for which schema.ignore is true.").Importance("LOW")
	k.Bool(&c.compactMaps, "compact.map.entries", true, `Whether a map with string keys is an object. Other maps are lists of {"key":…,"value":…}.`).Importance("LOW")
	c.nulls.Define(k).Importance("LOW")
	k.String(&c.onNull, "behavior.on.null.values", "FAIL", "What a tombstone does: it fails the task, is ignored, or deletes the document with its key.").OneOf("FAIL", "IGNORE", "DELETE")
	k.String(&c.onMalformed, "behavior.on.malformed.documents", "FAIL", "What happens to a document that the cluster refuses. FAIL leaves it to errors.tolerance. WARN and IGNORE skip any number at once, with or without a log line, and use the dead letter queue if errors.tolerance is all.").
		OneOf("FAIL", "WARN", "IGNORE").Importance("LOW")
	k.Bool(&c.dropInvalid, "drop.invalid.message", false, "Whether a record that cannot become a document is treated as with WARN above.").Importance("LOW")
	k.NoEffect("indices have no types since Elasticsearch 7", "type.name")
	k.NoEffect("Confluent's sink ignores it too since version 11; rename indices with the transform RegexRouter, or topic.to.external.resource.mapping", "topic.index.map")
	k.Refuse("index.write.method", "this key of Aiven's connector is write.method here", "insert")
	k.Refuse("key.ignore.id.strategy", "this key of Aiven's connector is use.autogenerated.ids here", "topic.partition.offset")
	k.Validate(func() error {
		if c.generateIDs && c.method == "UPSERT" {
			c.generateIDs = false
			c.warnings = append(c.warnings, "use.autogenerated.ids has no effect with write.method=UPSERT")
		}
		if c.versionHeader != "" && (c.method == "UPSERT" || c.generateIDs || c.ignoreKey) {
			c.versionHeader = ""
			c.warnings = append(c.warnings, "external.version.header has no effect: versions apply only to write.method=INSERT with ids from keys")
		}
		return nil
	})
}

func (c *connector) defineTargets(k *connect.Keys) {
	var usage string
	var mappings []string
	k.Group("Data streams and existing resources")
	k.String(&c.streamType, "data.stream.type", "NONE", "The first part of the name TYPE-DATASET-NAMESPACE, such as logs or metrics. NONE writes to indices.").Importance("LOW")
	k.String(&c.streamDataset, "data.stream.dataset", "", "The second part of the name.").Importance("LOW")
	k.String(&c.streamNamespace, "data.stream.namespace", "${topic}", "The third part of the name, in which ${topic} stands for the topic.").Importance("LOW")
	k.List(&c.timestampFields, "data.stream.timestamp.field", "", "A document without @timestamp gets the first of these fields that it has, or else the record's timestamp.").Importance("LOW")
	k.String(&usage, "external.resource.usage", "DISABLED", "The kind of the existing resources that topics are mapped to. DISABLED creates one for each topic.").
		OneOf("DISABLED", "INDEX", "DATASTREAM", "ALIAS_INDEX", "ALIAS_DATASTREAM").Importance("LOW")
	k.List(&mappings, "topic.to.external.resource.mapping", "", "The resource of each topic, as topic:resource.").Importance("LOW")
	k.NoEffect("any number of topics may be mapped", "max.external.resource.mappings")
	k.Refuse("data.stream.enabled", "this key of Aiven's connector is data.stream.type here", "false")
	k.Validate(func() error {
		named := c.streamType != "" && !strings.EqualFold(c.streamType, "NONE")
		c.streams = named || strings.HasSuffix(usage, "DATASTREAM")
		switch {
		case named != (c.streamDataset != ""):
			return connect.Invalid("data.stream.dataset", "it and data.stream.type must be set together")
		case named && usage != "DISABLED":
			return connect.Invalid("data.stream.type", "it cannot be combined with external.resource.usage")
		case named && checkName(c.streamName("topic")) != nil:
			return connect.Invalid("data.stream.dataset", "%v", checkName(c.streamName("topic")))
		case c.streams && (c.method == "UPSERT" || c.onNull == "DELETE" || c.versionHeader != ""):
			return connect.Invalid("write.method", "a data stream takes only new documents, so UPSERT, behavior.on.null.values=DELETE and versions do not apply")
		case !c.streams && len(c.timestampFields) > 0:
			return connect.Invalid("data.stream.timestamp.field", "it applies only to data streams")
		case (usage == "DISABLED") != (len(mappings) == 0):
			return connect.Invalid("topic.to.external.resource.mapping", "it and external.resource.usage must be set together")
		}
		if err := c.mapResources(mappings); err != nil {
			return connect.Invalid("topic.to.external.resource.mapping", "%v", err)
		}
		return nil
	})
}

func (c *connector) mapResources(mappings []string) error {
	for _, mapping := range mappings {
		topic, resource, _ := strings.Cut(mapping, ":")
		topic = strings.TrimSpace(topic)
		resource = strings.TrimSpace(resource)
		if topic == "" || resource == "" || c.resources[topic] != "" {
			return errors.New("it takes each topic once, as topic:resource")
		}
		if err := checkName(resource); err != nil {
			return err
		}
		if c.resources == nil {
			c.resources = map[string]string{}
		}
		c.resources[topic] = resource
	}
	return nil
}
