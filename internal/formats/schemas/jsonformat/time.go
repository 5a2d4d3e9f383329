package jsonformat

import (
	"strconv"
	"strings"
	"time"
)

// triple reads three numbers of two digits, as in 12:00:00.
func triple(s string, separator byte) (numbers [3]int, rest string, ok bool) {
	if len(s) < 8 || s[2] != separator || s[5] != separator {
		return numbers, "", false
	}
	for i := range numbers {
		tens := s[3*i] - '0'
		ones := s[3*i+1] - '0'
		if tens > 9 || ones > 9 {
			return numbers, "", false
		}
		numbers[i] = int(10*tens + ones)
	}
	return numbers, s[8:], true
}

// parseDate reads a date whose day is at most 31. A year has four digits, or more after a sign.
func parseDate(s string) (year, month, day int, ok bool) {
	if len(s) < len("2025-01-31") {
		return 0, 0, 0, false
	}
	numbers, _, ok := triple(s[len(s)-8:], '-')
	text := s[:len(s)-6]
	year, err := strconv.Atoi(text)
	switch text[0] {
	case '+':
		ok = ok && len(text) > 5
	case '-':
		ok = ok && len(text) >= 5 && year != 0
	default:
		ok = ok && len(text) == 4
	}
	month = numbers[1]
	day = numbers[2]
	return year, month, day, ok && err == nil && max(year, -year) <= 999_999_999 && month >= 1 && month <= 12 && day >= 1 && day <= 31
}

func isDate(s string) bool {
	year, month, day, ok := parseDate(s)
	return ok && time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC).Day() == day
}

// isDateTime accepts days such as February 30, which Java moves to the end of the month.
func isDateTime(s string) bool {
	day, clock, _ := strings.Cut(s, "T")
	year, _, _, ok := parseDate(day)
	offset, clockOK := parseTime(clock)
	return ok && year > 0 && clockOK && offset <= 18*time.Hour
}

func isTime(s string) bool {
	offset, ok := parseTime(s)
	return ok && offset < 24*time.Hour
}

// parseTime reads a time with seconds and a zone, and returns the size of its offset.
// It accepts 24:00:00, and no leap second.
func parseTime(s string) (offset time.Duration, ok bool) {
	clock, zone, ok := triple(s, ':')
	fraction := ""
	if rest, found := strings.CutPrefix(zone, "."); found {
		zone = strings.TrimLeft(rest, digits)
		fraction = rest[:len(rest)-len(zone)]
		ok = ok && fraction != "" && len(fraction) <= 9
	}
	endOfDay := clock == [3]int{24, 0, 0} && strings.Trim(fraction, "0") == ""
	if !ok || (clock[0] > 23 && !endOfDay) || clock[1] > 59 || clock[2] > 59 {
		return 0, false
	}
	if len(zone) != len("+01:00") || (zone[0] != '+' && zone[0] != '-') {
		return 0, zone == "Z"
	}
	size, _, ok := triple(zone[1:]+":00", ':')
	return time.Duration(size[0])*time.Hour + time.Duration(size[1])*time.Minute, ok && size[1] <= 59
}
