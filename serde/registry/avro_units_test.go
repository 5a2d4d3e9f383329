package registry_test

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"
	"time"

	"barnabas/kafkatest/registrytest"
	"barnabas/serde/registry"
)

// logical returns the schema for a name such as "long.timestamp-millis" or "long".
func logical(name string) string {
	kind, logicalType, found := strings.Cut(name, ".")
	if !found {
		return `"` + kind + `"`
	}
	return `{"type":"` + kind + `","logicalType":"` + logicalType + `"}`
}

func varint(n int64) string { return string(binary.AppendVarint(nil, n)) }

func TestAvroConvertsUnitsExactlyOrFails(t *testing.T) {
	url := registrytest.Start(t)
	c := clientOf(t, url)
	generic := registry.GenericAvro(clientOf(t, url, "use.latest.version=true", "latest.compatibility.strict=false"))
	for name, test := range map[string]struct {
		from, to string
		n, want  int64
		refusal  string
	}{
		"finer":           {from: "long.timestamp-millis", to: "long.timestamp-micros", n: -7, want: -7000},
		"coarser":         {from: "long.timestamp-nanos", to: "long.timestamp-millis", n: -7e6, want: -7},
		"local":           {from: "long.local-timestamp-millis", to: "long.local-timestamp-nanos", n: 7, want: 7e6},
		"date":            {from: "int.date", to: "long.timestamp-millis", n: 20455, want: 20455 * 86400e3},
		"time-of-day":     {from: "int.time-millis", to: "long.time-micros", n: 3600e3, want: 3600e6},
		"rounded":         {from: "long.timestamp-micros", to: "long.timestamp-millis", n: 7001, refusal: "rounded"},
		"too-late":        {from: "long.timestamp-millis", to: "long.timestamp-nanos", n: math.MaxInt64/1_000_000 + 1, refusal: "out of range"},
		"too-early":       {from: "int.date", to: "long.timestamp-nanos", n: -200000, refusal: "out of range"},
		"time-as-date":    {from: "int.time-millis", to: "int.date", refusal: "cannot be converted"},
		"time-as-instant": {from: "long.time-micros", to: "long.timestamp-micros", n: 7, refusal: "cannot be converted"},
		"from-plain":      {from: "long", to: "long.timestamp-micros", n: 7, want: 7},
		"to-plain":        {from: "long.timestamp-micros", to: "long", n: 7, want: 7},
		"same-unit":       {from: "long.timestamp-micros", to: "long.local-timestamp-micros", n: 7, want: 7},
	} {
		t.Run(name, func(t *testing.T) {
			data := append(registerAvro(t, url, name, logical(test.from)), varint(test.n)...)
			prefix := registerAvro(t, url, name+"-new", logical(test.to))
			read, readErr := must(registry.Avro[int64](t.Context(), c, logical(test.to))).Decode(site(name), data)
			written, writeErr := generic.Append(site(name+"-new"), nil, must(generic.Decode(site(name), data)))
			if test.refusal != "" {
				wantError(t, readErr, test.refusal, false)
				wantError(t, writeErr, test.refusal, false)
				return
			}
			wantEqual(t, []error{readErr, writeErr}, []error{nil, nil})
			wantEqual(t, read, test.want)
			wantEqual(t, written, append(prefix, varint(test.want)...))
		})
	}
}

func TestAvroConvertsUnitsAtAnyDepth(t *testing.T) {
	url := registrytest.Start(t)
	c := clientOf(t, url)
	millis := logical("long.timestamp-millis")
	at := time.UnixMilli(7).UTC()
	record := func(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
	const decimal = `{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`
	// Without a reader's schema, it is the writer's with microseconds. Without a value, reading fails.
	for name, test := range map[string]struct {
		from, to, payload string
		want              any
	}{
		"array":        {from: `{"type":"array","items":` + millis + `}`, payload: "\x02\x0e\x00", want: []any{at}},
		"map":          {from: `{"type":"map","values":` + millis + `}`, payload: "\x02\x02k\x0e\x00", want: object{"k": at}},
		"union":        {from: `["null",` + millis + `]`, payload: "\x02\x0e", want: at},
		"promoted":     {from: logical("int.date"), to: `["null",` + millis + `]`, payload: "\x02", want: time.Unix(86400, 0).UTC()},
		"other-branch": {from: `["string",` + logical("long.time-micros") + `]`, to: `["string",` + millis + `]`, payload: "\x00\x02a", want: "a"},
		"recursive": {from: record(`{"name":"next","type":["null","R"]},{"name":"at","type":` + millis + `}`), payload: "\x02\x00\x0e\x0e",
			want: object{"at": at, "next": object{"at": at, "next": nil}}},
		"alias": {from: record(`{"name":"old","type":` + millis + `},{"name":"gone","type":"int"}`), payload: "\x0e\x02",
			to:   record(`{"name":"n","type":"long","default":1},{"name":"at","aliases":["old"],"type":` + logical("long.timestamp-nanos") + `}`),
			want: object{"at": at, "n": int64(1)}},
		"on-the-field": {from: record(`{"name":"at","type":["null","long"],"logicalType":"timestamp-millis"}`), payload: "\x02\x0e", want: object{"at": at}},
		"unknown":      {from: logical("long.ticks"), to: millis, payload: "\x0e", want: at},
		"not-a-time":   {from: logical("bytes.big-decimal"), to: decimal, payload: "\x02\x07\x00"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.to == "" {
				test.to = strings.ReplaceAll(test.from, "millis", "micros")
			}
			data := append(registerAvro(t, url, name, test.from), test.payload...)
			got, err := must(registry.Avro[any](t.Context(), c, test.to)).Decode(site(name), data)
			if test.want == nil {
				wantError(t, err, "big-decimal", false)
				return
			}
			wantEqual(t, err, nil)
			wantEqual(t, got, test.want)
		})
	}
}
