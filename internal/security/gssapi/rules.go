package gssapi

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/security/credentials/kerberos"
)

// RulesKey is the key whose value Rules are.
const RulesKey = "sasl.kerberos.principal.to.local.rules"

// Rules map Kerberos principals to user names. The first rule that matches applies.
type Rules struct {
	defaultRealm string
	rules        []rule
}

type rule struct {
	isDefault  bool
	components int
	format     string
	match      *javaregex.Regexp            // nil matches all
	substitute func(string) (string, error) // may be nil
	letterCase string                       // "L", "U" or ""
}

// ParseRules parses a comma-separated list of DEFAULT and RULE:[n:format](regex)s/from/to/g/L.
// DEFAULT applies to the principals of defaultRealm, which may be empty.
func ParseRules(text, defaultRealm string) (Rules, error) {
	syntax := regexp.MustCompile(`^RULE:\[(\d+):([^\]]*)\](\([^)]*\))?(s/([^/]*)/([^/]*)/(g?))?/?([LU]?)$`)
	parsed := Rules{defaultRealm: defaultRealm}
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		switch m := syntax.FindStringSubmatch(item); {
		case item == "":
		case item == "DEFAULT":
			parsed.rules = append(parsed.rules, rule{isDefault: true})
		case m == nil:
			return Rules{}, fmt.Errorf("%q is neither DEFAULT nor RULE:[n:format](regex)s/from/to/g/L", item)
		default:
			r, err := newRule(m)
			if err != nil {
				return Rules{}, fmt.Errorf("%s: %w", item, err)
			}
			parsed.rules = append(parsed.rules, r)
		}
	}
	return parsed, nil
}

// newRule takes the groups of the syntax in ParseRules.
func newRule(m []string) (r rule, err error) {
	r = rule{format: m[2], letterCase: m[8]}
	r.components, err = strconv.Atoi(m[1])
	if err != nil {
		return r, err
	}
	if m[3] != "" {
		r.match, err = javaregex.Compile(m[3][1 : len(m[3])-1])
	}
	if err != nil || m[4] == "" {
		return r, err
	}
	from, err := javaregex.Compile(m[5])
	if err != nil {
		return r, err
	}
	// As in Apache Kafka, a bad replacement fails only the logins that reach it.
	replacer, bad := from.Replacer(m[6])
	switch {
	case bad != nil:
		r.substitute = func(string) (string, error) { return "", bad }
	case m[7] == "g":
		r.substitute = replacer.ReplaceAll
	default:
		r.substitute = replacer.ReplaceFirst
	}
	return r, nil
}

// Apply returns the user name of a principal.
func (rs Rules) Apply(p kerberos.Principal) (string, error) {
	parts := append([]string{p.Realm}, p.Components...)
	ambiguous := func(part string) bool { return part == "" || strings.ContainsAny(part, "/@") }
	if len(parts) < 2 || len(parts) > 3 || slices.ContainsFunc(parts, ambiguous) {
		return "", errors.New("the principal is neither name@REALM nor name/host@REALM")
	}
	for _, r := range rs.rules {
		name, applies, err := r.apply(parts, rs.defaultRealm)
		switch {
		case err != nil:
			return "", fmt.Errorf("%s: %w", RulesKey, err)
		case applies && ambiguous(name):
			return "", fmt.Errorf("%s gives %.256q, which is empty or has a slash or an at sign", RulesKey, name)
		case applies:
			return name, nil
		}
	}
	return "", fmt.Errorf("no rule of %s applies; DEFAULT covers only the default_realm of krb5.conf, which is %q", RulesKey, rs.defaultRealm)
}

// apply takes the realm, followed by the components.
func (r rule) apply(parts []string, defaultRealm string) (name string, applies bool, err error) {
	if r.isDefault {
		return parts[1], parts[0] == defaultRealm, nil
	}
	if r.components != len(parts)-1 {
		return "", false, nil
	}
	name, err = expand(r.format, parts)
	if err != nil {
		return "", false, err
	}
	if r.match != nil {
		if matches, err := r.match.Matches(name); !matches || err != nil {
			return "", false, err
		}
	}
	if r.substitute != nil {
		name, err = r.substitute(name)
	}
	switch r.letterCase {
	case "L":
		name = strings.ToLower(strings.ReplaceAll(name, "\u0130", "i\u0307")) // Go alone would make a plain i of it.
	case "U":
		name = strings.ToUpper(strings.ReplaceAll(name, "ß", "SS"))
	}
	return name, true, err
}

// expand replaces each $n of a format with that part.
func expand(format string, parts []string) (string, error) {
	pieces := strings.Split(format, "$")
	for i := 1; i < len(pieces); i++ {
		rest := strings.TrimLeft(pieces[i], "0123456789")
		n, err := strconv.Atoi(strings.TrimSuffix(pieces[i], rest))
		if err != nil || n >= len(parts) {
			return "", fmt.Errorf("the format %q may refer only to $0 to $%d", format, len(parts)-1)
		}
		pieces[i] = parts[n] + rest
	}
	return strings.Join(pieces, ""), nil
}
