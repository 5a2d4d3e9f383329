package httpsink

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/secrets"
)

const (
	// maxPatterns limits the cache of a masker, to which each OAuth token adds.
	maxPatterns = 256
	// shortSecret is the length below which a secret is hidden only as a whole word.
	shortSecret = 4
)

// masker hides secrets in a server's text, also where it has escaped them for JSON, HTML or a URL.
type masker struct {
	patterns map[string]*regexp.Regexp // by secret
}

func (m *masker) hide(text string, known []string) string {
	var escaped []string
	for _, secret := range known {
		if len(secret) < shortSecret {
			continue
		}
		if pattern := m.pattern(secret); pattern != nil {
			escaped = append(escaped, pattern.FindAllString(text, -1)...)
		}
	}
	sorting.Sort(escaped)
	return secrets.HideIn(text, slices.Concat(known, slices.Compact(escaped)))
}

// hideWords hides the short secrets where they are not a part of a longer word.
func (m *masker) hideWords(text string, known []string) string {
	for _, secret := range known {
		if secret == "" || len(secret) >= shortSecret {
			continue
		}
		forms := []string{secret}
		if pattern := m.pattern(secret); pattern != nil {
			forms = pattern.FindAllString(text, -1)
			sorting.Sort(forms)
		}
		for _, form := range slices.Compact(forms) {
			text = hideWord(text, form)
		}
	}
	return text
}

func hideWord(text, word string) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, word)
		out.WriteString(before)
		if !found {
			return out.String()
		}
		if endsInWord(out.String()) || (after != "" && isAlphanumeric(after[0])) {
			out.WriteString(word)
		} else {
			out.WriteString(secrets.Hidden)
		}
		text = after
	}
}

// endsInWord reports whether a text ends with a letter or digit that is not the end of an escape, such as %20.
func endsInWord(text string) bool {
	has := func(fromEnd int, start string) bool {
		return len(text) >= fromEnd && strings.HasPrefix(text[len(text)-fromEnd:], start)
	}
	return text != "" && isAlphanumeric(text[len(text)-1]) && !has(2, `\`) && !has(3, "%") && !has(6, `\u`)
}

// pattern returns nil for a secret that no escaping changes.
func (m *masker) pattern(secret string) *regexp.Regexp {
	const anyEscape = `(?:\\+u[[:xdigit:]]{4}){1,2}|(?:%(?:25)?[[:xdigit:]]{2}){1,4}|&#?\w+;`
	if pattern, found := m.patterns[secret]; found {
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

// providedParts returns the words of the address and the headers that overlap a value of a config provider.
// Such a value may be a whole URL or list of headers, of which a server echoes only a part.
func (s *sink) providedParts() (found []string) {
	_, provided := s.task.Secrets()
	sent := slices.Clone(s.address.path.literals)
	for parameter := range strings.SplitSeq(strings.Join(s.address.query.literals, "&"), "&") {
		sent = append(sent, parameter[strings.Index(parameter, "=")+1:])
	}
	for _, one := range s.headers.configured {
		sent = append(sent, one.value.literals...)
	}
	values := withDecoded(slices.Clone(provided))
	parts := wordsOf(values)
	for _, word := range wordsOf(withDecoded(sent)) {
		if slices.Contains(parts, word) || slices.ContainsFunc(values, func(value string) bool { return value != "" && strings.Contains(word, value) }) {
			found = append(found, word)
		}
	}
	return found
}

func wordsOf(texts []string) []string {
	return strings.FieldsFunc(strings.Join(texts, " "), func(r rune) bool { return strings.ContainsRune(" \t/?&=:;,|#\"", r) })
}

// hideInBody removes the credentials, and more secrets, from the body of a response.
func (s *sink) hideInBody(body []byte, more []string) string {
	text := string(body)
	known := append(s.credentials(), more...)
	if len(body) >= maxResponseBytes { // The limit may have cut a secret.
		end := len(text)
		for _, secret := range known {
			for n := min(len(secret)-1, len(text)); n > 0; n-- {
				if strings.HasSuffix(text, secret[:n]) {
					end = min(end, len(text)-n)
				}
			}
		}
		text = text[:end]
	}
	return s.masker.hideWords(s.masker.hide(text, known), s.sentCredentials())
}

// hide removes credentials and all of the address from the text of an error (invariant 7).
func (s *sink) hide(text string) string {
	return s.masker.hide(text, slices.Concat(s.credentials(), s.address.secrets(), s.login.tokenSecrets()))
}

// credentials returns the secrets that no report may contain.
func (s *sink) credentials() []string {
	configured, _ := s.task.Secrets()
	return append(s.sentCredentials(), configured...)
}

// sentCredentials returns the secrets that the requests contain.
func (s *sink) sentCredentials() []string {
	known := slices.Concat(s.provided, s.headers.secrets, s.address.tokens(), []string{s.login.password, s.login.secret, s.session.credentials})
	for _, server := range []*url.URL{s.address.origin, s.connection.proxy} {
		if server != nil && server.User != nil {
			password, _ := server.User.Password()
			known = append(known, password, basicCredentials(server.User.Username(), password))
		}
	}
	return known
}
