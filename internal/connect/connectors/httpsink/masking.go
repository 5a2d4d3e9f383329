package httpsink

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"barnabas/internal/connect/secrets"
)

// maxPatterns limits the cache of a masker, to which each OAuth token adds.
const maxPatterns = 256

// masker hides secrets in a server's text, also where it has escaped them for JSON, HTML or a URL.
type masker struct {
	patterns map[string]*regexp.Regexp // by secret
}

func (m *masker) hide(text string, known []string) string {
	var escaped []string
	for _, secret := range known {
		if pattern := m.pattern(secret); pattern != nil {
			escaped = append(escaped, pattern.FindAllString(text, -1)...)
		}
	}
	slices.Sort(escaped)
	return secrets.HideIn(text, slices.Concat(known, slices.Compact(escaped)))
}

// pattern returns nil for a secret that is too short to hide, or that no escaping changes.
func (m *masker) pattern(secret string) *regexp.Regexp {
	const anyEscape = `(?:\\+u[[:xdigit:]]{4}){1,2}|(?:%(?:25)?[[:xdigit:]]{2}){1,4}|&#?\w+;`
	if pattern, found := m.patterns[secret]; found || len(secret) < 4 {
		return pattern
	}
	var expression strings.Builder
	for _, r := range secret {
		switch {
		case r < 0x80 && isAlphanumeric(byte(r)):
			expression.WriteRune(r)
		case r == '+' || r == ' ':
			expression.WriteString(`(?:` + anyEscape + `|[+ ])`)
		default:
			expression.WriteString(`(?:` + anyEscape + `|\\*` + regexp.QuoteMeta(string(r)) + `)`)
		}
	}
	var pattern *regexp.Regexp
	if expression.String() != secret {
		pattern, _ = regexp.Compile(expression.String()) // a secret that is too long for it is hidden only as it is
	}
	if m.patterns == nil || len(m.patterns) >= maxPatterns {
		m.patterns = map[string]*regexp.Regexp{}
	}
	m.patterns[secret] = pattern
	return pattern
}

// secretKeeper is the worker's private hook for the passwords and the values of config providers.
type secretKeeper interface{ Secrets() []string }

// hide removes credentials and all of the address from the text of an error (invariant 7).
func (s *sink) hide(text string) string {
	return s.masker.hide(text, append(s.credentials(), s.address.secrets()...))
}

// credentials returns the secrets that no report may contain.
func (s *sink) credentials() []string {
	known := slices.Concat(s.headers.secrets, s.address.tokens(), []string{s.login.password, s.login.secret, s.session.credentials})
	for _, server := range []*url.URL{s.address.origin, s.connection.proxy} {
		if server != nil && server.User != nil {
			password, _ := server.User.Password()
			known = append(known, password, basicCredentials(server.User.Username(), password))
		}
	}
	if keeper, ok := s.task.(secretKeeper); ok {
		known = append(known, keeper.Secrets()...)
	}
	return known
}
