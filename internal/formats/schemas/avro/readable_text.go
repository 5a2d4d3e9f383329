package avro

// This file has the logical types that are written as strings: times, durations and UUIDs.

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"uuid"

	"barnabas/internal/formats/schemas/limits"
)

// ISO 8601 has four digits for the year. These are the seconds since 1970 of the years 0 and 10000.
const (
	firstSecond = -62167219200
	endSecond   = 253402300800
	daySeconds  = 24 * 60 * 60
)

// layout returns the form's layout for package time, with fraction after the seconds.
func (f form) layout(fraction string) string {
	switch f.notation {
	case asDate:
		return time.DateOnly
	case asTime:
		return time.TimeOnly + fraction
	case asLocalTimestamp:
		return "2006-01-02T15:04:05" + fraction
	}
	return "2006-01-02T15:04:05" + fraction + "Z07:00"
}

// fractionDigits returns the digits of a second that the form's unit has.
func (f form) fractionDigits() int {
	switch f.unit {
	case time.Millisecond:
		return 3
	case time.Microsecond:
		return 6
	}
	return 9
}

// appendTime writes x units as a JSON string. Every digit of the unit is written, so that the order
// of the texts is the order of the values. It declines what ISO 8601 cannot express.
func (f form) appendTime(dst []byte, x int64) ([]byte, bool) {
	seconds := x * daySeconds
	var nanoseconds int64
	if f.notation != asDate {
		perSecond := int64(time.Second / f.unit)
		seconds = x / perSecond
		nanoseconds = x % perSecond * int64(f.unit)
	}
	if nanoseconds < 0 {
		seconds--
		nanoseconds += int64(time.Second)
	}
	if seconds < firstSecond || seconds >= endSecond || (f.notation == asTime && (seconds < 0 || seconds >= daySeconds)) {
		return dst, false
	}
	layout := f.layout(".000000000"[:1+f.fractionDigits()])
	dst = time.Unix(seconds, nanoseconds).UTC().AppendFormat(append(dst, '"'), layout)
	return append(dst, '"'), true
}

// parseTime is the inverse of appendTime. An instant needs an offset, and the other forms take none.
func (f form) parseTime(text string) (int64, error) {
	t, err := time.Parse(f.layout(""), text)
	if err != nil {
		example := time.Unix(exampleSecond, 0).UTC().Format(f.layout(""))
		return 0, fmt.Errorf("%s is not a valid date or time of the form %q", limits.Quote(text), example)
	}
	if i := strings.IndexAny(text, ".,"); i >= 0 {
		rest := text[i+1:]
		fraction := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
		if len(strings.TrimRight(fraction, "0")) > f.fractionDigits() {
			return 0, fmt.Errorf("%s would be rounded: the type has %d digits after the second", limits.Quote(text), f.fractionDigits())
		}
	}
	seconds := t.Unix()
	switch f.notation {
	case asDate:
		return seconds / daySeconds, nil
	case asTime:
		seconds -= firstSecond // a time without a date is parsed as one of the year 0
	}
	x := big.NewInt(seconds)
	x.Mul(x, big.NewInt(int64(time.Second/f.unit)))
	x.Add(x, big.NewInt(int64(t.Nanosecond())/int64(f.unit)))
	if !x.IsInt64() {
		return 0, fmt.Errorf("%s is out of range for a timestamp in nanoseconds", limits.Quote(text))
	}
	return x.Int64(), nil
}

// appendDuration writes the months, days and milliseconds of a duration as a JSON string.
func appendDuration(dst, content []byte) []byte {
	months := binary.LittleEndian.Uint32(content)
	days := binary.LittleEndian.Uint32(content[4:])
	milliseconds := binary.LittleEndian.Uint32(content[8:])
	return fmt.Appendf(dst, `"P%dM%dDT%d.%03dS"`, months, days, milliseconds/1000, milliseconds%1000)
}

// parseDuration reads an ISO 8601 duration. A year is 12 months, and a week is 7 days.
func parseDuration(text string) ([]byte, error) {
	invalid := fmt.Errorf(`%s is not a duration of whole milliseconds in the form "P1M2DT3.004S"`, limits.Quote(text))
	rest, ok := strings.CutPrefix(text, "P")
	date, clock, hasClock := strings.Cut(rest, "T")
	if !ok || rest == "" || (hasClock && clock == "") {
		return nil, invalid
	}
	var totals [3]uint64 // months, days and milliseconds
	for _, part := range []struct {
		text       *string
		designator string
		total      int
		factor     uint64
	}{
		{&date, "Y", 0, 12}, {&date, "M", 0, 1}, {&date, "W", 1, 7}, {&date, "D", 1, 1},
		{&clock, "H", 2, 3_600_000}, {&clock, "M", 2, 60_000}, {&clock, "S", 2, 1},
	} {
		number, after, found := strings.Cut(*part.text, part.designator)
		if !found {
			continue
		}
		*part.text = after
		if part.designator == "S" {
			whole, fraction, _ := strings.Cut(number, ".")
			fraction = strings.TrimRight(fraction, "0")
			if whole == "" || len(fraction) > 3 {
				return nil, invalid
			}
			number = whole + (fraction + "000")[:3]
		}
		count, err := strconv.ParseUint(number, 10, 40)
		if err != nil {
			return nil, invalid
		}
		totals[part.total] += count * part.factor
	}
	if date != "" || clock != "" {
		return nil, invalid
	}
	var content []byte
	for _, total := range totals {
		if total > math.MaxUint32 {
			return nil, fmt.Errorf("%s has more than %d months, days or milliseconds", limits.Quote(text), uint32(math.MaxUint32))
		}
		content = binary.LittleEndian.AppendUint32(content, uint32(total))
	}
	return content, nil
}

func appendUUID(dst, b []byte) []byte {
	return strconv.AppendQuote(dst, uuid.UUID(b).String())
}

func parseUUID(text string) ([]byte, error) {
	if id, err := uuid.Parse(text); err == nil && len(text) == len(exampleUUID) {
		return id[:], nil
	}
	return nil, fmt.Errorf("%s is not a UUID of the form %q", limits.Quote(text), exampleUUID)
}
