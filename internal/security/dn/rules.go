package dn

import (
	"crypto/x509"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Rules is the value of ssl.principal.mapping.rules. The first rule that matches applies.
type Rules []rule

type rule struct {
	pattern     *regexp.Regexp // nil for DEFAULT
	whole       *regexp.Regexp
	emptyAtEnd  bool   // the pattern also matches the empty text after a name
	replacement string // as Regexp.Expand reads it
	letterCase  string // "L", "U" or ""
}

// ParseRules parses a comma-separated list of DEFAULT and RULE:pattern/replacement/[LU].
func ParseRules(text string) (Rules, error) {
	syntax := regexp.MustCompile(`^(?:DEFAULT\s*|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?)[^,]*)(?:,|$)`)
	var rules Rules
	for {
		if text = strings.TrimLeft(text, ", \t\r\n"); text == "" {
			return rules, nil
		}
		m := syntax.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("%q is neither DEFAULT nor RULE:pattern/replacement/[LU]", text)
		}
		var r rule
		if strings.HasPrefix(text, "RULE:") {
			var err error
			if r, err = newRule(m[1], m[2], m[3]); err != nil {
				return nil, fmt.Errorf("RULE:%s/%s/: %w", m[1], m[2], err)
			}
		}
		rules, text = append(rules, r), text[len(m[0]):]
	}
}

func newRule(pattern, replacement, letterCase string) (r rule, err error) {
	r.letterCase = letterCase
	if r.pattern, err = regexp.Compile(pattern); err != nil {
		return r, fmt.Errorf("%w (patterns are RE2, without lookaround and backreferences)", err)
	}
	if r.whole, err = regexp.Compile(`\A(?:` + pattern + `)\z`); err != nil {
		return r, err
	}
	if r.emptyAtEnd, err = regexp.MatchString(`\Ax(?:`+pattern+`)\z`, "x"); err != nil {
		return r, err
	}
	r.replacement = template(replacement, r.pattern.NumSubexp())
	return r, nil
}

// template translates Java's replacement syntax. A reference takes as many digits as name an
// existing group, and one to a group that does not exist is literal text.
func template(java string, groups int) string {
	var b strings.Builder
	for i := 0; i < len(java); i++ {
		c := java[i]
		if c == '$' && i+1 < len(java) {
			if java[i+1] == '{' {
				b.WriteByte(c)
				continue
			}
			group := -1
			for i+1 < len(java) && java[i+1] >= '0' && java[i+1] <= '9' && max(group, 0)*10+int(java[i+1]-'0') <= groups {
				group, i = max(group, 0)*10+int(java[i+1]-'0'), i+1
			}
			if group >= 0 {
				b.WriteString("${" + strconv.Itoa(group) + "}")
				continue
			}
		}
		if c == '\\' && i+1 < len(java) {
			i++
			c = java[i]
		}
		if b.WriteByte(c); c == '$' {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// Apply maps a distinguished name to a user name.
func (rules Rules) Apply(name string) (string, error) {
	for _, r := range rules {
		if r.pattern == nil {
			return name, nil
		}
		if r.whole.MatchString(name) {
			return r.replace(name), nil
		}
	}
	return "", fmt.Errorf("no rule of ssl.principal.mapping.rules applies to %q", name)
}

func (r rule) replace(name string) string {
	result := r.pattern.ReplaceAllString(name, r.replacement)
	// Unlike Go, Java also replaces an empty match that directly follows another match.
	if all := r.pattern.FindAllStringIndex(name, -1); r.emptyAtEnd {
		if last := all[len(all)-1]; last[0] < last[1] && last[1] == len(name) {
			result += r.pattern.ReplaceAllString("", r.replacement)
		}
	}
	switch r.letterCase {
	case "L":
		return strings.ToLower(result)
	case "U":
		return strings.ToUpper(result)
	}
	return result
}

// Principal returns the principal of a certificate's subject.
func (rules Rules) Principal(certificate *x509.Certificate) (string, error) {
	name, err := Format(certificate.RawSubject)
	if err == nil {
		name, err = rules.Apply(name)
	}
	if err != nil {
		return "", err
	}
	return "User:" + name, nil
}
