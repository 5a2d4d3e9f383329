package release

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// unseen is the kind of a break's line that no baseline can confirm.
const unseen = "behavior"

// intendedBreak is an entry of breaks.txt, which describes its own format.
type intendedBreak struct {
	// step is text that the release notes must have.
	step    string
	excuses []excuse
}

// excuse is a fact of the baseline with the name kind.
type excuse struct{ kind, fact string }

func readBreaks(t *testing.T) []intendedBreak {
	breaks, err := parseBreaks(readLines(t, filepath.Join(repository, "test", "release", "breaks.txt")))
	check(t, err)
	return breaks
}

func parseBreaks(lines []string) (breaks []intendedBreak, err error) {
	for i, line := range lines {
		text := strings.TrimSpace(line)
		if text == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if strings.HasPrefix(line, text) {
			breaks = append(breaks, intendedBreak{step: text})
			continue
		}
		kind, fact, found := strings.Cut(text, ": ")
		if !found || len(breaks) == 0 {
			return nil, fmt.Errorf("breaks.txt:%d: an indented line must follow an upgrade step, and have the form KIND: FACT", i+1)
		}
		last := &breaks[len(breaks)-1]
		last.excuses = append(last.excuses, excuse{kind: kind, fact: fact})
	}
	return breaks, nil
}

// judge requires that the broken facts of a baseline are exactly those that the breaks excuse.
func judge(breaks []intendedBreak, kind string, broken []string) (err error) {
	var excused []string
	for _, b := range breaks {
		for _, e := range b.excuses {
			if e.kind == kind {
				excused = append(excused, e.fact)
			}
		}
	}
	for _, fact := range without(broken, excused) {
		err = errors.Join(err, fmt.Errorf("removed or changed since the release, and not in breaks.txt: %s: %s", kind, fact))
	}
	for _, fact := range without(excused, broken) {
		err = errors.Join(err, fmt.Errorf("in breaks.txt, but not broken: %s: %s", kind, fact))
	}
	return err
}

// intendedBreaks returns no break while a release is recorded, because that is compared with itself.
func intendedBreaks(t *testing.T) []intendedBreak {
	if recording() {
		return nil
	}
	return readBreaks(t)
}

// checkSteps requires each break's step in "What you must do" of the newest release in the notes, which must not
// be the last recorded one. It also requires that each break excuses something, and only in known baselines.
func checkSteps(breaks []intendedBreak, notes, released string, kinds []string) (err error) {
	_, rest, _ := strings.Cut(notes, "\n## ")
	newest, _, _ := strings.Cut(rest, "\n## ")
	_, rest, _ = strings.Cut(newest, "\n### What you must do\n")
	steps, _, _ := strings.Cut(rest, "\n### ")
	if strings.HasPrefix(newest, released+"\n") {
		steps = ""
	}
	steps = strings.Join(strings.Fields(steps), " ")
	for _, b := range breaks {
		if !strings.Contains(steps, b.step) {
			err = errors.Join(err, fmt.Errorf(`"What you must do" of the next release in CHANGELOG.md lacks: %s`, b.step))
		}
		if len(b.excuses) == 0 {
			err = errors.Join(err, fmt.Errorf("this break excuses nothing: %s", b.step))
		}
		for _, e := range b.excuses {
			if e.kind != unseen && !slices.Contains(kinds, e.kind) {
				err = errors.Join(err, fmt.Errorf("there is no baseline %s for: %s", e.kind, e.fact))
			}
		}
	}
	return err
}

func TestEachBreakHasAnUpgradeStep(t *testing.T) {
	t.Parallel()
	notes, err := os.ReadFile(filepath.Join(repository, "CHANGELOG.md"))
	check(t, err)
	baselines, err := filepath.Glob(interfaceFile("*.txt"))
	check(t, err)
	kinds := []string{goKind}
	for _, file := range baselines {
		kinds = append(kinds, strings.TrimSuffix(filepath.Base(file), ".txt"))
	}
	check(t, checkSteps(intendedBreaks(t), string(notes), lastRelease.number, kinds))
}

func TestBreaksExcuseOnlyWhatTheyName(t *testing.T) {
	t.Parallel()
	const (
		list  = "Use `b` instead.\n  keys: a: accepted"
		notes = "# Notes\n\n## 0.6\n\n### New\n\nA feature.\n\n### What you must do\n\n- Use `b`\n  instead.\n\n### Fixed\n\nA bug.\n\n" +
			"## 0.5\n\n### What you must do\n\nAn old step.\n"
	)
	broken := []string{"a: accepted"}
	for name, c := range map[string]struct {
		list, released string
		broken         []string
		want           string
	}{
		"listed":                        {list: list, broken: broken},
		"unseen by the baselines":       {list: "Use `b` instead.\n  behavior: a is slower"},
		"unlisted":                      {list: list, broken: []string{"a: accepted", "c: accepted"}, want: "not in breaks.txt: keys: c"},
		"longer than the excuse":        {list: list, broken: []string{"a: accepted", "a: accepted twice"}, want: "not in breaks.txt"},
		"excused in another baseline":   {list: "Use `b` instead.\n  routes: a: accepted", broken: broken, want: "not in breaks.txt"},
		"not broken":                    {list: list, want: "but not broken"},
		"without a fact":                {list: "Use `b` instead.", want: "excuses nothing"},
		"of an unknown baseline":        {list: "Use `b` instead.\n  stopped: a", want: "no baseline stopped"},
		"step before the steps":         {list: "A feature.\n  behavior: a", want: "lacks: A feature."},
		"step after the steps":          {list: "A bug.\n  behavior: a", want: "lacks: A bug."},
		"step of an earlier release":    {list: "An old step.\n  behavior: a", want: "lacks: An old step."},
		"step of a release that is out": {list: list, broken: broken, released: "0.6", want: "lacks: Use"},
		"fact without a step":           {list: "  keys: a: accepted", want: "breaks.txt:1"},
		"fact without a kind":           {list: "Use `b` instead.\n  a", want: "breaks.txt:2"},
	} {
		breaks, err := parseBreaks(strings.Split(c.list, "\n"))
		err = errors.Join(err, judge(breaks, "keys", c.broken), checkSteps(breaks, notes, c.released, []string{"keys", "routes"}))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v; want %q", name, err, c.want)
		}
	}
}
