package arch

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rules is the content of layers.txt. All paths start at the repository's root.
type rules struct {
	orders []order
	bans   []ban
	pure   []string
}

// order ranks the parts of one directory.
type order struct {
	dir   string
	ranks map[string]int
}

type ban struct{ from, to []string }

var (
	commentLine  = regexp.MustCompile(`(?m)^#.*$`)
	continuation = regexp.MustCompile(`\n +`)
)

func readRules(t *testing.T) rules {
	t.Helper()
	text := commentLine.ReplaceAllString(readFile(t, "layers.txt"), "")
	var r rules
	for line := range strings.SplitSeq(continuation.ReplaceAllString(text, " "), "\n") {
		verb, rest, _ := strings.Cut(line, " ")
		dir, parts, _ := strings.Cut(rest, ":")
		switch verb {
		case "":
		case "order":
			o := order{dir: dir, ranks: map[string]int{}}
			for rank, layer := range strings.Split(parts, "<") {
				for part := range strings.FieldsSeq(layer) {
					o.ranks[path.Join(dir, part)] = rank
				}
			}
			r.orders = append(r.orders, o)
		case "forbid":
			from, to, _ := strings.Cut(rest, "->")
			r.bans = append(r.bans, ban{from: strings.Fields(from), to: strings.Fields(to)})
		case "pure":
			for part := range strings.FieldsSeq(parts) {
				r.pure = append(r.pure, path.Join(dir, part))
			}
		default:
			t.Fatalf("layers.txt: unknown line %q", line)
		}
	}
	return r
}

func within(pkg, tree string) bool {
	return tree == "." || pkg == tree || strings.HasPrefix(pkg, tree+"/")
}

func withinAny(pkg string, trees []string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return within(pkg, tree) })
}

// partOf returns the most specific part that holds pkg, or "". The directory's own package is a
// part by itself, so that a new subpackage has to be ranked.
func (o order) partOf(pkg string) (part string) {
	for p := range o.ranks {
		holds := pkg == p || (p != o.dir && within(pkg, p))
		if holds && len(p) > len(part) {
			part = p
		}
	}
	return part
}

// check says what is wrong with one import, or "".
func (r rules) check(from, to string) string {
	for _, b := range r.bans {
		if withinAny(from, b.from) && withinAny(to, b.to) {
			return "is forbidden"
		}
	}
	var deepest order
	for _, o := range r.orders {
		if within(from, o.dir) && within(to, o.dir) && len(o.dir) > len(deepest.dir) {
			deepest = o
		}
	}
	fromPart := deepest.partOf(from)
	toPart := deepest.partOf(to)
	switch {
	case fromPart == "" || toPart == "":
		return "involves a package that is missing in the order of " + deepest.dir
	case fromPart != toPart && deepest.ranks[toPart] >= deepest.ranks[fromPart]:
		return "goes up or sideways in the order of " + deepest.dir
	}
	return ""
}

// trees returns every path that the rules name.
func (r rules) trees() []string {
	trees := slices.Clone(r.pure)
	for _, o := range r.orders {
		for part := range o.ranks {
			trees = append(trees, part)
		}
	}
	for _, b := range r.bans {
		trees = slices.Concat(trees, b.from, b.to)
	}
	return trees
}
