package jsonformat

import (
	"net/netip"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/publicsuffix"
)

func isIPv4(s string) bool {
	address, err := netip.ParseAddr(s)
	return err == nil && address.Is4()
}

// isIPv6 accepts a zone and a prefix length after the address.
func isIPv6(s string) bool {
	s, prefix, hasPrefix := strings.Cut(s, "/")
	if bits, err := strconv.ParseUint(prefix, 10, 8); hasPrefix && (err != nil || len(prefix) > 3 || bits > 128) {
		return false
	}
	s, zone, hasZone := strings.Cut(s, "%")
	return hasZone == (zone != "") && !strings.ContainsAny(zone, "% \t\n\v\f\r") && isPlainIPv6(s)
}

func isPlainIPv6(s string) bool {
	address, err := netip.ParseAddr(s)
	return err == nil && address.Is6() && address.Zone() == ""
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf })
}

// isLabel does not judge characters beyond ASCII, which Java converts to Punycode.
func isLabel(s string) bool {
	return s != "" && utf8.RuneCountInString(s) <= 63 && (strings.Trim(s, "-") == s || !isASCII(s)) &&
		!strings.ContainsFunc(s, func(r rune) bool { return r < utf8.RuneSelf && r != '-' && !strings.ContainsRune(alphanumeric, r) })
}

// lastLabel returns the end of a domain name in lower case, or "" if s is none.
func lastLabel(s string) (last string) {
	if utf8.RuneCountInString(s) > 253 {
		return ""
	}
	for label := range strings.SplitSeq(strings.TrimSuffix(s, "."), ".") {
		if !isLabel(label) {
			return ""
		}
		last = label
	}
	return strings.ToLower(last)
}

// isTopLevelDomain reports whether ICANN has delegated a name, or had when Confluent's list was made.
func isTopLevelDomain(name string) bool {
	switch name {
	case "":
		return false
	case "bentley", "dabur", "dunlop", "kerrylogistics", "lancaster", "lipsy", "natura", "pramerica", "redstone", "shaw":
		return true
	}
	_, listed := publicsuffix.PublicSuffix("-." + name)
	_, listedBelow := publicsuffix.PublicSuffix("co." + name) // South Africa is listed only with second levels.
	return listed || listedBelow || !isASCII(name)
}

// isHostname accepts a single label, or a name below a public top-level domain.
func isHostname(s string) bool {
	last := lastLabel(s)
	if !strings.Contains(strings.TrimSuffix(s, "."), ".") {
		return last != "" && !strings.HasSuffix(s, ".")
	}
	return last == "localhost" || last == "localdomain" || isTopLevelDomain(last)
}

func isEmail(s string) bool {
	at := strings.LastIndexByte(s, '@')
	if at < 0 || strings.HasSuffix(s, ".") || !isLocalPart(s[:at]) {
		return false
	}
	domain := s[at+1:]
	if address, ok := strings.CutPrefix(domain, "["); ok {
		address, ok = strings.CutSuffix(address, "]")
		return ok && (isIPv4(address) || isIPv6(address))
	}
	if strings.LastIndexByte(domain, '.') == 0 {
		domain = domain[1:]
	}
	return isTopLevelDomain(lastLabel(domain))
}

// isLocalPart accepts words between dots, each in quotes or made of plain and escaped characters.
func isLocalPart(s string) bool {
	if utf8.RuneCountInString(s) > 64 || strings.ContainsAny(s, "\n\r\u0085\u2028\u2029") {
		return false
	}
	if strings.HasPrefix(s, `"`) {
		// A quote that follows a backslash may or may not end the word.
		for i := 1; i < len(s); i++ {
			if s[i] == '"' && endsWord(s[i+1:]) {
				return true
			}
			if s[i] == '"' && s[i-1] != '\\' {
				break
			}
		}
		return false
	}
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\' && i+1 < len(s):
			i++
		case c == '.' && i > 0:
			return isLocalPart(s[i+1:])
		case c < utf8.RuneSelf && (unicode.IsControl(rune(c)) || strings.IndexByte(`()<>@,;:\".[] `, c) >= 0):
			return false
		}
	}
	return s != ""
}

func endsWord(rest string) bool { return rest == "" || (rest[0] == '.' && isLocalPart(rest[1:])) }
