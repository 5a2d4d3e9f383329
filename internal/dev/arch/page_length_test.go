package arch

import (
	"regexp"
	"strings"
	"testing"
)

const (
	guideWords  = 1500
	designWords = 2000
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

// Words are counted as by wc -w.
func TestPagesAreShort(t *testing.T) {
	eachFile(t, ".md", func(path, text string) {
		page := treeName(path)
		if words := len(strings.Fields(text)); words > wordLimit(page) && !generatedPage.MatchString(text) {
			t.Errorf("%s has %d words, and may have %d: shorten it, or give a topic its own page", page, words, wordLimit(page))
		}
	})
}

func TestWordLimitFollowsTheKindOfPage(t *testing.T) {
	for page, want := range map[string]int{"docs/operate/a.md": 1500, "bench/README.md": 1500, "docs/formats/a.md": 2000, "ARCHITECTURE.md": 2000} {
		if got := wordLimit(page); got != want {
			t.Errorf("%s may have %d words, want %d", page, got, want)
		}
	}
}
