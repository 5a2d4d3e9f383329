package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/textfile"
)

// origin says where a setting was written, for messages.
type origin struct {
	file string // of a configuration file
	line int
	name string // where there is no file: "environment variable X", "--override x"

	// standalone, on process.roles, lets a node without a file be its own quorum.
	standalone bool
}

func (o origin) String() string {
	if o.file != "" {
		return fmt.Sprintf("%s:%d", o.file, o.line)
	}
	return o.name
}

// setting is the text that a key is set to.
type setting struct {
	value  string
	origin origin
}

// settings holds what is set, by key; what comes later goes before.
type settings map[string]setting

// located is an error with the place where the wrong setting was written.
type located struct {
	origin origin
	err    error
}

func (e *located) Error() string { return e.origin.String() + ": " + e.err.Error() }
func (e *located) Unwrap() error { return e.err }

// at puts the place where a key was set before an error about it, unless the
// error has one.
func (s settings) at(key string, err error) error {
	var has *located
	set, ok := s[key]
	if !ok || set.origin == (origin{}) || errors.As(err, &has) {
		return err
	}
	return &located{set.origin, err}
}

// named returns the settings with what other is set to also under the name key,
// unless key is set.
func (s settings) named(key, other string) settings {
	set, ok := s[other]
	if _, has := s[key]; has || !ok {
		return s
	}
	s = maps.Clone(s)
	s[key] = set
	return s
}

func (s settings) values() map[string]string {
	out := make(map[string]string, len(s))
	for k, v := range s {
		out[k] = v.value
	}
	return out
}

func (s settings) names() []string {
	return slices.Sorted(maps.Keys(s))
}

// readFile adds the properties of a file, if there is one, and returns its bytes. The
// file is read only once, because it may be a pipe.
func (s settings) readFile(name string) ([]byte, error) {
	if name == "" {
		return nil, nil
	}
	data, err := textfile.ReadBytes(name)
	if err != nil {
		return nil, fmt.Errorf("configuration file: %w", err)
	}
	list, err := properties.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	s.addFile(name, list)
	return data, nil
}

func (s settings) addFile(name string, list []properties.Property) {
	for _, p := range list {
		s[p.Key] = setting{p.Value, origin{file: name, line: p.Line}}
	}
}

const overriddenBy = "has no effect: it is overridden by "

// set replaces a key's setting, and warns if an environment variable loses to another value.
func (s settings) set(key string, to setting, n *notes) {
	if old := s[key]; strings.HasPrefix(old.origin.name, "environment") && old.origin != to.origin && old.value != to.value {
		n.warn(old.origin, key, overriddenBy+to.origin.String())
	}
	s[key] = to
}

// readOverrides adds "key=value" arguments.
func (s settings) readOverrides(args []string, n *notes) error {
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if !ok || key == "" {
			if end := strings.IndexAny(arg, "=: "); end >= 0 {
				arg = arg[:end+1] + "..." // the rest may be a password
			}
			return fmt.Errorf("--override %s: must be of the form key=value", arg)
		}
		s.set(key, setting{value, origin{name: "--override " + key}}, n)
	}
	return nil
}

// dropEmptyItems removes the items that stray commas leave in lists. A list of nothing but
// commas stays as it is and is refused: an empty list can have a meaning of its own.
func (s settings) dropEmptyItems() {
	for name, set := range s {
		k := lookupNode(name)
		if k == nil || k.Type != List && name != "listener.security.protocol.map" && name != "max.connections.per.ip.overrides" {
			continue
		}
		items := slices.DeleteFunc(strings.Split(set.value, ","), func(item string) bool { return strings.TrimSpace(item) == "" })
		if len(items) > 0 {
			s[name] = setting{strings.Join(items, ","), set.origin}
		}
	}
}
