package groups

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"barnabas/internal/cli/tool"
)

// dateTime is Java's pattern yyyy-MM-dd'T'HH:mm:ss.SSSX. SimpleDateFormat takes any number of
// digits for a field, with blanks before them.
var dateTime = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(`^N-N-NTN:N:N\.N[ \t]*(?:Z|([-+])(\d\d)(?::?([0-5]\d))?)\s*$`, "N", `[ \t]*(\d{1,9})`))
})

// parseDateTime parses the argument of --to-datetime, which is in UTC unless a zone follows. As
// in Java, the last field counts milliseconds: ".5" is 5 ms. Unlike Java it does not ignore
// what follows the hours of a zone.
func parseDateTime(text string) (time.Time, error) {
	unparseable := func(why string) (time.Time, error) {
		return time.Time{}, tool.WithHint(tool.Plain("java.text.ParseException: %s", why),
			"--to-datetime takes YYYY-MM-DDThh:mm:ss.sss with an optional zone, such as 2024-05-01T12:00:00.000+02:00.")
	}
	_, clock, _ := strings.Cut(text, "T")
	if clock == "" {
		return unparseable("Error parsing timestamp. It does not contain a 'T' according to ISO8601 format")
	}
	if !strings.ContainsAny(clock, "+-Z") {
		text += "Z"
	}
	if m := dateTime().FindStringSubmatch(text); m != nil {
		var n [11]int
		for i, field := range m {
			n[i], _ = strconv.Atoi(field) // The fields that are no number, or absent, count as 0.
		}
		zone := time.Duration(n[9])*time.Hour + time.Duration(n[10])*time.Minute
		if m[8] == "-" {
			zone = -zone
		}
		at := time.Date(n[1], time.Month(n[2]), n[3], n[4], n[5], n[6], 0, time.UTC)
		exists := [6]int{at.Year(), int(at.Month()), at.Day(), at.Hour(), at.Minute(), at.Second()} == [6]int(n[1:7])
		if exists && n[1] > 0 && n[1] <= 9999 && n[7] < 1000 && zone >= -13*time.Hour && zone <= 14*time.Hour {
			return at.Add(time.Duration(n[7])*time.Millisecond - zone), nil
		}
	}
	return unparseable(fmt.Sprintf("Unparseable date: %q", text))
}
