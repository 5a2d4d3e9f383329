package mongodb

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/internal/base/java/javaregex"
)

// fieldRule is an entry of field.exclude.list or field.renames.
type fieldRule struct {
	collections *javaregex.Regexp
	// path leads to the field through documents. Arrays on the way have no part in it.
	path []string
	// newName is empty if the field is excluded.
	newName string
	// pattern is the path of an exclusion that has wildcards, or nil.
	pattern pattern
}

func parseRules(text string, parse func(entry string) (fieldRule, error)) (rules []fieldRule, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		rule, err := parse(entry)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", entry, err)
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

func parseExclusion(entry string) (fieldRule, error) {
	rule, err := parseField(entry)
	if err != nil || !rule.hasWildcard() {
		return rule, err
	}
	if len(rule.path) > maxPatternParts {
		return rule, fmt.Errorf("a field with * has at most %d levels", maxPatternParts)
	}
	rule.pattern = rule.path
	return rule, nil
}

func (r *fieldRule) hasWildcard() bool {
	return slices.ContainsFunc(r.path, func(part string) bool { return strings.Contains(part, "*") })
}

func parseField(entry string) (fieldRule, error) {
	parts := strings.Split(entry, ".")
	if len(parts) < 3 || slices.Contains(parts, "") {
		return fieldRule{}, errors.New("a field has the form database.collection.field")
	}
	collections, err := javaregex.Compile("(?i)" + strings.ReplaceAll(parts[0]+`\.`+parts[1], "*", ".*"))
	return fieldRule{collections: collections, path: parts[2:]}, err
}

func parseRename(entry string) (fieldRule, error) {
	field, newName, _ := strings.Cut(entry, ":")
	newName = strings.TrimSpace(newName)
	if newName == "" || strings.ContainsAny(newName, ":.\x00") {
		return fieldRule{}, errors.New("a field is followed by a colon and its new name, which has no dot")
	}
	rule, err := parseField(strings.TrimSpace(field))
	rule.newName = newName
	return rule, err
}

// appendDocument appends a document in which the rule has been applied to the field at path.
// A renamed field moves to the end, as in Debezium.
func (r *fieldRule) appendDocument(dst, document []byte, path []string) (_ []byte, err error) {
	if r.pattern != nil {
		return r.pattern.appendKept(dst, document, firstPart, pattern.step)
	}
	start, dst := bsoncore.AppendDocumentStart(dst)
	var moved bsoncore.Value
	taken := false
	e := elementsOf(document)
	for err == nil && e.next() {
		switch {
		case string(e.key) != path[0]:
			taken = taken || string(e.key) == r.newName
			dst = append(dst, e.raw...)
		case len(path) > 1:
			dst, err = r.appendElement(dst, &e, path[1:])
		case r.newName != "":
			moved = e.value
		}
	}
	if moved.Type != 0 && taken {
		return dst, r.conflict()
	}
	if moved.Type != 0 {
		dst = bsoncore.AppendValueElement(dst, r.newName, moved)
	}
	return endDocument(dst, start), cmp.Or(err, e.err)
}

// appendElement appends the current element, with the rule applied to the documents in its value.
func (r *fieldRule) appendElement(dst []byte, e *elements, path []string) (_ []byte, err error) {
	switch e.value.Type {
	case bsoncore.TypeEmbeddedDocument:
		return r.appendDocument(appendHeader(dst, e.value.Type, e.key), e.value.Data, path)
	case bsoncore.TypeArray:
		start, dst := bsoncore.AppendArrayStart(appendHeader(dst, e.value.Type, e.key))
		items := elementsOf(e.value.Data)
		for err == nil && items.next() {
			dst, err = r.appendElement(dst, &items, path)
		}
		return endDocument(dst, start), cmp.Or(err, items.err)
	}
	return append(dst, e.raw...), nil
}

// appendUpdates is appendDocument for the updated fields of a change, whose names are in dot notation.
func (r *fieldRule) appendUpdates(dst, updates []byte) (_ []byte, err error) {
	if r.pattern != nil {
		return r.pattern.appendKept(dst, updates, firstPart, pattern.stepPath)
	}
	start, dst := bsoncore.AppendDocumentStart(dst)
	e := elementsOf(updates)
	for err == nil && e.next() {
		switch m := r.match(e.key); m.depth {
		case 0:
			dst = append(dst, e.raw...)
		case len(r.path):
		default:
			dst, err = r.appendElement(dst, &e, r.path[m.depth:])
		}
	}
	for again := elementsOf(updates); err == nil && r.newName != "" && again.next(); {
		m := r.match(again.key)
		if m.depth < len(r.path) {
			continue
		}
		name := len(dst) + 1
		dst = r.appendName(append(dst, byte(again.value.Type)), again.key, m)
		if !bytes.Equal(dst[name:], again.key) && lookup(updates, string(dst[name:])).Type != 0 {
			err = r.conflict()
		}
		dst = append(append(dst, 0), again.value.Data...)
	}
	return endDocument(dst, start), cmp.Or(err, e.err)
}

// pathMatch relates a name in dot notation to a rule.
type pathMatch struct {
	// depth is zero if the name has nothing to do with the rule's field, and the length of the path
	// if it names the field or a part of it. Otherwise it names something that contains the field.
	depth int
	// start and end delimit the field's own name.
	start, end int
}

// match skips the indexes of arrays, which cannot be told from fields whose names are numbers.
func (r *fieldRule) match(name []byte) (m pathMatch) {
	for start := 0; start <= len(name) && m.depth < len(r.path); {
		part, _, _ := bytes.Cut(name[start:], []byte("."))
		switch {
		case string(part) == r.path[m.depth]:
			m = pathMatch{depth: m.depth + 1, start: start, end: start + len(part)}
		case m.depth == 0 || !isIndex(part):
			return pathMatch{}
		}
		start += len(part) + 1
	}
	return m
}

func isIndex(part []byte) bool {
	return len(part) > 0 && !slices.ContainsFunc(part, func(b byte) bool { return b < '0' || b > '9' })
}

func (r *fieldRule) appendName(dst, name []byte, m pathMatch) []byte {
	return append(append(append(dst, name[:m.start]...), r.newName...), name[m.end:]...)
}

func (r *fieldRule) conflict() error {
	return fmt.Errorf("field.renames cannot rename %s, because the field %s exists", strings.Join(r.path, "."), r.newName)
}

// editor applies rules one after another. A result is valid until the next call.
type editor struct{ buffers [2][]byte }

// maxKeptBuffer bounds what a reusable buffer keeps, so that one large document does not set the memory use.
const maxKeptBuffer = 1 << 20

func reuse(buffer []byte) []byte {
	if cap(buffer) > maxKeptBuffer {
		return nil
	}
	return buffer[:0]
}

func (d *editor) document(rules []fieldRule, document []byte) (_ []byte, err error) {
	for i := 0; i < len(rules) && err == nil; i++ {
		document, err = rules[i].appendDocument(reuse(d.buffers[i%2]), document, rules[i].path)
		d.buffers[i%2] = document
	}
	return document, err
}

func (d *editor) updates(rules []fieldRule, updates []byte) (_ []byte, err error) {
	for i := 0; i < len(rules) && err == nil; i++ {
		updates, err = rules[i].appendUpdates(reuse(d.buffers[i%2]), updates)
		d.buffers[i%2] = updates
	}
	return updates, err
}

// name applies the rules to a name in dot notation.
func (d *editor) name(rules []fieldRule, name []byte) (_ []byte, kept bool) {
	next := 0
	for i := range rules {
		r := &rules[i]
		if r.pattern != nil && r.pattern.excludes(r.pattern.stepPath(firstPart, name)) {
			return nil, false
		}
		m := r.match(name)
		if m.depth < len(r.path) {
			continue
		}
		if r.newName == "" {
			return nil, false
		}
		name = r.appendName(reuse(d.buffers[next]), name, m)
		d.buffers[next] = name
		next = 1 - next
	}
	return name, true
}
