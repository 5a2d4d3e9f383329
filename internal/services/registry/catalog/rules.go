package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
)

// A rule set is stored and returned as the JSON that was given. The registry reads it only to
// check, merge, compare and hash it; clients run the rules.

type ruleSet struct {
	Migration []rule `json:"migrationRules,omitempty"`
	Domain    []rule `json:"domainRules,omitempty"`
	Encoding  []rule `json:"encodingRules,omitempty"`
	EnableAt  string `json:"enableAt,omitempty"`
}

type rule struct {
	Name      string            `json:"name"`
	Doc       string            `json:"doc,omitempty"`
	Kind      string            `json:"kind"`
	Mode      string            `json:"mode"`
	Type      string            `json:"type"`
	Tags      []string          `json:"tags,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Expr      string            `json:"expr,omitempty"`
	OnSuccess string            `json:"onSuccess,omitempty"`
	OnFailure string            `json:"onFailure,omitempty"`
	Disabled  bool              `json:"disabled"`
}

const maxRuleName = 256

// readRules returns the rules with their defaults. complete is false if the JSON has more than that.
func readRules(text json.RawMessage) (set ruleSet, complete bool, err error) {
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	complete = strict.Decode(new(ruleSet)) == nil
	err = json.Unmarshal(text, &set)
	for _, rules := range [][]rule{set.Migration, set.Domain, set.Encoding} {
		for i := range rules {
			r := &rules[i]
			r.Kind = cmp.Or(r.Kind, "TRANSFORM")
			r.Mode = cmp.Or(r.Mode, "WRITEREAD")
			r.Tags = sortedSet(r.Tags)
		}
	}
	return set, complete, err
}

func (set ruleSet) all() []rule { return slices.Concat(set.Migration, set.Domain, set.Encoding) }

// HasRuleType reports whether a definition has a rule of a type, such as CEL or ENCRYPT.
func (d *Definition) HasRuleType(ruleType string) bool {
	set, _, _ := readRules(d.RuleSet) // what cannot be read has no rules
	return slices.ContainsFunc(set.all(), func(r rule) bool { return r.Type == ruleType })
}

// rulesForm returns a text that rule sets share if they differ only in spelling and defaults.
func rulesForm(text json.RawMessage) string {
	if text == nil {
		return ""
	}
	if set, complete, _ := readRules(text); complete {
		return string(encode(set))
	}
	var value any
	if json.Unmarshal(text, &value) != nil {
		return string(text)
	}
	return string(encode(value))
}

// hashedRules returns what a rule set adds to a GUID. A rule set with unknown members adds all its text.
func hashedRules(text json.RawMessage) (b []byte) {
	set, complete, _ := readRules(text)
	if !complete {
		return text
	}
	for _, r := range set.all() {
		b = append(b, r.Name+r.Doc+r.Kind+r.Mode+r.Type+strings.Join(r.Tags, "")...)
		for _, name := range sorting.Keys(r.Params) {
			b = append(b, name+r.Params[name]...)
		}
		b = append(b, r.Expr+r.OnSuccess+r.OnFailure...)
		if r.Disabled {
			b = append(b, 1)
		}
	}
	return append(b, set.EnableAt...)
}

// checkRules checks the rule set in a field of a request, if there is one.
func checkRules(field string, text json.RawMessage) error {
	if absent(text) {
		return nil
	}
	set, _, err := readRules(text)
	if err != nil {
		return httpd.Errorf(CodeInvalidRuleSet, "The %s must be an object with lists of rules, whose fields have the right types.", field)
	}
	if !slices.Contains([]string{"", "ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"}, set.EnableAt) {
		return httpd.Errorf(CodeInvalidRuleSet, "The enableAt of the %s must be ALL, CLIENT, GATEWAY, SERVER or NONE.", field)
	}
	names := map[string]bool{}
	for i, r := range set.all() {
		modes := []string{"WRITE", "READ", "WRITEREAD"}
		if i < len(set.Migration) {
			modes = []string{"UPGRADE", "DOWNGRADE", "UPDOWN"}
		}
		err := r.check(modes)
		if names[r.Name] {
			err = errors.New("another rule has that name")
		}
		if err != nil {
			return httpd.Errorf(CodeInvalidRuleSet, "The rule %.300q of the %s is invalid: %v.", r.Name, field, err)
		}
		names[r.Name] = true
	}
	return nil
}

// check checks a rule. The last of modes is the one for both directions.
func (r rule) check(modes []string) error {
	first, _ := utf8.DecodeRuneInString(r.Name)
	illegal := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '_' && c != '-' }
	switch {
	case (!unicode.IsLetter(first) && first != '_') || strings.ContainsFunc(r.Name, illegal) || utf8.RuneCountInString(r.Name) > maxRuleName:
		return fmt.Errorf("a name has up to %d letters, digits, _ and -, and begins with a letter or _", maxRuleName)
	case r.Type == "":
		return errors.New("it has no type")
	case r.Kind != "TRANSFORM" && r.Kind != "CONDITION":
		return errors.New("its kind must be TRANSFORM or CONDITION")
	case !slices.Contains(modes, r.Mode):
		return fmt.Errorf("its mode must be one of %s", strings.Join(modes, ", "))
	case r.Mode != modes[2] && strings.Contains(r.OnSuccess+r.OnFailure, ","):
		return fmt.Errorf("two actions need the mode %s", modes[2])
	}
	return nil
}

func absent(text json.RawMessage) bool { return text == nil || string(text) == "null" }

// mergeRules returns the rules of base that over does not name, followed by those of over, and
// without the removed ones. Members that the registry does not know are kept.
func mergeRules(base, over json.RawMessage, removed ...string) json.RawMessage {
	switch {
	case absent(base) && absent(over):
		return nil
	case absent(base) && len(removed) == 0:
		return over
	case absent(over) && len(removed) == 0:
		return base
	}
	merged := map[string]json.RawMessage{}
	earlier := decodeOrZero[map[string]json.RawMessage](base)
	later := decodeOrZero[map[string]json.RawMessage](over)
	maps.DeleteFunc(later, func(_ string, member json.RawMessage) bool { return absent(member) })
	maps.Copy(merged, earlier)
	maps.Copy(merged, later)
	for _, list := range []string{"migrationRules", "domainRules", "encodingRules"} {
		added := decodeOrZero[[]json.RawMessage](later[list])
		kept := withoutRules(decodeOrZero[[]json.RawMessage](earlier[list]), ruleNames(added))
		delete(merged, list)
		if rules := withoutRules(append(kept, added...), removed); len(rules) > 0 {
			merged[list] = encode(rules)
		}
	}
	return encode(merged)
}

func ruleNames(rules []json.RawMessage) (names []string) {
	for _, r := range rules {
		names = append(names, decodeOrZero[rule](r).Name)
	}
	return names
}

func withoutRules(rules []json.RawMessage, names []string) []json.RawMessage {
	names = sortedSet(names)
	return slices.DeleteFunc(rules, func(r json.RawMessage) bool {
		_, named := slices.BinarySearch(names, decodeOrZero[rule](r).Name)
		return named
	})
}

// decodeOrZero decodes what has the expected types, and leaves the rest zero.
func decodeOrZero[T any](text json.RawMessage) (value T) {
	_ = json.Unmarshal(text, &value)
	return value
}
