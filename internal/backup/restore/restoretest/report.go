package restoretest

import (
	"slices"
	"strings"
	"testing"

	"barnabas/internal/backup/restore/finding"
)

// WantReport checks all that a plan reports: its problems, losses, other warnings and notes, in that order. Each
// wanted text is a kind and a part of the message, as in "loss: lacks 3 offsets".
func WantReport(t *testing.T, f finding.Findings, notes []string, want ...string) {
	t.Helper()
	var got []string
	add := func(kind string, texts []string) {
		for _, text := range texts {
			got = append(got, kind+": "+text)
		}
	}
	add("problem", f.Problems)
	add("loss", f.Losses)
	add("warning", slices.DeleteFunc(slices.Clone(f.Warnings), func(text string) bool { return slices.Contains(f.Losses, text) }))
	add("note", notes)
	matches := func(got, want string) bool {
		kind, part, _ := strings.Cut(want, ": ")
		return strings.HasPrefix(got, kind) && strings.Contains(got, part)
	}
	if !slices.EqualFunc(got, want, matches) {
		t.Errorf("the plan reports\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// WantText checks that each part occurs in the lines.
func WantText(t *testing.T, lines []string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(lines, "\n"), part) {
			t.Errorf("%q lacks %q", lines, part)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
