package transform

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/java"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
)

// timezoneConverter is TimezoneConverter, which moves the times of a change event to another zone.
type timezoneConverter struct {
	confine.Harmless
	builder
	zone *time.Location
	// includes is set if rules holds include.list, and not exclude.list.
	includes bool
	rules    map[timezoneMatch]*timezoneFields
	text     []byte
}

// timezoneMatch selects events by a name. The kind is "topic", "source" for a table, or "" for either.
type timezoneMatch struct{ kind, name string }

// timezoneFields lists fields by the part of the event that has them.
type timezoneFields struct{ before, after, source []string }

func (f *timezoneFields) empty() bool { return len(f.before)+len(f.after)+len(f.source) == 0 }

func (f *timezoneFields) add(field string) {
	switch part, name, _ := strings.Cut(field, "."); {
	case name != "" && part == "before":
		f.before = append(f.before, name)
	case name != "" && part == "after":
		f.after = append(f.after, name)
	case name != "" && part == "source":
		f.source = append(f.source, name)
	default:
		f.before = append(f.before, field)
		f.after = append(f.after, field)
	}
}

func (t *timezoneConverter) Define(k *connect.Keys) {
	var include, exclude []string
	k.String(new(string), "converted.timezone", "", "A zone such as Europe/Paris, or an offset such as +05:30.").Required().Check(func(text string) (err error) {
		t.zone, err = codec.LoadZone(text)
		return err
	})
	k.List(&include, "include.list", "", "What to convert, as source:table or topic:name, each with an optional :field. The default is everything.")
	k.List(&exclude, "exclude.list", "", "What not to convert, written as in include.list.")
	k.Validate(func() error {
		t.includes = len(include) > 0
		switch {
		case t.includes && len(exclude) > 0:
			return connect.Invalid("exclude.list", "include.list is set too; use one of them")
		case t.includes:
			return t.parseRules("include.list", include)
		}
		return t.parseRules("exclude.list", exclude)
	})
}

// parseRules reads a list, in which an item without a kind has that of the item before it.
func (t *timezoneConverter) parseRules(key string, items []string) error {
	t.rules = map[timezoneMatch]*timezoneFields{}
	var match timezoneMatch
	for i, item := range items {
		parts := strings.Split(item, ":")
		malformed := slices.Contains(parts, "") || (i == 0 && len(parts) == 1)
		if len(parts) > 1 && (parts[0] == "source" || parts[0] == "topic") {
			match.kind = parts[0]
			parts = parts[1:]
		}
		if malformed || len(parts) > 2 {
			return connect.Invalid(key, "%q is not of the form source:table[:field], topic:name[:field] or name:field", item)
		}
		match.name = parts[0]
		if t.rules[match] == nil {
			t.rules[match] = new(timezoneFields)
		}
		if len(parts) == 2 {
			t.rules[match].add(parts[1])
		}
	}
	return nil
}

// rule returns the fields that the list names for an event, or nil if it does not name the event.
func (t *timezoneConverter) rule(r *connect.Record) *timezoneFields {
	table := ""
	if source, _ := typedField(r.Value, "source", connect.Struct); !source.IsNull() {
		name, _ := source.Get("table")
		table, _ = keyText(name)
	}
	for _, match := range [...]timezoneMatch{{kind: "topic", name: r.Topic}, {kind: "source", name: table}, {name: r.Topic}, {name: table}} {
		if fields := t.rules[match]; fields != nil {
			return fields
		}
	}
	return nil
}

func (t *timezoneConverter) Apply(_ context.Context, r *connect.Record) (bool, error) {
	if !isEnvelope(r.Value) {
		return true, nil
	}
	var listed timezoneFields
	rule := t.rule(r)
	if rule != nil {
		listed = *rule
	}
	if (t.includes && rule == nil) || (!t.includes && rule != nil && listed.empty()) {
		return true, nil
	}
	onlyListed := t.includes && !listed.empty()
	parts := append(t.arena.Values(len(r.Value.Elements()))[:0], r.Value.Elements()...)
	for i, part := range r.Value.Schema().Fields() {
		var names []string
		switch {
		case parts[i].IsNull() || parts[i].Type() != connect.Struct:
			continue
		case part.Name == "before":
			names = listed.before
		case part.Name == "after":
			names = listed.after
		case part.Name == "source" && len(listed.source) > 0:
			names = listed.source
		default:
			continue
		}
		var err error
		parts[i], err = t.convertPart(part.Name, parts[i], func(name string) bool { return slices.Contains(names, name) == onlyListed })
		if err != nil {
			return false, err
		}
	}
	r.Value = connect.StructValue(r.Value.Schema(), parts)
	return true, nil
}

func (t *timezoneConverter) convertPart(part string, v connect.Value, selects func(name string) bool) (connect.Value, error) {
	values := append(t.arena.Values(len(v.Elements()))[:0], v.Elements()...)
	for i, f := range v.Schema().Fields() {
		if values[i].IsNull() || !selects(f.Name) {
			continue
		}
		var err error
		if part == "source" && f.Schema.Name() == "" {
			values[i], err = t.convertSourceTime(f.Name, values[i])
		} else {
			values[i], err = t.convert(values[i])
		}
		if err != nil {
			return v, inField(f.Name, err)
		}
	}
	return connect.StructValue(v.Schema(), values), nil
}

// convert keeps the instant of a value with a zone. It reads a value without one as a time of day
// in the target zone, and returns that instant.
func (t *timezoneConverter) convert(v connect.Value) (connect.Value, error) {
	var perSecond int64
	switch v.Schema().Name() {
	case "io.debezium.time.ZonedTimestamp":
		return t.convertText(v, "2006-01-02T15:04:05.999999999Z07:00:00")
	case "io.debezium.time.ZonedTime":
		return t.convertText(v, zonedTimeLayout)
	case "io.debezium.time.Timestamp", "org.apache.kafka.connect.data.Timestamp":
		perSecond = 1e3
	case "io.debezium.time.MicroTimestamp":
		perSecond = 1e6
	case "io.debezium.time.NanoTimestamp":
		perSecond = 1e9
	default:
		return v, nil
	}
	return addOffset(v, perSecond, func(seconds int64) int64 { return -t.offsetOfLocal(seconds) })
}

// convertSourceTime turns an instant of the field source into the time of day in the target zone.
func (t *timezoneConverter) convertSourceTime(name string, v connect.Value) (connect.Value, error) {
	switch name {
	case "ts_ms":
		return addOffset(v, 1e3, t.offsetAt)
	case "ts_us":
		return addOffset(v, 1e6, t.offsetAt)
	case "ts_ns":
		return addOffset(v, 1e9, t.offsetAt)
	}
	return v, nil
}

// addOffset adds to a count of 1/perSecond seconds the seconds that offset returns for that time.
func addOffset(v connect.Value, perSecond int64, offset func(seconds int64) int64) (connect.Value, error) {
	if v.Type() != connect.Int64 {
		return v, fmt.Errorf("the time is %v and must be INT64", v.Type())
	}
	n := v.Int()
	by := offset(java.FloorDiv(n, perSecond)) * perSecond
	if (n+by > n) != (by > 0) {
		return v, errors.New("the converted time does not fit an INT64")
	}
	return connect.Int64Value(n + by).As(v.Schema()), nil
}

const zonedTimeLayout = "15:04:05.999999999Z07:00:00"

// convertText rewrites a text of a layout that ends in an offset with seconds. Those are optional.
func (t *timezoneConverter) convertText(v connect.Value, layout string) (connect.Value, error) {
	text, _ := keyText(v)
	short := strings.TrimSuffix(layout, ":00")
	at, err := time.Parse(short, text)
	if err != nil {
		at, err = time.Parse(layout, text)
	}
	if err != nil {
		return v, errors.New("the value is not a time with an offset in ISO 8601")
	}
	// Debezium chooses the offset by the time as it is written, and by the present if there is no date.
	_, written := at.Zone()
	offset := t.offsetOfLocal(at.Unix() + int64(written))
	if layout == zonedTimeLayout {
		offset = t.offsetAt(time.Now().Unix())
	}
	if offset%60 == 0 {
		layout = short
	}
	t.text = at.In(time.FixedZone("", int(offset))).AppendFormat(t.text[:0], layout)
	return connect.TextValue(t.arena.Copy(t.text)).As(v.Schema()), nil
}

// offsetAt returns the zone's offset at an instant. Both are in seconds.
func (t *timezoneConverter) offsetAt(instant int64) int64 {
	_, offset := time.Unix(instant, 0).In(t.zone).Zone()
	return int64(offset)
}

// offsetOfLocal returns the zone's offset for a time of day. As in Java, a time that a change of
// the clocks skips or repeats has the offset from before the change; time.Date promises neither.
func (t *timezoneConverter) offsetOfLocal(local int64) int64 {
	const day = 24 * 3600
	return t.offsetAt(local - max(t.offsetAt(local-day), t.offsetAt(local+day)))
}
