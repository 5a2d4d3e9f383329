package members

import "slices"

// maxNameBytes bounds the names that are compared. A longer one resembles no member.
const maxNameBytes = 64

// appendLetters appends a name in lower case and without its punctuation.
func appendLetters(dst []byte, name string) []byte {
	for i := range len(name) {
		switch c := name[i]; {
		case c >= 'A' && c <= 'Z':
			dst = append(dst, c-'A'+'a')
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9', c >= 0x80:
			dst = append(dst, c)
		}
	}
	return dst
}

// resembles reports whether a name has the given letters, except for one or in another order.
func resembles(name, letters string) bool {
	if len(name) > maxNameBytes {
		return false
	}
	given := appendLetters(make([]byte, 0, maxNameBytes), name)
	return differInOne(given, letters) || differInOrder(given, letters)
}

// isOneOf reports whether a name has exactly the letters of one in the list.
func isOneOf(name string, list []string) bool {
	if len(list) == 0 || len(name) > maxNameBytes {
		return false
	}
	given := appendLetters(make([]byte, 0, maxNameBytes), name)
	return slices.Contains(list, string(given))
}

// differInOne reports whether at most one letter is added, missing or replaced.
func differInOne(a []byte, b string) bool {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a = a[1:]
		b = b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a = a[:len(a)-1]
		b = b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1
}

// differInOrder covers swapped letters and swapped words, as in enable.auto.commit.
func differInOrder(a []byte, b string) bool {
	if len(a) != len(b) {
		return false
	}
	var surplus [256]int8
	for i := range a {
		surplus[a[i]]++
		surplus[b[i]]--
	}
	return surplus == [256]int8{}
}
