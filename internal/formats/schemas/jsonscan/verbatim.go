package jsonscan

import (
	"slices"
	"strings"

	"barnabas/internal/base/jsonstring"
)

// Rules say what a parser and its writer leave unchanged. No writer keeps white space, \/ or \uXXXX.
type Rules struct {
	// Depth bounds the nesting of containers.
	Depth int
	// MaxRune is the highest code point that the writer does not escape.
	MaxRune rune
	// UniqueNames, if not zero, rejects an object that repeats a name. It bounds the names of the open
	// objects, and with them the search.
	UniqueNames int
	// NumberEnd returns the end of the number at text[i], or -1 if there is none or it would change.
	NumberEnd func(text string, i int) int
}

// Verbatim recognizes valid JSON that parsing and writing would reproduce byte for byte, so that both
// can be skipped. The zero value is ready. It belongs to one goroutine.
type Verbatim struct {
	rules Rules
	names []string // of the objects that are open

	// Records of one source mostly have the same members. usual holds the names of an earlier outermost object,
	// each with its quotes and its colon. They are valid and distinct, so a text that repeats them needs no check.
	usual []string
	// unusual counts the outermost objects that had other names.
	unusual uint
}

const (
	// relearnAfter is the number of objects with other names after which those of one become the usual ones.
	relearnAfter = 1024
	// maxUsualName bounds the memory of the usual names, whose number UniqueNames bounds.
	maxUsualName = 128
)

// End returns the end of the value at text[i], or -1 unless it is valid and within the rules.
// So do the unexported methods. If the rules have UniqueNames, they must be the same in each call.
func (v *Verbatim) End(text string, i int, rules Rules) int {
	v.rules = rules
	end := v.value(text, i, 0)
	clear(v.names)
	v.names = v.names[:0]
	return end
}

func (v *Verbatim) value(s string, i, depth int) int {
	if i >= len(s) {
		return -1
	}
	var word string
	switch s[i] {
	case '"':
		return v.string(s, i)
	case '{':
		return v.object(s, i, depth+1)
	case '[':
		return v.array(s, i, depth+1)
	case 't':
		word = "true"
	case 'f':
		word = "false"
	case 'n':
		word = "null"
	default:
		return v.rules.NumberEnd(s, i)
	}
	if !strings.HasPrefix(s[i:], word) {
		return -1
	}
	return i + len(word)
}

func (v *Verbatim) array(s string, i, depth int) int {
	if depth > v.rules.Depth {
		return -1
	}
	if hasByte(s, i+1, ']') {
		return i + 2
	}
	for more := true; more; more = hasByte(s, i, ',') {
		i = v.value(s, i+1, depth)
	}
	if !hasByte(s, i, ']') {
		return -1
	}
	return i + 1
}

func (v *Verbatim) object(s string, i, depth int) int {
	if depth > v.rules.Depth {
		return -1
	}
	if hasByte(s, i+1, '}') {
		return i + 2
	}
	first := len(v.names)
	var seen uint64 // a Bloom filter, which spares most searches
	outermost := depth == 1 && v.rules.UniqueNames > 0
	if outermost {
		var count int
		i, count = v.usualMembers(s, i)
		switch {
		case hasByte(s, i, '}'):
			return i + 1
		case count > 0 && !hasByte(s, i, ','):
			return -1
		}
		seen = v.openUsual(count)
	}
	for more := true; more; more = hasByte(s, i, ',') {
		if !hasByte(s, i+1, '"') {
			return -1
		}
		end := v.string(s, i+1)
		if !hasByte(s, end, ':') {
			return -1
		}
		if v.rules.UniqueNames > 0 {
			name := s[i+1 : end]
			bit := nameBit(name)
			if len(v.names) == v.rules.UniqueNames || (seen&bit != 0 && slices.Contains(v.names[first:], name)) {
				return -1
			}
			seen |= bit
			v.names = append(v.names, name)
		}
		i = v.value(s, end+1, depth)
	}
	if outermost {
		v.learn(v.names)
	}
	clear(v.names[first:])
	v.names = v.names[:first]
	if !hasByte(s, i, '}') {
		return -1
	}
	return i + 1
}

// nameBit returns the bit of a name with its quotes in a Bloom filter.
func nameBit(name string) uint64 {
	return 1 << ((uint(len(name)) + 7*uint(name[1]) + 13*uint(name[len(name)-2])) % 64)
}

// usualMembers passes the first members of the object at s[i] while they have the usual names. It returns
// the end of the last one, or i if there is none, and their number.
func (v *Verbatim) usualMembers(s string, i int) (end, count int) {
	for _, name := range v.usual {
		if (count > 0 && !hasByte(s, i, ',')) || !strings.HasPrefix(s[i+1:], name) {
			break
		}
		i = v.value(s, i+1+len(name), 1)
		count++
	}
	return i, count
}

// openUsual adds the first usual names to those of the open object, and returns their Bloom filter.
func (v *Verbatim) openUsual(count int) (seen uint64) {
	for _, usual := range v.usual[:count] {
		name := strings.TrimSuffix(usual, ":")
		v.names = append(v.names, name)
		seen |= nameBit(name)
	}
	return seen
}

// learn is called with the distinct names of an outermost object that did not have the usual ones.
func (v *Verbatim) learn(names []string) {
	due := v.unusual%relearnAfter == 0
	v.unusual++
	if !due {
		return
	}
	v.usual = v.usual[:0]
	for _, name := range names {
		if len(name) > maxUsualName {
			return
		}
		v.usual = append(v.usual, name+":")
	}
}

func (v *Verbatim) string(s string, i int) int {
	for i++; ; {
		i += jsonstring.PlainPrefix(s[i:])
		if hasByte(s, i, '"') {
			return i + 1
		}
		size := 2
		if !hasByte(s, i, '\\') {
			size = multibytePrefix(s[i:], v.rules.MaxRune)
		} else if i+1 == len(s) || strings.IndexByte(`"\bfnrt`, s[i+1]) < 0 {
			return -1
		}
		if size == 0 {
			return -1
		}
		i += size
	}
}
