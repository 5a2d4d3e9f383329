// Package jsonformat checks the values of JSON Schema's keyword "format".
//
// Its reference is not the RFCs but the validator of Confluent's Java
// serializers: a record must not be written if that validator refuses it, and a
// producer must not be stopped if it accepts it. Where the two goals cannot both
// be met, a check accepts.
package jsonformat

import (
	"errors"
	"strings"

	"barnabas/internal/formats/schemas/javaregexp"
)

// Format is an asserted format. The zero value asserts nothing.
type Format uint8

const (
	// None stands for the formats that are only annotations.
	None Format = iota
	date
	dateTime
	timeOfDay
	email
	hostname
	ipv4
	ipv6
	uri
	networkURI // a URI, or a reference that starts with an authority
	uriReference
	uriTemplate
	pointer
	relativePointer
	regex
)

// Lookup returns what a name means in draft 4, 6 or 7. Later drafts assert no format.
func Lookup(name string, draft int) Format {
	for _, known := range [...]struct {
		name        string
		first, last int
		format      Format
	}{
		{"date-time", 4, 7, dateTime}, {"email", 4, 7, email}, {"hostname", 4, 7, hostname}, {"ipv4", 4, 7, ipv4}, {"ipv6", 4, 7, ipv6},
		{"uri", 4, 4, uriReference}, {"uri", 6, 6, networkURI}, {"uri", 7, 7, uri},
		{"uri-reference", 6, 7, uriReference}, {"uri-template", 6, 7, uriTemplate}, {"json-pointer", 6, 7, pointer},
		{"date", 7, 7, date}, {"time", 7, 7, timeOfDay}, {"regex", 7, 7, regex}, {"relative-json-pointer", 7, 7, relativePointer},
	} {
		if known.name == name && known.first <= draft && draft <= known.last {
			return known.format
		}
	}
	return None
}

// Includes reports whether f accepts every string that other does.
func (f Format) Includes(other Format) bool {
	return f == None || f == other || (uri <= other && other <= f && f <= uriReference)
}

// Steps returns the cost of checking a string of n bytes, in the steps of a validation.
func (f Format) Steps(n int) int {
	if f == regex {
		return 10 * min(n, maxRegexBytes)
	}
	return 1 + n/16
}

// maxRegexBytes bounds the regular expressions that are checked. Longer ones are accepted.
const maxRegexBytes = 4096

// Accepts reports whether s has the format.
func (f Format) Accepts(s string) bool {
	switch f {
	case date:
		return isDate(s)
	case dateTime:
		return isDateTime(s)
	case timeOfDay:
		return isTime(s)
	case email:
		return isEmail(s)
	case hostname:
		return isHostname(s)
	case ipv4:
		return isIPv4(s)
	case ipv6:
		return isIPv6(s)
	case uri, networkURI, uriReference:
		absolute, ok := parseURI(s)
		return ok && (absolute || f == uriReference || (f == networkURI && strings.HasPrefix(s, "//")))
	case uriTemplate:
		return isURITemplate(s)
	case pointer:
		return isPointer(s)
	case relativePointer:
		return isRelativePointer(s)
	case regex:
		if len(s) > maxRegexBytes {
			return true
		}
		_, err := javaregexp.Translate(s)
		return !errors.Is(err, javaregexp.ErrSyntax)
	}
	return true
}

func isPointer(s string) bool {
	return s == "" || (s[0] == '/' && strings.Count(s, "~") == strings.Count(s, "~0")+strings.Count(s, "~1"))
}

func isRelativePointer(s string) bool {
	rest := strings.TrimLeft(s, digits)
	if levels := s[:len(s)-len(rest)]; levels == "" || (levels[0] == '0' && levels != "0") {
		return false
	}
	rest = strings.TrimSuffix(rest, "#")
	return rest == "" || (rest[0] == '/' && !strings.Contains(rest, "#"))
}

const (
	digits       = "0123456789"
	hexDigits    = digits + "abcdefABCDEF"
	letters      = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	alphanumeric = letters + digits
)

// consistsOf reports whether s is not empty and has only characters of a set.
func consistsOf(s, set string) bool { return s != "" && strings.TrimLeft(s, set) == "" }
