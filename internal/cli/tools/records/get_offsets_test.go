package records

import (
	"fmt"
	"strings"
	"testing"
)

func TestPartitionsAreChosenByPattern(t *testing.T) {
	for args, want := range map[string]string{
		"":                                "a-0 a-1 a-5 ab-0 b-3",
		"--topic a":                       "a-0 a-1 a-5",
		"--topic a.*":                     "a-0 a-1 a-5 ab-0",
		"--topic a,b":                     "a-0 a-1 a-5 b-3",
		"--partitions 0,3":                "a-0 ab-0 b-3",
		"--topic a --partitions 5":        "a-5",
		"--topic-partitions a:1":          "a-1",
		"--topic-partitions a:0-5,b:":     "a-0 a-1 b-3",
		"--topic-partitions a:1,":         "a-1",
		"--topic (?!a$).*":                "ab-0 b-3",
		"--topic-partitions a:1-":         "a-1 a-5",
		"--topic-partitions :-1":          "a-0 ab-0",
		"--topic-partitions a.?:0,b:3":    "a-0 ab-0 b-3",
		"--topic-partitions a:x":          "Invalid rule specification: a:x",
		"--topic-partitions a:1-y":        "Invalid rule specification: a:1-y",
		"--partitions x":                  "--partitions expects a comma separated list of numeric partition ids, but received: x",
		"--topic (":                       "( is an invalid regex.",
		"--topic-partitions nosuch:0,b:4": "",
	} {
		set := GetOffsetsOptions()
		if err := set.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		filter, err := partitionFilter(set)
		var got []string
		if err != nil {
			got = append(got, err.Error())
		} else {
			for _, p := range []struct {
				topic     string
				partition int32
			}{{"a", 0}, {"a", 1}, {"a", 5}, {"ab", 0}, {"b", 3}} {
				if filter.matches(p.topic, p.partition) {
					got = append(got, fmt.Sprintf("%s-%d", p.topic, p.partition))
				}
			}
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%q: %s, want %s", args, got, want)
		}
	}
}
