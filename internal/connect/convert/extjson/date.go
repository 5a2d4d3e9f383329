package extjson

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// appendISODate writes a time in UTC without trailing zeros in the fraction. A year outside
// 0 to 9999 has a sign.
func appendISODate(dst []byte, ms int64) []byte {
	t := time.UnixMilli(ms).UTC()
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	switch {
	case year < 0:
		dst = append(dst, '-')
		year = -year
	case year > 9999:
		dst = append(dst, '+')
	}
	if year > 9999 {
		dst = strconv.AppendInt(dst, int64(year/10000), 10)
	}
	dst = appendPair(dst, year/100%100)
	dst = appendPair(dst, year%100)
	for i, n := range [...]int{int(month), day, hour, minute, second} {
		dst = append(dst, "--T::"[i])
		dst = appendPair(dst, n)
	}
	if fraction := t.Nanosecond() / 1e6; fraction != 0 {
		dst = append(dst, '.', byte('0'+fraction/100))
		dst = appendPair(dst, fraction%100)
		for dst[len(dst)-1] == '0' {
			dst = dst[:len(dst)-1]
		}
	}
	return append(dst, 'Z')
}

func appendPair(dst []byte, n int) []byte {
	return append(dst, byte('0'+n/10), byte('0'+n%10))
}

// dateText is the unread part of a date. After a mismatch, invalid stays set.
type dateText struct {
	rest    string
	invalid bool
}

// skip consumes the next byte if it is one of choices.
func (d *dateText) skip(choices string) bool {
	if d.rest == "" || strings.IndexByte(choices, d.rest[0]) < 0 {
		return false
	}
	d.rest = d.rest[1:]
	return true
}

func (d *dateText) digits() string {
	n := countDigits(d.rest)
	digits := d.rest[:n]
	d.rest = d.rest[n:]
	return digits
}

// pair reads a separator, if there are any to choose from, and two digits of at most limit.
func (d *dateText) pair(separators string, limit int) int {
	separated := separators == "" || d.skip(separators)
	digits := d.digits()
	n, _ := strconv.Atoi(digits)
	if !separated || len(digits) != 2 || n > limit {
		d.invalid = true
		return 0
	}
	return n
}

func (d *dateText) year() int {
	plus := d.skip("+")
	minus := !plus && d.skip("-")
	digits := d.digits()
	year, _ := strconv.Atoi(digits)
	if len(digits) < 4 || len(digits) > 9 || (!minus && plus != (len(digits) > 4)) || (minus && year == 0) {
		d.invalid = true
		return 0
	}
	if minus {
		return -year
	}
	return year
}

func (d *dateText) timeOfDay() time.Duration {
	sum := time.Duration(d.pair("Tt", 23)) * time.Hour
	sum += time.Duration(d.pair(":", 59)) * time.Minute
	if !d.skip(":") {
		return sum
	}
	sum += time.Duration(d.pair("", 59)) * time.Second
	if !d.skip(".") {
		return sum
	}
	unit := time.Second
	for _, digit := range []byte(d.digits()) {
		unit /= 10
		sum += time.Duration(digit-'0') * unit
	}
	d.invalid = d.invalid || unit == 0
	return sum
}

func (d *dateText) offset() time.Duration {
	if d.skip("Zz") {
		return 0
	}
	west := strings.HasPrefix(d.rest, "-")
	sum := time.Duration(d.pair("+-", 18)) * time.Hour
	for _, unit := range [...]time.Duration{time.Minute, time.Second} {
		if d.skip(":") {
			sum += time.Duration(d.pair("", 59)) * unit
		}
	}
	d.invalid = d.invalid || sum > 18*time.Hour
	if west {
		return -sum
	}
	return sum
}

// parseISODate reads a date, or a date and time with an offset, as milliseconds since 1970.
func parseISODate(text string) (ms int64, ok bool) {
	d := dateText{rest: text}
	year := d.year()
	month := time.Month(d.pair("-", 12))
	day := d.pair("-", 31)
	t := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if month == 0 || t.Day() != day {
		return 0, false
	}
	if len(text) != len(time.DateOnly) {
		t = t.Add(d.timeOfDay())
		t = t.Add(-d.offset())
	}
	if d.invalid || d.rest != "" || t.Before(time.UnixMilli(math.MinInt64)) || t.After(time.UnixMilli(math.MaxInt64)) {
		return 0, false
	}
	return t.UnixMilli(), true
}
