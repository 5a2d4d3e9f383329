package apache

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

//go:embed tests.txt
var listText string

// rule is what tests.txt says about a method.
type rule string

const (
	required rule = "" // must pass in the long form
	inGate   rule = "gate"
	repeated rule = "repeat"
	leftOut  rule = "omit"
)

// otherMethods stands for the methods of a class that no line names.
const otherMethods = "*"

// entry is what tests.txt says about a class.
type entry struct {
	leftOut bool
	methods map[string]rule
}

// list is tests.txt by class name. The top of that file describes its format.
type list map[string]entry

func parseList(text string) (list, error) {
	l := list{}
	var current entry
	for i, line := range strings.Split(text, "\n") {
		head, reason, _ := strings.Cut(line, ": ")
		words := strings.Fields(head)
		var err error
		switch {
		case len(words) == 0 || strings.HasPrefix(words[0], "#"):
		case strings.HasPrefix(line, "\t"):
			err = current.add(rule(words[0]), words[1:], reason)
		case len(words) > 1 || l[words[0]].methods != nil:
			err = fmt.Errorf("%q is not the name of a further class", head)
		default:
			current = entry{leftOut: reason != "", methods: map[string]rule{}}
			l[words[0]] = current
		}
		if err != nil {
			return nil, fmt.Errorf("tests.txt:%d: %w", i+1, err)
		}
	}
	return l, nil
}

func (e entry) add(r rule, methods []string, reason string) error {
	switch {
	case e.methods == nil || e.leftOut:
		return fmt.Errorf("%q does not follow a class that runs", r)
	case r != inGate && r != repeated && r != leftOut:
		return fmt.Errorf("unknown rule %q", r)
	case r != inGate && strings.TrimSpace(reason) == "":
		return fmt.Errorf("%q needs a reason", r)
	}
	for _, method := range methods {
		if e.methods[method] != required {
			return fmt.Errorf("%s has two rules", method)
		}
		e.methods[method] = r
	}
	return nil
}

func (l list) rule(className, method string) rule {
	if l[className].leftOut {
		return leftOut
	}
	return cmp.Or(l[className].methods[method], l[className].methods[otherMethods])
}

// mismatches names the classes that the list lacks, and what it has beyond the catalog.
func (l list) mismatches(catalog []class) []string {
	var found []string
	unmatched := maps.Clone(l)
	for _, c := range catalog {
		if _, listed := l[c.name]; !listed {
			found = append(found, c.name+" is not in the list")
		}
		for method := range l[c.name].methods {
			if method != otherMethods && !slices.Contains(c.methods, method) {
				found = append(found, c.name+"."+method+" is not in the jars")
			}
		}
		delete(unmatched, c.name)
	}
	for name := range unmatched {
		found = append(found, name+" is not in the jars")
	}
	slices.Sort(found)
	return found
}

// loadList returns the list and the catalog. The first call of a user downloads the jars.
func loadList(t *testing.T) (list, []class) {
	t.Helper()
	l, err := parseList(listText)
	if err != nil {
		t.Fatal(err)
	}
	s, err := loadShim()
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := s.catalog()
	if err != nil {
		t.Fatal(err)
	}
	return l, catalog
}

func TestListCoversTheJars(t *testing.T) {
	l, catalog := loadList(t)
	for _, mismatch := range l.mismatches(catalog) {
		t.Error(mismatch)
	}
}

func TestListHasTheDocumentedCounts(t *testing.T) {
	l, catalog := loadList(t)
	counts := map[rule]int{}
	for _, c := range catalog {
		for _, method := range c.methods {
			counts[l.rule(c.name, method)]++
		}
	}
	page, err := os.ReadFile("../../docs/reference/tested-clients.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(page), ",", "")
	for row, count := range map[string]int{"Must pass": counts[required] + counts[inGate], "Must pass within three tries": counts[repeated], "Left out": counts[leftOut]} {
		if want := fmt.Sprintf("| %s | %d |", row, count); !strings.Contains(text, want) {
			t.Errorf("tested-clients.md lacks the row %q", want)
		}
	}
}

func TestListRefusesUnclearEntries(t *testing.T) {
	for _, text := range []string{
		"A\n\tomit m",
		"A\n\trepeat m: ",
		"A\n\tgate m\n\trepeat m: slow",
		"A\n\tskip m: slow",
		"A: internals\n\tgate m",
		"\tgate m",
		"A\nA",
		"A internals",
	} {
		if _, err := parseList(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestRuleOfOtherMethodsYieldsToANamedOne(t *testing.T) {
	l, err := parseList("A\n\trepeat *: timing\n\tomit m: internals\nB")
	if err != nil {
		t.Fatal(err)
	}
	got := []rule{l.rule("A", "m"), l.rule("A", "n"), l.rule("B", "n")}
	if want := []rule{leftOut, repeated, required}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestListMismatchesAreFound(t *testing.T) {
	l, err := parseList("A\n\tomit gone: internals\nB: internals\nStale")
	if err != nil {
		t.Fatal(err)
	}
	got := l.mismatches([]class{{name: "A", methods: []string{"m"}}, {name: "B"}, {name: "New"}})
	want := []string{"A.gone is not in the jars", "New is not in the list", "Stale is not in the jars"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
