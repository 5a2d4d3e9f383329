package cli

import (
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"unicode"

	"barnabas/docs"
)

const manualUsage = `Usage: barnabas manual [PAGE[#SECTION] | WORD...]

Prints a page of the manual as Markdown, such as operate/disks, or one section of it.
Words, such as reset offsets, find a page or a section; if several match, it lists them.
Without an argument, it prints the list of pages.
`

// These keep a list of matches on one screen. A longer reference is not aligned with the others.
const (
	maxCandidates   = 20
	maxAlignedWidth = 50
)

// manualCommand prints the pages that messages cite, wherever the binary is installed.
func manualCommand(_ context.Context, args []string, s Streams) int {
	switch {
	case len(args) == 0:
		args = []string{"README"}
	case isHelp(args[0]) || slices.Contains(args, "--help"):
		return write(s.Stdout, manualUsage, 0)
	}
	query := strings.Join(args, " ")
	text, err := readManual(query)
	if err != nil && !strings.ContainsAny(query, "/#") {
		text, err = readMatch(query, s.Stderr)
	}
	if err != nil {
		return write(s.Stderr, fmt.Sprintf("barnabas manual: %v\n", err), 1)
	}
	return write(s.Stdout, text, 0)
}

// readMatch returns the only page or section that some words find, and names it on stderr. Its error
// lists the candidates if there are several.
func readMatch(query string, stderr io.Writer) (string, error) {
	found, err := searchManual(query)
	switch {
	case err != nil:
		return "", err
	case len(found) == 0:
		return "", fmt.Errorf("there is no page about %q; barnabas manual lists the pages", query)
	case len(found) == 1:
		write(stderr, "This is barnabas manual "+found[0].reference+"\n", 0)
		return readManual(found[0].reference)
	}
	shown := found[:min(len(found), maxCandidates)]
	width := 0
	for _, entry := range shown {
		width = max(width, min(len(entry.reference), maxAlignedWidth))
	}
	var list strings.Builder
	for _, entry := range shown {
		fmt.Fprintf(&list, "\n  barnabas manual %-*s  # %s", width, entry.reference, entry.title)
	}
	if len(found) > len(shown) {
		fmt.Fprintf(&list, "\n  and %d more; another word narrows the search", len(found)-len(shown))
	}
	return "", fmt.Errorf("%q has %d matches:%s", query, len(found), &list)
}

// readManual returns a page or a section. The reference may be written as a link of a page is.
func readManual(reference string) (string, error) {
	name, anchor, hasAnchor := strings.Cut(reference, "#")
	name = strings.TrimSuffix(strings.TrimPrefix(strings.TrimLeft(name, "./"), "docs/"), ".md")
	page, err := docs.Pages.ReadFile(name + ".md")
	if err != nil {
		return "", fmt.Errorf("there is no page %q; barnabas manual lists the pages", name)
	}
	if !hasAnchor {
		return string(page), nil
	}
	if text := section(string(page), anchor); text != "" {
		return text, nil
	}
	return "", fmt.Errorf("the page %s has no section %q", name, anchor)
}

// section returns the text from the heading with an anchor to the next heading of the same or a higher level.
func section(page, anchor string) string {
	var text strings.Builder
	depth := 0 // of the heading, once it is found
	for line, h := range linesWithHeadings(page) {
		if h.depth > 0 && h.depth <= depth {
			break
		}
		if depth == 0 && h.depth > 0 && anchorOf(h.title) == anchor {
			depth = h.depth
		}
		if depth > 0 {
			text.WriteString(line)
		}
	}
	return text.String()
}

// heading is the zero value for a line that is none. The title of a page has the depth 1.
type heading struct {
	depth int
	title string
}

// linesWithHeadings yields each line of a page, with the heading that it is. A comment in a block of code is none.
func linesWithHeadings(page string) iter.Seq2[string, heading] {
	return func(yield func(string, heading) bool) {
		inCode := false
		for line := range strings.Lines(page) {
			inCode = inCode != strings.HasPrefix(line, "```")
			var h heading
			if marks, title, _ := strings.Cut(line, " "); !inCode && marks != "" && strings.Trim(marks, "#") == "" {
				h = heading{depth: len(marks), title: strings.TrimSpace(title)}
			}
			if !yield(line, h) {
				return
			}
		}
	}
}

// anchorOf returns the anchor that Git hosts and the site give a heading.
func anchorOf(title string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-', r == '_', unicode.IsLetter(r), unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, title)
}
