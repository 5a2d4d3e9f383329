package arch

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var shrink = flag.Bool("shrink", false, "lower the lengths in "+longPagesFile+", and remove the pages that need no entry")

const (
	guideWords  = 1200
	designWords = 2000

	longPagesFile   = "long_pages.txt"
	shrinkCommand   = "go test ./internal/dev/arch -run TestPagesAreShort -shrink"
	longPagesHeader = `# The pages that are longer than their limit, with their words. They may only shrink, and none is added.
# After shortening one, run: ` + shrinkCommand + "\n"
)

var (
	designPage = regexp.MustCompile(`^(ARCHITECTURE\.md$|docs/(design|decisions|formats)/)`)
	// A generated page names its generator in the paragraph below its title.
	generatedPage = regexp.MustCompile("^# .*\n\n(.+\n)*.*`go (generate|run) \\./internal/dev/gen")
)

// wordLimit returns the limit of a hand-written page. Every page that is not about design is a guide.
func wordLimit(page string) int {
	if designPage.MatchString(page) {
		return designWords
	}
	return guideWords
}

// pageLengths maps the names of pages to their words, counted as by wc -w.
type pageLengths map[string]int

func TestPagesAreShort(t *testing.T) {
	pages := pageLengths{}
	eachFile(t, ".md", func(path, text string) {
		if !generatedPage.MatchString(text) {
			pages[treeName(path)] = len(strings.Fields(text))
		}
	})
	listed := readLongPages(t)
	if *shrink {
		listed = shrunk(listed, pages)
		writeLongPages(t, listed)
	}
	for _, problem := range lengthProblems(listed, pages) {
		t.Error(problem)
	}
}

func lengthProblems(listed, pages pageLengths) (problems []string) {
	report := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	for page, words := range pages {
		limit := wordLimit(page)
		allowed, isListed := listed[page]
		switch {
		case !isListed && words > limit:
			report("%s has %d words, and may have %d: shorten it, or give a topic its own page", page, words, limit)
		case !isListed:
		case words <= limit:
			report("%s is within its limit and leaves %s: run %s", page, longPagesFile, shrinkCommand)
		case words > allowed:
			report("%s has grown from %d to %d words, and may only shrink: shorten it, or give a topic its own page", page, allowed, words)
		case words < allowed:
			report("%s has shrunk from %d to %d words: run %s", page, allowed, words, shrinkCommand)
		}
	}
	for page := range listed {
		if _, exists := pages[page]; !exists {
			report("%s is gone or generated, and leaves %s: run %s", page, longPagesFile, shrinkCommand)
		}
	}
	slices.Sort(problems)
	return problems
}

// shrunk returns the listed pages that are still too long. It raises no length and adds no page.
func shrunk(listed, pages pageLengths) pageLengths {
	remaining := pageLengths{}
	for page, allowed := range listed {
		if pages[page] > wordLimit(page) {
			remaining[page] = min(allowed, pages[page])
		}
	}
	return remaining
}

func readLongPages(t *testing.T) pageLengths {
	t.Helper()
	listed := pageLengths{}
	for line := range strings.Lines(readFile(t, longPagesFile)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		page, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		words, err := strconv.Atoi(number)
		if err != nil || listed[page] != 0 {
			t.Fatalf("%s: %q must be a page that is not listed yet, and its words", longPagesFile, line)
		}
		listed[page] = words
	}
	return listed
}

func writeLongPages(t *testing.T, listed pageLengths) {
	t.Helper()
	text := []byte(longPagesHeader)
	for _, page := range slices.Sorted(maps.Keys(listed)) {
		text = fmt.Appendf(text, "%s %d\n", page, listed[page])
	}
	if err := os.WriteFile(longPagesFile, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestLongPagesOnlyShrink(t *testing.T) {
	for _, c := range []struct {
		page          string
		listed, words int // 0 if the page is not listed, or is gone
		problem       string
		afterShrink   int
	}{
		{"docs/operate/a.md", 0, 1200, "", 0},
		{"docs/operate/a.md", 0, 1201, "may have 1200", 0},
		{"bench/README.md", 0, 1201, "may have 1200", 0},
		{"docs/formats/a.md", 0, 2000, "", 0},
		{"ARCHITECTURE.md", 0, 2001, "may have 2000", 0},
		{"README.md", 1500, 1500, "", 1500},
		{"README.md", 1500, 1501, "has grown", 1500},
		{"README.md", 1500, 1499, "has shrunk", 1499},
		{"README.md", 1500, 1200, "within its limit", 0},
		{"README.md", 1500, 0, "is gone", 0},
	} {
		only := func(words int) pageLengths {
			if words == 0 {
				return nil
			}
			return pageLengths{c.page: words}
		}
		got := strings.Join(lengthProblems(only(c.listed), only(c.words)), "\n")
		if !strings.Contains(got, c.problem) || (c.problem == "" && got != "") {
			t.Errorf("%+v: the problems are %q", c, got)
		}
		if got := shrunk(only(c.listed), only(c.words)); !maps.Equal(got, only(c.afterShrink)) {
			t.Errorf("%+v: the list becomes %v", c, got)
		}
	}
}
