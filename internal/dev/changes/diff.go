package main

import (
	"math"
	"regexp"
	"strconv"
	"strings"
)

// changes maps the path of each changed file to its changed lines, as they are numbered now.
type changes map[string][]lineRange

// lineRange includes its first and its last line.
type lineRange struct{ first, last int }

var wholeFile = lineRange{first: 1, last: math.MaxInt}

func (r lineRange) overlaps(other lineRange) bool {
	return r.first <= other.last && other.first <= r.last
}

var hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// parseDiff reads a diff that has no context, no renames and no prefixes. Deleted lines count as a change
// of the line before them.
func parseDiff(diff string) changes {
	changed := changes{}
	var file string
	for line := range strings.Lines(diff) {
		if twice, found := strings.CutPrefix(line, "diff --git "); found {
			file = twice[:len(twice)/2-1] // the line is "PATH PATH\n"
			changed[file] = nil
		}
		if hunk := hunkHeader.FindStringSubmatch(line); hunk != nil {
			first, _ := strconv.Atoi(hunk[1])
			count, _ := strconv.Atoi(hunk[2]) // it is left out for one line
			changed[file] = append(changed[file], lineRange{first: first, last: first + max(count, 1) - 1})
		}
	}
	return changed
}
