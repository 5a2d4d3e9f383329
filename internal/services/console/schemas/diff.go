package schemas

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"strings"
)

const (
	// maxIndentBytes bounds what indentation may add to a schema. It grows with the square of
	// the nesting.
	maxIndentBytes = 4 << 20
	// maxDiffCells bounds the table of a comparison. Above it, all lines between the first and the
	// last difference count as replaced.
	maxDiffCells = 4 << 20
	// maxDiffLines bounds a Diff.
	maxDiffLines = 5000
	// contextLines is how many unchanged lines surround a change in a Diff that would be too long.
	contextLines = 3
)

// pretty indents a schema that is JSON. It keeps the order of members and the digits of numbers.
func pretty(text string) string {
	decoder := jsontext.NewDecoder(strings.NewReader(text), json.DefaultOptionsV1())
	added := 0
	for _, err := decoder.ReadToken(); err == nil; _, err = decoder.ReadToken() {
		added += 2 * decoder.StackDepth() // A token starts at most one line.
	}
	var b bytes.Buffer
	if added > maxIndentBytes || json.Indent(&b, []byte(text), "", "  ") != nil {
		return text
	}
	return b.String()
}

// Line is a line of a Diff. A line that was added has no old number, a removed one no new number.
type Line struct {
	Old  int    `json:"old,omitempty"`
	New  int    `json:"new,omitempty"`
	Text string `json:"text"`
}

func (l Line) changed() bool { return l.Old == 0 || l.New == 0 }

// Diff is the comparison of two schemas, line by line.
type Diff struct {
	Lines   []Line `json:"lines"`
	Added   int    `json:"added"`
	Removed int    `json:"removed"`
	// Omitted counts the lines that were left out, unchanged ones first.
	Omitted int `json:"omitted"`
}

func diff(before, after string) Diff {
	split := func(text string) []string { return strings.Split(strings.TrimRight(pretty(text), "\n"), "\n") }
	all := compareLines(split(before), split(after))
	d := Diff{Lines: []Line{}}
	for i, line := range all {
		if line.Old == 0 {
			d.Added++
		} else if line.New == 0 {
			d.Removed++
		}
		keep := len(all) <= maxDiffLines
		for _, near := range all[max(0, i-contextLines):min(len(all), i+contextLines+1)] {
			keep = keep || near.changed()
		}
		if keep && len(d.Lines) < maxDiffLines {
			d.Lines = append(d.Lines, line)
		}
	}
	d.Omitted = len(all) - len(d.Lines)
	return d
}

// compareLines aligns a and b along a longest common subsequence.
func compareLines(a, b []string) []Line {
	var lines []Line
	i := 0
	j := 0
	keep := func() {
		lines = append(lines, Line{Old: i + 1, New: j + 1, Text: a[i]})
		i = i + 1
		j = j + 1
	}
	for i < len(a) && j < len(b) && a[i] == b[j] {
		keep()
	}
	start := i
	endA := len(a)
	endB := len(b)
	for endA > start && endB > start && a[endA-1] == b[endB-1] {
		endA = endA - 1
		endB = endB - 1
	}
	common := commonLengths(a[start:endA], b[start:endB])
	for i < endA || j < endB {
		switch {
		case common != nil && i < endA && j < endB && a[i] == b[j]:
			keep()
		case j == endB || (i < endA && (common == nil || common[i-start+1][j-start] >= common[i-start][j-start+1])):
			lines = append(lines, Line{Old: i + 1, Text: a[i]})
			i = i + 1
		default:
			lines = append(lines, Line{New: j + 1, Text: b[j]})
			j = j + 1
		}
	}
	for i < len(a) {
		keep()
	}
	return lines
}

// commonLengths returns the length of the longest common subsequence of each a[i:] and b[j:], or
// nil if that table would be too large.
func commonLengths(a, b []string) [][]uint16 {
	if len(a) == 0 || len(b) == 0 || len(a) > maxDiffCells/len(b) {
		return nil
	}
	table := make([][]uint16, len(a)+1)
	table[len(a)] = make([]uint16, len(b)+1)
	for i := len(a) - 1; i >= 0; i-- {
		table[i] = make([]uint16, len(b)+1)
		for j := len(b) - 1; j >= 0; j-- {
			if a[i] == b[j] {
				table[i][j] = table[i+1][j+1] + 1
			} else {
				table[i][j] = max(table[i+1][j], table[i][j+1])
			}
		}
	}
	return table
}
