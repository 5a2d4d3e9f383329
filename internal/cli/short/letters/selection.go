package letters

import (
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/clientkit/deadletters"
)

// selection has the letters that meet all conditions of a command line.
type selection struct {
	topic   string
	ranges  []*offsetRange
	origins []string
	edits   edits // nil without --edits
}

// offsetRange is an argument LETTER.
type offsetRange struct {
	text        string
	partition   int32
	first, last int64
	found       bool
}

func newSelection(c *short.Call) (s *selection, err error) {
	s = &selection{topic: c.Args[0], origins: c.All("origin")}
	for _, text := range c.Args[1:] {
		r, err := parseRange(text)
		if err != nil {
			return nil, err
		}
		s.ranges = append(s.ranges, r)
	}
	if c.Has("edits") {
		s.edits, err = readEdits(c)
	} else if c.Has("schema") || c.Has("proto") {
		err = short.Usagef("--schema and --proto apply only to --edits")
	}
	return s, err
}

func parseRange(text string) (*offsetRange, error) {
	partitionText, offsets, _ := strings.Cut(text, ":")
	firstText, lastText, isRange := strings.Cut(offsets, "-")
	if !isRange {
		lastText = firstText
	}
	partition, partitionErr := strconv.ParseUint(partitionText, 10, 31)
	first, firstErr := strconv.ParseUint(firstText, 10, 63)
	last, lastErr := strconv.ParseUint(lastText, 10, 63)
	if partitionErr != nil || firstErr != nil || lastErr != nil || last < first {
		return nil, short.Usagef("a letter is PARTITION:OFFSET or PARTITION:FIRST-LAST, not %q", text)
	}
	return &offsetRange{text: text, partition: int32(partition), first: int64(first), last: int64(last)}, nil
}

// has also notes that the letter exists.
func (s *selection) has(letter *client.Record) bool {
	inRange := len(s.ranges) == 0
	for _, r := range s.ranges {
		if r.partition == letter.Partition && r.first <= letter.Offset && letter.Offset <= r.last {
			r.found = true
			inRange = true
		}
	}
	isEdited := s.edits == nil || s.edits.match(letter)
	return inRange && isEdited && (len(s.origins) == 0 || slices.Contains(s.origins, deadletters.OriginTopic(letter)))
}

// checkFound fails if an argument or a line has named no letter.
func (s *selection) checkFound() error {
	for _, r := range s.ranges {
		if !r.found {
			return short.NotFoundf("%s has no committed record at %s", s.topic, r.text)
		}
	}
	return s.edits.checkFound(s.topic)
}
