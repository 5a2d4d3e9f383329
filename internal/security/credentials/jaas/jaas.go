// Package jaas parses login configuration files and the value of sasl.jaas.config:
//
//	module flag name=value name="quoted value" ... ;
//
// Errors give a position and never quote the text, any part of which may be a password.
package jaas

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Module is one login module entry.
type Module struct {
	Class   string
	Options map[string]string
}

// The login modules that are built in.
const (
	PlainModule       = "org.apache.kafka.common.security.plain.PlainLoginModule"
	ScramModule       = "org.apache.kafka.common.security.scram.ScramLoginModule"
	OAuthBearerModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
	KerberosModule    = "com.sun.security.auth.module.Krb5LoginModule"
)

// IAMModule is the login module of AWS_MSK_IAM. It has no Kind, because only clients can use it.
const IAMModule = "software.amazon.msk.auth.iam.IAMLoginModule"

// ErrUnknownModule refuses a login module that is not built in.
var ErrUnknownModule = errors.New("the login module must be Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule, or Java's Krb5LoginModule, with its package")

// Kind returns what the names of the module's mechanisms start with: PLAIN, SCRAM,
// OAUTHBEARER or GSSAPI. It is empty for every other module.
func (m Module) Kind() string {
	switch m.Class {
	case PlainModule:
		return "PLAIN"
	case ScramModule:
		return "SCRAM"
	case OAuthBearerModule:
		return "OAUTHBEARER"
	case KerberosModule:
		return "GSSAPI"
	}
	return ""
}

// Parse parses exactly one login module entry, as Kafka requires.
func Parse(text string) (Module, error) {
	s := &scanner{text: text, ends: `=;"'`}
	m, err := s.module()
	s.skipSpace()
	if err == nil && s.at < len(text) {
		return Module{}, errors.New("text follows the closing ';', and only one login module is allowed")
	}
	return m, err
}

// ParseFile parses a login configuration file into its sections:
//
//	name { module ...; module ...; };
func ParseFile(text string) (map[string][]Module, error) {
	s := &scanner{text: text, ends: `=;"'{}`}
	sections := map[string][]Module{}
	for s.skipSpace(); s.at < len(text); s.skipSpace() {
		name, ok := s.word()
		if _, twice := sections[name]; !ok || twice {
			return nil, s.expected("the name of a new section")
		}
		if !s.skip('{') {
			return nil, s.expected("'{'")
		}
		sections[name] = nil
		for !s.skip('}') {
			m, err := s.module()
			if err != nil {
				return nil, err
			}
			for _, value := range m.Options {
				if !utf8.ValidString(value) {
					return nil, s.expected("only UTF-8 in the module that ends")
				}
			}
			sections[name] = append(sections[name], m)
		}
		if !s.skip(';') {
			return nil, s.expected("';' after the section")
		}
	}
	return sections, nil
}

func (s *scanner) module() (Module, error) {
	m := Module{Options: map[string]string{}}
	var ok bool
	m.Class, ok = s.word()
	if !ok {
		return Module{}, s.expected("a login module")
	}
	flag, _ := s.word()
	if !slices.Contains([]string{"required", "requisite", "sufficient", "optional"}, strings.ToLower(flag)) {
		return Module{}, s.expected("required, requisite, sufficient or optional")
	}
	for !s.skip(';') {
		name, ok := s.word()
		if !ok {
			return Module{}, s.expected("an option or the closing ';'")
		}
		if !s.skip('=') {
			return Module{}, s.expected("'='")
		}
		m.Options[name], ok = s.word()
		if !ok {
			return Module{}, s.expected("a value with balanced quotes")
		}
	}
	return m, nil
}

type scanner struct {
	text  string
	ends  string // the characters that end a bare word
	at    int
	token int // where the last token began
}

func (s *scanner) expected(what string) error {
	cause := ""
	switch {
	case strings.Contains(s.text, "\x00"):
		cause = "; the text has NUL bytes, as UTF-16 without a byte-order mark does"
	case strings.Contains(s.text, "\u00a0"):
		cause = "; the text has a no-break space, which does not separate words"
	}
	return fmt.Errorf("expected %s at byte %d%s", what, s.token+1, cause)
}

// skipSpace skips white space and comments.
func (s *scanner) skipSpace() {
	for s.at < len(s.text) {
		rest := s.text[s.at:]
		switch {
		case rest[0] <= ' ':
			rest = rest[1:]
		case strings.HasPrefix(rest, "//"):
			rest = strings.TrimLeftFunc(rest, func(r rune) bool { return r != '\n' && r != '\r' })
		case strings.HasPrefix(rest, "/*"):
			_, rest, _ = strings.Cut(rest[2:], "*/")
		default:
			s.token = s.at
			return
		}
		s.at = len(s.text) - len(rest)
	}
	s.token = s.at
}

// skip consumes c if it is next.
func (s *scanner) skip(c byte) bool {
	s.skipSpace()
	if s.at == len(s.text) || s.text[s.at] != c {
		return false
	}
	s.at++
	return true
}

// word consumes a bare word or a quoted string.
func (s *scanner) word() (string, bool) {
	for _, quote := range []byte{'"', '\''} {
		if s.skip(quote) {
			return s.quoted(quote)
		}
	}
	for s.at < len(s.text) && s.text[s.at] > ' ' && !strings.ContainsRune(s.ends, rune(s.text[s.at])) {
		s.at++
	}
	return s.text[s.token:s.at], s.at > s.token
}

// quoted consumes the rest of a string, with the escapes of Java's StreamTokenizer.
func (s *scanner) quoted(quote byte) (string, bool) {
	var b strings.Builder
	for s.at < len(s.text) {
		c := s.text[s.at]
		s.at++
		switch {
		case c == quote:
			return b.String(), true
		case c == '\\' && s.at < len(s.text):
			s.escape(&b)
		default:
			b.WriteByte(c)
		}
	}
	return "", false
}

func (s *scanner) escape(b *strings.Builder) {
	octal := rune(0)
	digits := 0
	for ; digits < 3 && octal < 0o40 && s.at < len(s.text) && s.text[s.at]&^7 == '0'; digits++ {
		octal = octal<<3 | rune(s.text[s.at]&7)
		s.at++
	}
	if digits > 0 {
		b.WriteRune(octal)
		return
	}
	c := s.text[s.at]
	s.at++
	if i := strings.IndexByte("abfnrtv", c); i >= 0 {
		c = "\a\b\f\n\r\t\v"[i]
	}
	b.WriteByte(c)
}
