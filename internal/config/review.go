package config

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/sorting"
	"barnabas/internal/config/source"
)

// Refusal is one reason why a node does not start.
type Refusal struct {
	Key                 string // as the file has it; "" if the error has no place
	Listener, Mechanism string // "" unless the refusal is about one
	Err                 error  // without the place
}

// SplitRefusals returns a refusal for each of the errors that are joined in err.
func SplitRefusals(err error) (out []Refusal) {
	for inner := err; inner != nil; inner = errors.Unwrap(inner) {
		joined, ok := inner.(interface{ Unwrap() []error })
		if !ok {
			continue
		}
		parts := joined.Unwrap()
		if inner.Error() != errors.Join(parts...).Error() {
			break // one message with several causes
		}
		for _, part := range parts {
			out = append(out, SplitRefusals(part)...)
		}
		return out
	}
	if err == nil {
		return nil
	}
	return []Refusal{{Err: err}}
}

// File is a node's configuration file that was read once and can be loaded many times.
type File struct {
	// Properties are in the order of the lines, and include repeated keys.
	Properties []properties.Property

	name string
	data []byte
	set  settings
}

// ReadFile reads a configuration file, which may be a pipe.
func ReadFile(name string) (*File, error) {
	f := &File{name: name, set: settings{}}
	var err error
	f.data, err = f.set.ReadFile(name)
	if err != nil {
		return nil, err
	}
	f.Properties, err = properties.Parse(f.data)
	return f, err
}

// Load is the package's Load as if the file lacked some keys. One refusal can hide others, which
// a call without its key reveals. The Broker is nil if there is a refusal.
func (f *File) Load(environ, without []string) (*Broker, []Warning, []Refusal) {
	set := maps.Clone(f.set)
	maps.DeleteFunc(set, func(key string, _ source.Setting) bool { return slices.Contains(without, key) })
	b, warnings, err := load(Options{File: f.name, Environ: environ}, f.data, set)
	if err == nil {
		return b, warnings, nil
	}
	// These two need no other key, so they hold however early the load has failed.
	refusals := SplitRefusals(errors.Join(err, refusedSettings(set)))
	warnings = distinct(append(warnings, settingWarnings(set)...))
	for i, r := range refusals {
		at, ok := errors.AsType[*source.Located](r.Err)
		if !ok || at.Origin.File == "" {
			continue
		}
		for key, s := range set {
			if s.Origin == at.Origin {
				refusals[i] = Refusal{Key: key, Err: at.Err}
			}
		}
	}
	return nil, warnings, refusals
}

// distinct returns the first warning for each key and origin.
func distinct(warnings []Warning) (out []Warning) {
	for _, w := range warnings {
		if !slices.ContainsFunc(out, func(o Warning) bool { return o.Key == w.Key && o.Origin == w.Origin }) {
			out = append(out, w)
		}
	}
	return out
}

// NodeKey returns the key of a node that a name sets, with or without the prefix of a listener
// and a mechanism, or nil.
func NodeKey(name string) *Key {
	k, _ := known(name)
	return k
}

// IsListenerSecurity reports whether the key is one of those that SecuritySettings returns.
func (k *Key) IsListenerSecurity() bool { return perListenerSecurity(k.Name) }

// Validate returns the error of a value by itself, or nil.
func (k *Key) Validate(text string) error {
	_, err := k.parse(text)
	return err
}

// Equal reports whether two texts are the same value of the key. The order of a list is ignored.
func (k *Key) Equal(a, b string) bool {
	normalize := func(text string) string {
		v, err := parseType(k.Name, k.Type, text)
		if k.Name == "listener.security.protocol.map" {
			v = source.ParseList(strings.TrimSpace(text))
		}
		if err != nil {
			return strings.TrimSpace(text)
		}
		if list, ok := v.([]string); ok {
			sorting.Sort(list)
		}
		return javaString(v)
	}
	return normalize(a) == normalize(b)
}

// ReviewDynamic reports whether With applies a dynamic setting that another server has stored.
// refused is the error that a client would get for it because this release lacks the feature.
func ReviewDynamic(name, value string) (applied bool, refused error) {
	one := map[string]string{name: value}
	taken, _ := usable("", one, nil)
	return len(taken) == 1, refuseUnsupported(one)
}
