package source

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/provider"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
)

// Origin says where a setting was written. One of File, Variable and Name is set.
type Origin struct {
	File     string // a configuration file
	Line     int
	Variable string // the name of an environment variable
	Name     string // any other place, such as "--override x"

	// Standalone, on process.roles, lets a node without a file be its own quorum.
	Standalone bool
}

func (o Origin) String() string {
	switch {
	case o.File != "":
		return fmt.Sprintf("%s:%d", o.File, o.Line)
	case o.Variable != "":
		return "environment variable " + o.Variable
	}
	return o.Name
}

// Setting is the text that a key is set to.
type Setting struct {
	Value  string
	Origin Origin
}

// Settings holds what is set, by key.
type Settings map[string]Setting

// Located is an error with the place where the wrong setting was written.
type Located struct {
	Origin Origin
	Err    error
}

func (e *Located) Error() string { return e.Origin.String() + ": " + e.Err.Error() }
func (e *Located) Unwrap() error { return e.Err }

// Errorf returns an error about the setting that was written at o.
func (o Origin) Errorf(format string, args ...any) error {
	return &Located{Origin: o, Err: fmt.Errorf(format, args...)}
}

// At puts the place where a key was set before an error about it, unless the
// error has one.
func (s Settings) At(key string, err error) error {
	var has *Located
	set, ok := s[key]
	if !ok || set.Origin == (Origin{}) || errors.As(err, &has) {
		return err
	}
	return &Located{Origin: set.Origin, Err: err}
}

// Named returns the settings with what other is set to also under the name key,
// unless key is set.
func (s Settings) Named(key, other string) Settings {
	set, ok := s[other]
	if _, has := s[key]; has || !ok {
		return s
	}
	s = maps.Clone(s)
	s[key] = set
	return s
}

// Values returns the texts by key.
func (s Settings) Values() map[string]string {
	out := make(map[string]string, len(s))
	for k, v := range s {
		out[k] = v.Value
	}
	return out
}

// Names returns the sorted keys.
func (s Settings) Names() []string {
	return sorting.Keys(s)
}

// ReadFile adds the properties of a file, if there is one, and returns its bytes. The
// file is read only once, because it may be a pipe.
func (s Settings) ReadFile(name string) ([]byte, error) {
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
	s.AddFile(name, list)
	return data, nil
}

// AddFile adds the properties of the file with that name.
func (s Settings) AddFile(name string, list []properties.Property) {
	for _, p := range list {
		s[p.Key] = Setting{Value: p.Value, Origin: Origin{File: name, Line: p.Line}}
	}
}

// OverriddenBy begins the warning about a setting that loses to another.
const OverriddenBy = "has no effect: it is overridden by "

// Replace replaces a key's setting, and warns if an environment variable loses to another value.
func (s Settings) Replace(key string, to Setting, n *Notes) {
	if old := s[key]; old.Origin.Variable != "" && old.Origin != to.Origin && old.Value != to.Value {
		n.Warn(old.Origin, key, OverriddenBy+to.Origin.String())
	}
	s[key] = to
}

// ProductDefault is the name of the origin of the defaults that Barnabas adds.
const ProductDefault = "product default"

// Has reports whether a key is set.
func (s Settings) Has(key string) bool {
	_, ok := s[key]
	return ok
}

// SetDefault sets a key that is not set.
func (s Settings) SetDefault(key, value string) {
	if !s.Has(key) {
		s[key] = Setting{Value: value, Origin: Origin{Name: ProductDefault}}
	}
}

// List returns the items of a key.
func (s Settings) List(key string) []string { return ParseList(s.Text(key)) }

// ListenerNames returns the upper-case names in a list of listeners, or in the protocol map.
func (s Settings) ListenerNames(key string) (names []string) {
	for _, item := range s.List(key) {
		name, _, _ := strings.Cut(item, ":")
		names = append(names, strings.ToUpper(strings.TrimSpace(name)))
	}
	return names
}

// ResolveProviders replaces references to the providers that config.providers
// names. Other uses of ${...} are left alone.
func (s Settings) ResolveProviders(environ []string) error {
	if _, ok := s["config.providers"]; !ok {
		return nil
	}
	providers, err := provider.Configure(func(name string) string { return s[name].Value }, environ)
	if err != nil {
		return s.At("config.providers", err)
	}
	for _, key := range s.Names() {
		if strings.HasPrefix(key, "config.providers") {
			continue
		}
		value, err := providers.Expand(s[key].Value)
		if err != nil {
			return s.At(key, fmt.Errorf("%s: %w", key, err))
		}
		s[key] = Setting{Value: value, Origin: s[key].Origin}
	}
	return nil
}

// Text returns the value of a key without the space around it, or "".
func (s Settings) Text(key string) string { return strings.TrimSpace(s[key].Value) }
