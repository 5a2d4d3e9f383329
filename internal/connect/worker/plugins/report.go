package plugins

import (
	"errors"
	"slices"
	"strings"

	"barnabas/connect"
)

// Report is the outcome of validating a connector's configuration.
type Report struct {
	// Class is the full name of the connector's plugin.
	Class string
	Kind  Kind
	// Keys has the common keys, those of transforms and predicates, and the connector's. A key
	// of a converter, one with a prefix, or one without effect appears only if it is set.
	Keys     []Checked
	Warnings []string
}

// Checked is a key with its value and its mistakes.
type Checked struct {
	connect.Definition
	// Value is what the configuration has, else the default. It may be a secret.
	Value  *string
	Errors []string
}

// Errors returns all mistakes, each once.
func (r *Report) Errors() (all []string) {
	for _, key := range r.Keys {
		for _, message := range key.Errors {
			if !slices.Contains(all, message) {
				all = append(all, message)
			}
		}
	}
	return all
}

// Err returns all mistakes as one error, or nil.
func (r *Report) Err() error {
	if all := r.Errors(); len(all) > 0 {
		return errors.New("invalid configuration: " + strings.Join(all, "; "))
	}
	return nil
}

// Fail records a mistake of a key.
func (r *Report) Fail(name, message string) {
	at := slices.IndexFunc(r.Keys, func(key Checked) bool { return key.Name == name })
	if at < 0 {
		at = len(r.Keys)
		r.Keys = append(r.Keys, Checked{Name: name, Type: "STRING", Importance: "LOW"})
	}
	r.Keys[at].Errors = append(r.Keys[at].Errors, message)
}

// section is a plugin's part of a connector's configuration.
type section struct {
	prefix     string
	properties map[string]string // without the prefix
	group      string            // replaces the groups of the plugin's keys
	owner      string            // the key that gets mistakes of no particular key
	onlySet    bool
}

func under(config map[string]string, prefix string) map[string]string {
	properties := map[string]string{}
	for name, value := range config {
		if short, ok := strings.CutPrefix(name, prefix); ok {
			properties[short] = value
		}
	}
	return properties
}

// configure configures an instance, adds the outcome to the report, and returns the
// properties that the instance does not know, with their prefix.
func (r *Report) configure(instance connect.Configurable, s section) (unknown []string) {
	c := connect.Configure(instance, s.properties)
	for _, d := range c.Definitions {
		key := Checked{Definition: d, Value: d.Default}
		set := false
		for _, name := range append(slices.Clone(d.Aliases), d.Name) {
			if value, found := s.properties[name]; found {
				key.Value = &value
				set = true
			}
		}
		key.Name = s.prefix + d.Name
		if s.group != "" {
			key.Group = s.group
		}
		listed := slices.ContainsFunc(r.Keys, func(other Checked) bool { return other.Name == key.Name })
		standsForMany := strings.HasSuffix(d.Name, ".") || strings.HasSuffix(d.Name, "*")
		if !listed && !standsForMany && (set || (!s.onlySet && !d.NoEffect && !d.Refused)) {
			r.Keys = append(r.Keys, key)
		}
	}
	for _, mistake := range c.Errors {
		name := s.prefix + mistake.Key
		message := mistake.Message
		if mistake.Key == "" {
			name = s.owner
		}
		if s.prefix != "" {
			message = strings.TrimSuffix(s.prefix, ".") + ": " + message
		}
		r.Fail(name, message)
	}
	for _, warning := range c.Warnings {
		r.Warnings = append(r.Warnings, s.prefix+warning)
	}
	for _, name := range c.Unknown {
		unknown = append(unknown, s.prefix+name)
	}
	return unknown
}
