package cli

import (
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	"barnabas/docs"
	"barnabas/internal/base/sorting"
)

// manualEntry is a page or a section of the manual.
type manualEntry struct {
	reference string // what readManual takes
	title     string
}

// The ranks of pages, in the order in which a user is likely to want them.
const (
	startRank = iota
	guideRank
	referenceRank
	designRank
)

func (e manualEntry) rank() int {
	switch dir, _, _ := strings.Cut(e.reference, "/"); {
	case dir == "start":
		return startRank
	case dir == "design", dir == "decisions":
		return designRank
	case dir == "reference", dir == "formats", dir == e.reference, strings.HasPrefix(e.reference, "connect/keys/"):
		return referenceRank
	}
	return guideRank
}

// searchManual returns the best matches of some words. These are the first of the following that exist:
//
//  1. The pages whose name or title is exactly the words.
//  2. The pages and sections whose heading has them side by side.
//  3. Those whose heading has them in any order.
//  4. The sections that have them in one line.
//
// The design pages are left out of 2 and 3, because a heading there would hide the pages for users.
func searchManual(query string) ([]manualEntry, error) {
	wanted := stems(query)
	if len(wanted) == 0 {
		return nil, nil
	}
	var byName, byPhrase, byHeading, byText []manualEntry
	err := fs.WalkDir(docs.Pages, ".", func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := docs.Pages.ReadFile(file)
		name := strings.TrimSuffix(file, ".md")
		current := manualEntry{reference: name}
		for line, h := range linesWithHeadings(string(text)) {
			switch {
			case h.depth == 1:
				current = manualEntry{reference: name, title: h.title}
				if slices.Equal(stems(path.Base(name)), wanted) || slices.Equal(stems(h.title), wanted) {
					byName = append(byName, current)
				}
			case h.depth > 1:
				current = manualEntry{reference: name + "#" + anchorOf(h.title), title: h.title}
			}
			if current.rank() != designRank && hasAll(h.title, wanted) {
				byHeading = append(byHeading, current)
				if len(wanted) > 1 && strings.Contains(strings.Join(stems(h.title), " "), strings.Join(wanted, " ")) {
					byPhrase = append(byPhrase, current)
				}
			}
			if hasAll(line, wanted) {
				byText = append(byText, current)
			}
		}
		return err
	})
	for _, found := range [][]manualEntry{byName, byPhrase, byHeading, byText} {
		if len(found) > 0 {
			sorting.SortStableFunc(found, func(a, b manualEntry) int { return a.rank() - b.rank() })
			return slices.Compact(found), err
		}
	}
	return nil, err
}

// stems returns the words of a text in lower case and without a final s, so that a singular finds a plural.
func stems(text string) []string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	for i, word := range words {
		if len(word) > len("tls") {
			words[i] = strings.TrimSuffix(word, "s")
		}
	}
	return words
}

// hasAll reports whether each wanted stem begins a word of a text.
func hasAll(text string, wanted []string) bool {
	if !strings.Contains(strings.ToLower(text), wanted[0]) {
		return false // this spares splitting nearly every line of the manual
	}
	words := stems(text)
	for _, stem := range wanted {
		if !slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word, stem) }) {
			return false
		}
	}
	return true
}
