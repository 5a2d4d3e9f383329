package console

import (
	"cmp"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// ProducerOptions returns the options of console-producer.
func ProducerOptions() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "server to connect to", Help: "Brokers to connect to, as host:port, separated by commas."},
		options.Option{Name: "topic", Argument: options.Required, Value: "topic", Help: "The topic to write to."},
		options.Option{Name: "sync", Help: "Wait for each record to be acknowledged, and stop at the first failure."},
		options.Option{Name: "compression-codec", Argument: options.Optional, Value: "compression-codec", Help: "none, gzip, snappy, lz4 or zstd; gzip if no value is given."},
		options.Option{Name: "batch-size", Argument: options.Required, Value: "size", Help: "Size of a batch in bytes (batch.size).", Default: "16384"},
		options.Option{Name: "max-partition-memory-bytes", Argument: options.Required, Value: "memory in bytes per partition", Help: "The same as batch-size.", Deprecated: true},
		options.Option{Name: "message-send-max-retries", Argument: options.Required, Value: "Integer", Help: "How often a failed request is retried (retries).", Default: "3"},
		options.Option{Name: "retry-backoff-ms", Argument: options.Required, Value: "Long", Help: "Pause before a retry (retry.backoff.ms).", Default: "100"},
		options.Option{Name: "timeout", Argument: options.Required, Value: "timeout_ms", Help: "How long a batch waits for more records (linger.ms).", Default: "1000"},
		options.Option{Name: "request-required-acks", Argument: options.Required, Value: "request required acks", Help: "0, 1 or -1 (acks).", Default: "-1"},
		options.Option{Name: "request-timeout-ms", Argument: options.Required, Value: "request timeout ms", Help: "How long to wait for a response (request.timeout.ms).", Default: "1500"},
		options.Option{Name: "metadata-expiry-ms", Argument: options.Required, Value: "metadata expiration interval", Help: "How often metadata is refreshed (metadata.max.age.ms).", Default: "300000"},
		options.Option{Name: "max-block-ms", Argument: options.Required, Value: "max block on send", Help: "How long a record may wait for metadata or memory (max.block.ms).", Default: "60000"},
		options.Option{Name: "max-memory-bytes", Argument: options.Required, Value: "total memory in bytes", Help: "Memory for unsent records (buffer.memory).", Default: "33554432"},
		options.Option{Name: "socket-buffer-size", Argument: options.Required, Value: "size", Help: "Size of the TCP send buffer (send.buffer.bytes).", Default: "102400"},
		options.Option{Name: "line-reader", Argument: options.Required, Value: "reader_class", Help: "The built-in line reader, or for a schema registry one of io.confluent.kafka.formatter: AvroMessageReader, protobuf.ProtobufMessageReader, json.JsonSchemaMessageReader.", Default: lineReaderClass},
		options.Option{Name: "property", Argument: options.Required, Many: true, Value: "prop", Help: "See reader-property.", Deprecated: true},
		options.Option{Name: "reader-property", Argument: options.Required, Many: true, Value: "prop", Help: "A reader property, as name=value: parse.key, key.separator, parse.headers, headers.delimiter, headers.separator (a regular expression), headers.key.separator, ignore.error, null.marker. With a schema registry: schema.registry.url, value.schema, value.schema.file, value.schema.id, value.refs, their key.* forms, key.serializer, auto.register.schemas, use.latest.version."},
		options.Option{Name: "reader-config", Argument: options.Required, Value: "config file", Help: "A file of reader properties."},
		options.Option{Name: "producer-property", Argument: options.Required, Many: true, Value: "producer_prop", Help: "See command-property.", Deprecated: true},
		options.Option{Name: "command-property", Argument: options.Required, Many: true, Value: "producer_prop", Help: "A producer property, as name=value."},
		options.Option{Name: "producer.config", Argument: options.Required, Value: "config file", Help: "See command-config.", Deprecated: true},
		options.Option{Name: "command-config", Argument: options.Required, Value: "config file", Help: "A file of producer properties."},
	)
}

const lineReaderClass = "org.apache.kafka.tools.LineMessageReader"

func checkProducerOptions(set *options.Set) error {
	_, withRegistry := registryReader(set.Get("line-reader"))
	switch {
	case !set.Has("bootstrap-server"):
		return tool.MissingArgument(set, "bootstrap-server")
	case !set.Has("topic"):
		return tool.MissingArgument(set, "topic")
	case set.Has("property") && set.Has("reader-property"):
		return tool.Plain("Options [property] and [reader-property] cannot be specified together")
	case set.Has("producer-property") && set.Has("command-property"):
		return tool.Plain("Options [producer-property] and [command-property] cannot be specified together")
	case set.Has("producer.config") && set.Has("command-config"):
		return tool.Plain("Options [producer.config] and [command-config] cannot be specified together")
	case set.Get("line-reader") != lineReaderClass && !withRegistry:
		return tool.Plain("line-reader %s is not supported: Barnabas cannot load Java classes and has only the built-in line reader and those for a schema registry", set.Get("line-reader"))
	}
	return nil
}

// producerProperties merges the file, the properties on the command line and the tool's
// flags. A flag that is given overrides a property, which overrides the flag's default.
func producerProperties(set *options.Set) (map[string]string, error) {
	props, err := tool.ReadProperties(cmp.Or(set.Get("command-config"), set.Get("producer.config")), append(set.All("producer-property"), set.All("command-property")...))
	if err != nil {
		return nil, err
	}
	for _, f := range [][2]string{
		{"metadata-expiry-ms", "metadata.max.age.ms"}, {"request-required-acks", "acks"}, {"request-timeout-ms", "request.timeout.ms"},
		{"message-send-max-retries", "retries"}, {"retry-backoff-ms", "retry.backoff.ms"}, {"timeout", "linger.ms"},
		{"max-partition-memory-bytes", "batch.size"}, {"batch-size", "batch.size"}, {"max-memory-bytes", "buffer.memory"},
		{"max-block-ms", "max.block.ms"}, {"socket-buffer-size", "send.buffer.bytes"},
	} {
		if _, named := props[f[1]]; set.Get(f[0]) != "" && (set.Has(f[0]) || !named) {
			props[f[1]] = set.Get(f[0])
		}
	}
	props["bootstrap.servers"] = set.Get("bootstrap-server")
	props["compression.type"] = "none" // as in Apache Kafka, only the flag sets it
	if set.Has("compression-codec") {
		props["compression.type"] = cmp.Or(set.Get("compression-codec"), "gzip")
	}
	props["client.id"] = cmp.Or(props["client.id"], "console-producer")
	return props, nil
}
