package transform

import (
	"math"
	"strings"
	"testing"
	"time"

	"barnabas/connect"
)

const timezoneClass = "io.debezium.transforms.TimezoneConverter"

func namedType(t connect.Type, name string) *connect.Schema {
	return connect.MustSchema(connect.SchemaSpec{Type: t, Optional: true, Name: "io.debezium.time." + name})
}

// timeEvents returns the events of a row that has one time in each representation.
func timeEvents(g generator, at time.Time) []connect.Record {
	s := structOf("db.shop_1.items.Value", "ms", namedType(connect.Int64, "Timestamp"), "us", namedType(connect.Int64, "MicroTimestamp"),
		"ns", namedType(connect.Int64, "NanoTimestamp"), "zoned", namedType(connect.String, "ZonedTimestamp"), "day", namedType(connect.Int32, "Date"),
		"absent", namedType(connect.Int64, "Timestamp"), "logical", connect.MustSchema(connect.LogicalSpec(connect.Timestamp)))
	ms := connect.Int64Value(at.UnixMilli())
	all := changeEvents(g, connect.StructValue(s, []connect.Value{ms, connect.Int64Value(at.UnixMicro()), connect.Int64Value(at.UnixNano()),
		connect.StringValue(at.Format("2006-01-02T15:04:05.000000Z07:00")), connect.Int32Value(3), {}, ms}))
	for _, r := range all[:4] {
		source := r.Value.Elements()[2].Elements()
		source[1] = ms.As(source[1].Schema())
		source[2] = connect.StringValue("items").As(source[2].Schema())
	}
	return all
}

func timezoneScenarios(g generator) (all []scenario) {
	var around []connect.Record
	for _, start := range []time.Time{time.Date(2024, 3, 30, 23, 30, 0, 0, time.UTC), time.Date(2024, 10, 27, 0, 0, 0, 120e6, time.UTC),
		time.Date(2024, 11, 3, 0, 59, 59, 123456e3, time.FixedZone("", -7200)), time.Date(1969, 12, 31, 22, 0, 0, 5e8, time.UTC)} {
		for hours := range time.Duration(5) {
			around = append(around, timeEvents(g, start.Add(hours*time.Hour))[0])
		}
	}
	for _, zone := range []string{"Europe/Paris", "America/New_York", "UTC", "+05:30", "-03:00:15"} {
		all = append(all, scenario{chain: []step{newStep(timezoneClass, "converted.timezone", zone)}, records: around})
	}
	events := timeEvents(g, time.Date(2024, 7, 1, 12, 0, 0, 0, time.UTC))
	for _, key := range []string{"include.list", "exclude.list"} {
		for _, list := range []string{"source:items", "source:other", "source:other,items", "source:items:ms,items:zoned", "topic:db.shop_1.items:before.us",
			"items:after.ns", "source:items:source.ts_ms", "topic:items", "items", "source:"} {
			all = append(all, scenario{chain: []step{newStep(timezoneClass, "converted.timezone", "Asia/Tokyo", key, list)}, records: events})
		}
	}
	clock := connect.StructValue(structOf("v", "t", namedType(connect.String, "ZonedTime")), []connect.Value{connect.StringValue("23:15:00.25Z")})
	return append(all, scenario{chain: []step{newStep(timezoneClass, "converted.timezone", "+02:00")}, records: changeEvents(g, clock)},
		scenario{chain: []step{newStep(timezoneClass, "converted.timezone", "Nowhere")}},
		scenario{chain: []step{newStep(timezoneClass, "converted.timezone", "UTC", "include.list", "source:a", "exclude.list", "source:b")}})
}

func TestTimezoneConverterDoesNotWrapAround(t *testing.T) {
	row := connect.StructValue(structOf("v", "ns", namedType(connect.Int64, "NanoTimestamp")), []connect.Value{connect.Int64Value(math.MaxInt64)})
	got := outcomes(t, newStep(timezoneClass, "converted.timezone", "-01:00"), changeEvents(seeded(), row)[0])
	if !strings.Contains(got, `field "ns": the converted time does not fit`) {
		t.Error(got)
	}
}
