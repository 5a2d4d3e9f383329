package jsonformat

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The characters of RFC 2396, which java.net.URI follows. Package url accepts far more, such as spaces.
const (
	unreserved          = alphanumeric + "_-!.~'()*"
	authorityCharacters = unreserved + "$,;:@&=+"
	pathCharacters      = authorityCharacters + "/"
	queryCharacters     = pathCharacters + "?[]"
)

// isEncoded reports whether s has only characters of a set, percent escapes, and visible characters beyond ASCII.
func isEncoded(s, set string) bool {
	for i, r := range s {
		switch {
		case r == '%':
			if len(s) < i+3 || !consistsOf(s[i+1:i+3], hexDigits) {
				return false
			}
		case r >= utf8.RuneSelf:
			if unicode.IsControl(r) || unicode.Is(unicode.Z, r) {
				return false
			}
		case strings.IndexByte(set, byte(r)) < 0:
			return false
		}
	}
	return true
}

// parseURI reports whether s is a URI reference, and whether it has a scheme.
func parseURI(s string) (absolute, ok bool) {
	s, fragment, hasFragment := strings.Cut(s, "#")
	if !isEncoded(fragment, queryCharacters) {
		return false, false
	}
	if i := strings.IndexAny(s, ":/?"); i >= 0 && s[i] == ':' {
		if !consistsOf(s[:1], letters) || !consistsOf(s[:i], alphanumeric+"+-.") {
			return false, false
		}
		absolute = true
		s = s[i+1:]
		if !strings.HasPrefix(s, "/") {
			return true, s != "" && isEncoded(s, queryCharacters)
		}
	}
	if s == "//" {
		return absolute, hasFragment
	}
	path, query, _ := strings.Cut(s, "?")
	authority := ""
	if rest, found := strings.CutPrefix(path, "//"); found {
		authority, path, _ = strings.Cut(rest, "/")
	}
	return absolute, isAuthority(authority) && isEncoded(path, pathCharacters) && isEncoded(query, queryCharacters)
}

func isAuthority(s string) bool {
	user, host, bracketed := strings.Cut(s, "[")
	if !bracketed {
		return isEncoded(s, authorityCharacters)
	}
	if user != "" && (strings.IndexByte(user, '@') != len(user)-1 || !isEncoded(user, authorityCharacters)) {
		return false
	}
	host, port, closed := strings.Cut(host, "]")
	if _, err := strconv.ParseUint(strings.TrimPrefix(port, ":"), 10, 31); port != "" && port != ":" && (port[0] != ':' || err != nil) {
		return false
	}
	host, zone, hasZone := strings.Cut(host, "%")
	if colon := strings.LastIndexByte(host, ':'); isPaddedIPv4(host[colon+1:]) {
		host = host[:colon+1] + "0:0"
	}
	return closed && isPlainIPv6(host) && (!hasZone || consistsOf(zone, alphanumeric+"_."))
}

// isPaddedIPv4 accepts leading zeros, as Java does at the end of an IPv6 address in a URI.
func isPaddedIPv4(s string) bool {
	parts := strings.SplitN(s, ".", 5)
	for _, part := range parts {
		if _, err := strconv.ParseUint(part, 10, 8); err != nil {
			return false
		}
	}
	return len(parts) == 4
}

// isURITemplate checks the expressions of a template, and not the text between them.
func isURITemplate(s string) bool {
	for s != "" {
		literal, rest, opened := strings.Cut(s, "{")
		expression, after, closed := strings.Cut(rest, "}")
		if strings.Contains(literal, "}") || (opened && (!closed || !isExpression(expression))) {
			return false
		}
		s = after
	}
	return true
}

func isExpression(s string) bool {
	if s == "" || strings.Contains(s, "{") {
		return false
	}
	if strings.IndexByte("+#./;?&", s[0]) >= 0 {
		s = s[1:]
	}
	if consistsOf(s, ",") {
		return true
	}
	for variable := range strings.SplitSeq(strings.TrimRight(s, ","), ",") {
		name, length, limited := strings.Cut(variable, ":")
		if _, err := strconv.ParseInt(length, 10, 32); limited && err != nil {
			return false
		}
		name = strings.TrimSuffix(name, "*")
		if name == "" || !isASCII(name) || !isEncoded(name, alphanumeric+"_.") {
			return false
		}
	}
	return true
}
