package sink

import (
	"errors"
	"fmt"
	"strings"

	"barnabas/internal/base/bounded"
	"barnabas/internal/base/java/javaregex"
)

// renamer returns the new name of a field. Path begins with "key." or "value." and ends with the name.
// Both are valid only during the call.
type renamer func(path, name string) (string, error)

func newMappingRenamer(setting string) (renamer, error) {
	rules, err := parseRules(setting, "oldName", "newName")
	names := map[string]string{}
	for _, rule := range rules {
		names[rule[0]] = rule[1]
	}
	return func(path, name string) (string, error) {
		if renamed, found := names[path]; found {
			return renamed, nil
		}
		return name, nil
	}, err
}

func newRegexpRenamer(setting string) (renamer, error) {
	rules, err := parseRules(setting, "regexp", "pattern", "replace")
	if err != nil {
		return nil, err
	}
	r := new(regexpRenamer)
	for _, rule := range rules {
		paths, pathsErr := javaregex.Compile(rule[0])
		pattern, patternErr := javaregex.Compile(rule[1])
		if err := errors.Join(pathsErr, patternErr); err != nil {
			return nil, err
		}
		replacer, err := pattern.Replacer(rule[2])
		if err != nil {
			return nil, err
		}
		r.rules = append(r.rules, regexpRule{paths: paths, replacer: replacer})
	}
	return r.rename, nil
}

type regexpRule struct {
	paths    *javaregex.Regexp
	replacer *javaregex.Replacer
}

type regexpRenamer struct {
	rules []regexpRule
	known bounded.Map[fieldPath, string]
}

// fieldPath has the name too, because a name may contain dots.
type fieldPath struct{ path, name string }

func (r *regexpRenamer) rename(path, name string) (string, error) {
	if renamed, found := bounded.Get(&r.known, fieldPath{path: path, name: name}); found {
		return renamed, nil
	}
	field := fieldPath{path: strings.Clone(path), name: strings.Clone(name)}
	renamed := field.name
	for _, rule := range r.rules {
		matches, err := rule.paths.Matches(field.path)
		if matches {
			renamed, err = rule.replacer.ReplaceAll(renamed)
		}
		if err != nil {
			return "", err
		}
	}
	bounded.PutSized(&r.known, field, renamed, len(path)+len(name)+len(renamed), bounded.Limit{Entries: 4096, Bytes: 1 << 20})
	return renamed, nil
}

// parseRules reads a JSON array of objects, and returns the given members of each. Like the Java
// connector, it also accepts backslashes that are not escaped.
func parseRules(setting string, members ...string) (rules [][]string, err error) {
	if setting == "" {
		return nil, nil
	}
	var c converter
	wrapped, err := c.parse(`{"rules":` + setting + "}")
	if err != nil {
		wrapped, _ = c.parse(`{"rules":` + strings.ReplaceAll(setting, `\`, `\\`) + "}") // nil has no array either
	}
	list := wrapped.get("rules").array()
	if list == nil {
		return nil, errors.New("it is not a JSON array")
	}
	for _, object := range list.fields() {
		var rule []string
		for _, member := range members {
			text, ok := object.document().get(member).text()
			if !ok || strings.Contains(text, "\x00") {
				return nil, fmt.Errorf("each object needs the strings %s", strings.Join(members, ", "))
			}
			rule = append(rule, text)
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// process is the post processor.
func (r renamer) process(d *draft) error {
	err := d.rewriteKey(func(key document) (document, error) {
		d.path = append(d.path[:0], "key"...)
		return r.rewrite(d, key)
	})
	if err != nil || d.value == nil {
		return err
	}
	d.path = append(d.path[:0], "value"...)
	d.value, err = r.rewrite(d, d.value)
	return err
}

type renamedField struct {
	name  string
	value value
}

// rewrite appends the document at d.path with its renamed fields last. A field keeps its name if the
// new one is taken.
func (r renamer) rewrite(d *draft, source document) (document, error) {
	var moved []renamedField
	var taken map[string]bool // made at the first new name
	start := d.open()
	parent := len(d.path)
	for name, v := range source.fields() {
		d.path = append(append(d.path[:parent], '.'), name...)
		renamed, err := r(view(d.path), name)
		if err != nil {
			return nil, err
		}
		if renamed != name && taken == nil {
			taken = map[string]bool{}
			for other := range source.fields() {
				taken[other] = true
			}
		}
		if renamed != name && !taken[renamed] {
			taken[name] = false
			taken[renamed] = true
			moved = append(moved, renamedField{name: renamed, value: v})
		} else if err := r.appendField(d, name, v); err != nil {
			return nil, err
		}
	}
	for _, f := range moved {
		d.path = append(append(d.path[:parent], '.'), f.name...)
		if err := r.appendField(d, f.name, f.value); err != nil {
			return nil, err
		}
	}
	return d.close(start), nil
}

func (r renamer) appendField(d *draft, name string, v value) error {
	if v.document() == nil {
		d.field(name, v)
		return nil
	}
	d.name(v.kind, name)
	_, err := r.rewrite(d, v.document())
	return err
}
