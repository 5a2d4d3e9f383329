package sink

import (
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

// projection keeps or removes fields by a list of dotted paths.
type projection interface {
	apply(d *draft, source document, r reach) document
}

// blockList holds the parts of each path.
type blockList [][]string

func newBlockList(paths []string) (list blockList) {
	for _, path := range paths {
		list = append(list, strings.Split(path, "."))
	}
	return list
}

func (l blockList) apply(d *draft, source document, r reach) document {
	start := d.open()
	for name, v := range source.fields() {
		inner, blocked := l.matchPath(name, v, r)
		switch {
		case blocked:
		case inner == nil:
			d.field(name, v)
		default:
			d.descend(name, v, r, func(nested document) { inner.apply(d, nested, r) })
		}
	}
	return d.close(start)
}

// matchPath is match for a name that may be in dot notation, as in an unwrapped partial update.
func (l blockList) matchPath(name string, v value, r reach) (inner blockList, blocked bool) {
	for nested := false; r == everywhere; nested = true {
		part, rest, more := strings.Cut(name, ".")
		if !more && !nested {
			break
		}
		of := v
		if more {
			of = value{kind: bsoncore.TypeEmbeddedDocument}
		}
		inner, blocked = l.match(part, of, r)
		if nested && part != "" && strings.Trim(part, "0123456789") == "" { // the index of an array
			inner = append(inner, l...)
		}
		if blocked || !more {
			return inner, blocked
		}
		l = inner
		name = rest
	}
	return l.match(name, v, r)
}

// match reports whether a field is removed, or else returns the paths that apply within it.
func (l blockList) match(name string, v value, r reach) (inner blockList, blocked bool) {
	for _, parts := range l {
		first := parts[0]
		prefix, wildcard := strings.CutSuffix(first, "*")
		switch {
		case first == "**", first == "*" && v.kind != bsoncore.TypeEmbeddedDocument:
			return nil, true
		case len(parts) > 1 && (first == name || first == "*" || (r == everywhere && wildcard && strings.HasPrefix(name, prefix))):
			inner = append(inner, parts[1:])
		case len(parts) > 1 || first == "*":
		case first == name, wildcard && strings.HasPrefix(name, prefix):
			return nil, true
		}
	}
	return inner, false
}

type allowList struct {
	// paths holds the listed paths and those of their parents.
	paths map[string]bool
	// subtrees holds the paths that are listed with a final ".**".
	subtrees map[string]bool
	// patterns holds the parts of those paths in which a part is "*".
	patterns [][]string
	// prefixes holds the names that are listed with a final "*", without it.
	prefixes []string
}

func newAllowList(paths []string) *allowList {
	l := &allowList{paths: map[string]bool{}, subtrees: map[string]bool{}}
	for _, path := range paths {
		parts := strings.Split(path, ".")
		if prefix, found := strings.CutSuffix(parts[0], "*"); found && prefix != "" {
			l.prefixes = append(l.prefixes, prefix)
		}
		for i := range parts {
			l.paths[strings.Join(parts[:i+1], ".")] = true
			if slices.Contains(parts[:i+1], "*") {
				l.patterns = append(l.patterns, parts[:i+1])
			}
			if parts[i] == "**" {
				l.subtrees[strings.Join(parts[:i], ".")] = true
			}
		}
	}
	return l
}

func (l *allowList) apply(d *draft, source document, r reach) document {
	if l.paths["**"] {
		return source
	}
	d.path = d.path[:0]
	return l.filter(d, source, r)
}

// filter appends what is allowed of the document at d.path.
func (l *allowList) filter(d *draft, source document, r reach) document {
	start := d.open()
	parent := len(d.path)
	for name, v := range source.fields() {
		if parent > 0 {
			d.path = append(d.path, '.')
		}
		d.path = append(d.path, name...)
		switch path := view(d.path); {
		case !l.allows(path):
		case l.subtrees[path]:
			d.field(name, v)
		default:
			d.descend(name, v, r, func(nested document) { l.filter(d, nested, r) })
		}
		d.path = d.path[:parent]
	}
	return d.close(start)
}

func (l *allowList) allows(path string) bool {
	return l.paths[path] ||
		slices.ContainsFunc(l.prefixes, func(prefix string) bool { return strings.HasPrefix(path, prefix) }) ||
		slices.ContainsFunc(l.patterns, func(parts []string) bool { return matchesParts(path, parts) })
}

func matchesParts(path string, parts []string) bool {
	for i, want := range parts {
		part, rest, more := strings.Cut(path, ".")
		if (want != "*" && want != part) || more != (i < len(parts)-1) {
			return false
		}
		path = rest
	}
	return true
}
