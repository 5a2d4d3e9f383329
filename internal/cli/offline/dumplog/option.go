package dumplog

import "barnabas/internal/cli/options"

const about = "Prints the content of segments, indexes and snapshots, and reports inconsistencies in them."

const (
	decoders      = "org.apache.kafka.tools.api."
	stringDecoder = "StringDecoder"
)

// Options are the options of kafka-dump-log.
func Options() *options.Set {
	return options.New(
		options.Option{Name: "cluster-metadata-decoder", Help: "Decode records as those of the metadata log."},
		options.Option{Name: "deep-iteration", Help: "Print each record, not only each batch. Implied by --print-data-log."},
		options.Option{Name: "files", Argument: options.Required, Value: "String: file1, file2, ...", Help: "REQUIRED: The files to print, separated by commas: segments, indexes, snapshots and .cut files, or quoted patterns for them."},
		options.Option{Name: "index-sanity-check", Help: "Check an index as a broker does at startup to decide whether to rebuild it; do not print it."},
		options.Option{Name: "key-decoder-class", Argument: options.Optional, Value: "String", Default: stringDecoder, Help: "The decoder for keys: StringDecoder, IntegerDecoder or LongDecoder, with or without the Java package name."},
		options.Option{Name: "max-bytes", Argument: options.Required, Value: "Integer: size", Default: "2147483647", Help: "The maximum number of bytes to read from each segment."},
		options.Option{Name: "max-message-size", Argument: options.Required, Value: "Integer: size", Default: "5242880", Help: "The size of the largest batch, for verifying an offset index."},
		options.Option{Name: "offsets-decoder", Help: "Decode records as those of __consumer_offsets."},
		options.Option{Name: "print-data-log", Help: "Print keys and values. Implied by every decoder option."},
		options.Option{Name: "remote-log-metadata-decoder", Help: "Decode records as those of __remote_log_metadata."},
		options.Option{Name: "share-group-state-decoder", Help: "Decode records as those of __share_group_state."},
		options.Option{Name: "skip-record-metadata", Help: "Omit the metadata of records, and skip control records."},
		options.Option{Name: "transaction-log-decoder", Help: "Decode records as those of __transaction_state."},
		options.Option{Name: "value-decoder-class", Argument: options.Optional, Value: "String", Default: stringDecoder, Help: "The decoder for values; see --key-decoder-class."},
		options.Option{Name: "verify-index-only", Help: "Verify an index against its segment; do not print it."},
	)
}
