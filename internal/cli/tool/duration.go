package tool

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// isoDuration is a duration as java.time.Duration reads it.
var isoDuration = regexp.MustCompile(`(?i)^([-+]?)P(?:([-+]?[0-9]+)D)?(?:T(?:([-+]?[0-9]+)H)?(?:([-+]?[0-9]+)M)?(?:([-+]?[0-9]+)(?:[.,]([0-9]{0,9}))?S)?)?$`)

// ParseDuration reads PnDTnHnMn.nS.
func ParseDuration(text string) (time.Duration, error) {
	m := isoDuration.FindStringSubmatch(text)
	if m == nil || strings.HasSuffix(strings.ToUpper(text), "T") || m[2]+m[3]+m[4]+m[5] == "" {
		return 0, &Failure{"java.time.format.DateTimeParseException", "Text cannot be parsed to a Duration"}
	}
	var total time.Duration
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		if m[i+2] == "" {
			continue
		}
		n, err := strconv.ParseInt(m[i+2], 10, 64)
		if err != nil || n > int64(maxDuration/unit) || n < -int64(maxDuration/unit) {
			return 0, &Failure{"java.time.format.DateTimeParseException", "Text cannot be parsed to a Duration: it is too long"}
		}
		total += time.Duration(n) * unit
	}
	if fraction := m[6]; fraction != "" {
		n, err := strconv.ParseInt((fraction + "000000000")[:9], 10, 64)
		if err != nil {
			return 0, err
		}
		if strings.HasPrefix(m[5], "-") {
			n = -n
		}
		total += time.Duration(n)
	}
	if m[1] == "-" {
		total = -total
	}
	return total, nil
}

// maxDuration bounds each part of a duration, so that their sum cannot overflow.
const maxDuration = 70 * 365 * 24 * time.Hour
