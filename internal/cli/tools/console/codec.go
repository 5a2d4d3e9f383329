package console

import (
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
)

// recordReader is the source of console-producer (--line-reader).
type recordReader interface {
	// next returns the record of the next line, which the caller owns, or io.EOF.
	next() (client.ProducerRecord, error)
}

// encoder converts the text of a key or value that is not null to the bytes to send. It
// may return text itself.
type encoder func(text []byte) ([]byte, error)

func encodeVerbatim(text []byte) ([]byte, error) { return text, nil }

// formatter is the output format of console-consumer (--formatter).
type formatter interface {
	// appendRecord appends the text of a record to dst. After an error the caller discards
	// the result.
	appendRecord(dst []byte, r *client.Record) ([]byte, error)
}

// decoder appends the text of a key, value or header value that is not null to dst.
type decoder func(dst []byte, topic string, data []byte) ([]byte, error)

func decodeVerbatim(dst []byte, _ string, data []byte) ([]byte, error) {
	return append(dst, data...), nil
}

// formatProperties are the properties of a reader or formatter. Reading one removes it, so
// those that remain have no effect.
type formatProperties map[string]string

func (p formatProperties) text(name, otherwise string) string {
	value, ok := p[name]
	if !ok {
		return otherwise
	}
	delete(p, name)
	return value
}

func (p formatProperties) flag(name string, otherwise bool) bool {
	if _, ok := p[name]; !ok {
		return otherwise
	}
	return strings.EqualFold(strings.TrimSpace(p.text(name, "")), "true")
}

// warnUnused names the properties that were not read; kind is "reader" or "formatter".
func (p formatProperties) warnUnused(o tool.IO, kind string) {
	if len(p) > 0 {
		o.Warnf("These %s properties have no effect: %s. --help lists the supported ones.", kind, strings.Join(sorting.Keys(p), ", "))
	}
	if _, ok := p["schema.registry.url"]; ok {
		o.Warnf("Records with schemas need barnabas consume or barnabas produce, or a tool such as kafka-avro-console-consumer.")
	}
}
