package mongodb

import (
	"bytes"
	"cmp"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

// maxPatternParts leaves a bit of a partSet for the end of a pattern.
const maxPatternParts = 63

// pattern is the path of an excluded field with wildcards. A * stands for any text in one name or
// index, and the part ** for any number of levels.
type pattern []string

// partSet has bit n set if the names so far can match the first n parts of a pattern.
type partSet uint64

const firstPart partSet = 1

func (p pattern) excludes(at partSet) bool { return at>>len(p) != 0 }

// step follows a name.
func (p pattern) step(at partSet, name []byte) (next partSet) {
	for i, part := range p {
		bit := partSet(1) << i
		switch {
		case at&bit == 0:
		case part == "**":
			at |= bit << 1
			next |= bit | bit<<1
		case matchesWildcards(part, name):
			next |= bit << 1
		}
	}
	return next
}

// stepIndex follows the index of an array, which a pattern may omit.
func (p pattern) stepIndex(at partSet, index []byte) partSet { return at | p.step(at, index) }

// stepPath follows a name in dot notation, in which each number after the first part may be an index.
func (p pattern) stepPath(at partSet, path []byte) partSet {
	name, rest, more := bytes.Cut(path, []byte("."))
	at = p.step(at, name)
	for more && !p.excludes(at) {
		name, rest, more = bytes.Cut(rest, []byte("."))
		if isIndex(name) {
			at = p.stepIndex(at, name)
		} else {
			at = p.step(at, name)
		}
	}
	return at
}

// appendKept appends a document or an array without its excluded elements. Step follows their names.
func (p pattern) appendKept(dst, document []byte, at partSet, step func(pattern, partSet, []byte) partSet) (_ []byte, err error) {
	start, dst := bsoncore.AppendDocumentStart(dst)
	e := elementsOf(document)
	for err == nil && e.next() {
		switch next := step(p, at, e.key); {
		case p.excludes(next):
		case next != 0 && e.value.Type == bsoncore.TypeEmbeddedDocument:
			dst, err = p.appendKept(appendHeader(dst, e.value.Type, e.key), e.value.Data, next, pattern.step)
		case next != 0 && e.value.Type == bsoncore.TypeArray:
			dst, err = p.appendKept(appendHeader(dst, e.value.Type, e.key), e.value.Data, next, pattern.stepIndex)
		default:
			dst = append(dst, e.raw...)
		}
	}
	return endDocument(dst, start), cmp.Or(err, e.err)
}

func matchesWildcards(part string, name []byte) bool {
	prefix, rest, found := strings.Cut(part, "*")
	if !found {
		return string(name) == part
	}
	if len(name) < len(prefix) || string(name[:len(prefix)]) != prefix {
		return false
	}
	name = name[len(prefix):]
	for {
		piece, later, more := strings.Cut(rest, "*")
		if !more {
			return len(name) >= len(piece) && string(name[len(name)-len(piece):]) == piece
		}
		at := bytes.Index(name, []byte(piece))
		if at < 0 {
			return false
		}
		name = name[at+len(piece):]
		rest = later
	}
}
