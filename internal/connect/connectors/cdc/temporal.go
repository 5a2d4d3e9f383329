package cdc

import (
	"math"
	"strconv"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/java"
)

// MicrosPerDay is the length of a day without leap seconds.
const MicrosPerDay = 86_400_000_000

// The microseconds of the timestamps infinity and -infinity.
const (
	Infinity      = math.MaxInt64
	MinusInfinity = math.MinInt64
)

// A TimeEncoder converts days or microseconds to the value that time.precision.mode asks for.
type TimeEncoder func(s *Scratch, n int64) connect.Value

func asInt32(_ *Scratch, n int64) connect.Value { return connect.Int32Value(int32(n)) }
func asInt64(_ *Scratch, n int64) connect.Value { return connect.Int64Value(n) }

// nanos saturates, because nanoseconds reach only from 1677 to 2262.
func nanos(_ *Scratch, micros int64) connect.Value {
	switch {
	case micros > math.MaxInt64/1000:
		return connect.Int64Value(math.MaxInt64)
	case micros < math.MinInt64/1000:
		return connect.Int64Value(math.MinInt64)
	}
	return connect.Int64Value(micros * 1000)
}

// DateType returns the schema and the encoder of dates, given as days since 1970.
func (c *Config) DateType() (connect.SchemaSpec, TimeEncoder) {
	switch c.TimeMode {
	case "connect":
		return connect.LogicalSpec(connect.Date), asInt32
	case "isostring":
		return Semantic("time.IsoDate", connect.String), func(s *Scratch, days int64) connect.Value {
			start := len(s.Buffer)
			s.Buffer = append(appendDate(s.Buffer, days), 'Z')
			return s.Text(start)
		}
	}
	return Semantic("time.Date", connect.Int32), asInt32
}

// TimeType returns the schema and the encoder of times of day, given as microseconds. The
// precision is the column's number of digits after the point.
func (c *Config) TimeType(precision int) (connect.SchemaSpec, TimeEncoder) {
	millis := func(_ *Scratch, micros int64) connect.Value { return connect.Int32Value(int32(micros / 1000)) }
	switch {
	case c.TimeMode == "connect":
		return connect.LogicalSpec(connect.Time), millis
	case c.TimeMode == "isostring":
		return Semantic("time.IsoTime", connect.String), ZonedTime
	case c.TimeMode == "nanoseconds":
		return Semantic("time.NanoTime", connect.Int64), nanos
	case c.TimeMode == "adaptive" && precision <= 3:
		return Semantic("time.Time", connect.Int32), millis
	}
	return Semantic("time.MicroTime", connect.Int64), asInt64
}

// TimestampType returns the schema and the encoder of timestamps without a zone, given as
// microseconds since 1970.
func (c *Config) TimestampType(precision int) (connect.SchemaSpec, TimeEncoder) {
	switch {
	case c.TimeMode == "connect":
		return connect.LogicalSpec(connect.Timestamp), timestampMillis
	case c.TimeMode == "isostring":
		return Semantic("time.IsoTimestamp", connect.String), func(s *Scratch, micros int64) connect.Value { return ZonedTimestamp(s, micros, 0) }
	case c.TimeMode == "nanoseconds":
		return Semantic("time.NanoTimestamp", connect.Int64), nanos
	case c.TimeMode != "microseconds" && precision <= 3:
		return Semantic("time.Timestamp", connect.Int64), timestampMillis
	}
	return Semantic("time.MicroTimestamp", connect.Int64), asInt64
}

// timestampMillis gives the infinities the values that PostgreSQL's JDBC driver has for them.
func timestampMillis(_ *Scratch, micros int64) connect.Value {
	switch micros {
	case Infinity:
		return connect.Int64Value(9223372036825200000)
	case MinusInfinity:
		return connect.Int64Value(-9223372036832400000)
	}
	return connect.Int64Value(java.FloorDiv(micros, 1000))
}

// ZonedTimestamp returns a time.ZonedTimestamp in UTC with at least digits digits after the point.
func ZonedTimestamp(s *Scratch, micros int64, digits int) connect.Value {
	switch micros {
	case Infinity:
		return connect.StringValue("infinity")
	case MinusInfinity:
		return connect.StringValue("-infinity")
	}
	start := len(s.Buffer)
	days := java.FloorDiv(micros, MicrosPerDay)
	s.Buffer = append(appendDate(s.Buffer, days), 'T')
	s.Buffer = append(appendClock(s.Buffer, micros-days*MicrosPerDay, digits), 'Z')
	return s.Text(start)
}

// ZonedTime returns a time.ZonedTime in UTC.
func ZonedTime(s *Scratch, micros int64) connect.Value {
	start := len(s.Buffer)
	if micros < 0 {
		s.Buffer = append(s.Buffer, '-')
		micros = -micros
	}
	s.Buffer = append(appendClock(s.Buffer, micros, 0), 'Z')
	return s.Text(start)
}

// appendDate follows ISO 8601: the year before 1 is 0, and one of more than four digits has a sign.
func appendDate(dst []byte, days int64) []byte {
	year, month, day := time.Unix(days*86400, 0).UTC().Date()
	if year < 0 {
		dst = append(dst, '-')
		year = -year
	} else if year > 9999 {
		dst = append(dst, '+')
	}
	dst = appendPair(appendPair(dst, int64(year/100)), int64(year%100))
	return appendPair(append(appendPair(append(dst, '-'), int64(month)), '-'), int64(day))
}

func appendClock(dst []byte, micros int64, digits int) []byte {
	seconds := micros / 1e6
	fraction := micros % 1e6
	dst = append(appendPair(dst, seconds/3600), ':')
	dst = appendPair(append(appendPair(dst, seconds/60%60), ':'), seconds%60)
	if fraction == 0 && digits <= 0 {
		return dst
	}
	dst = append(dst, '.')
	for unit := int64(100_000); unit > 0 && (fraction > 0 || digits > 0); unit, digits = unit/10, digits-1 {
		dst = append(dst, byte('0'+fraction/unit))
		fraction = fraction % unit
	}
	return dst
}

// appendPair appends a number with at least two digits.
func appendPair(dst []byte, n int64) []byte {
	if n > 99 {
		return strconv.AppendInt(dst, n, 10)
	}
	return append(dst, byte('0'+n/10), byte('0'+n%10))
}

// Days returns the days from 1970-01-01 to a date of the proleptic Gregorian calendar.
func Days(year, month, day int) int64 {
	return time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Unix() / 86400
}
