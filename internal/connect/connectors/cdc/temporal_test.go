package cdc

import (
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/convert/textvalue"
)

func TestEachTimeModeKeepsThePrecisionThatItsSchemaNames(t *testing.T) {
	const clock, instant = 3_723_004_005, -1_001
	for _, c := range []struct {
		mode      string
		precision int
		want      string
	}{
		{mode: "adaptive", precision: 3, want: "Date=-1 Time=3723004 Timestamp=-2"},
		{mode: "adaptive", precision: 4, want: "Date=-1 MicroTime=3723004005 MicroTimestamp=-1001"},
		{mode: "adaptive_time_microseconds", precision: 3, want: "Date=-1 MicroTime=3723004005 Timestamp=-2"},
		{mode: "microseconds", precision: 0, want: "Date=-1 MicroTime=3723004005 MicroTimestamp=-1001"},
		{mode: "nanoseconds", precision: 0, want: "Date=-1 NanoTime=3723004005000 NanoTimestamp=-1001000"},
		{mode: "connect", precision: 6, want: "Date=-1 Time=3723004 Timestamp=-2"},
		{mode: "isostring", precision: 0, want: "IsoDate=1969-12-31Z IsoTime=01:02:03.004005Z IsoTimestamp=1969-12-31T23:59:59.998999Z"},
	} {
		config := &Config{TimeMode: c.mode}
		encode := func(spec connect.SchemaSpec, encoder TimeEncoder) func(int64) string {
			return func(n int64) string {
				v := encoder(new(Scratch), n)
				v.As(connect.MustSchema(spec)) // panics if the types differ
				return spec.Name[strings.LastIndexByte(spec.Name, '.')+1:] + "=" + string(textvalue.Append(nil, v))
			}
		}
		got := encode(config.DateType())(-1) + " " + encode(config.TimeType(c.precision))(clock) + " " + encode(config.TimestampType(c.precision))(instant)
		if got != c.want {
			t.Errorf("%s with %d digits: %s", c.mode, c.precision, got)
		}
	}
}
