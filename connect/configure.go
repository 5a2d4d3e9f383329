package connect

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
)

// ConfigError is a mistake in a configuration.
type ConfigError struct {
	// Key is the name of the key at fault, or "".
	Key string
	// Message names the key too.
	Message string
}

func (e *ConfigError) Error() string { return e.Message }

// Invalid returns a ConfigError for a key.
//
//go:noinline
func Invalid(key, format string, args ...any) error {
	return &ConfigError{Key: key, Message: "Invalid configuration " + key + ": " + fmt.Sprintf(format, args...)}
}

// Configuration is the outcome of Configure.
type Configuration struct {
	Definitions []Definition
	Errors      []*ConfigError
	// Warnings has a line for each key that was set and has no effect.
	Warnings []string
	// Unknown lists the properties that no key matches, sorted.
	Unknown []string
}

// Err returns all errors as one, or nil.
func (c Configuration) Err() error {
	all := make([]error, len(c.Errors))
	for i, err := range c.Errors {
		all[i] = err
	}
	return errors.Join(all...)
}

// Configure sets the fields of a new plugin instance from properties. The worker calls it; a
// plugin's tests may too. The instance is usable only if there are no errors.
func Configure(instance Configurable, properties map[string]string) Configuration {
	keys := Keys{properties: properties}
	instance.Define(&keys)
	var c Configuration
	rest := maps.Clone(properties)
	var prefixes []*Key
	for _, key := range keys.keys {
		c.Definitions = append(c.Definitions, key.definition)
		if isPrefix(key.definition.Name) {
			prefixes = append(prefixes, key)
			continue
		}
		found := false
		for _, name := range append([]string{key.definition.Name}, key.definition.Aliases...) {
			if text, set := properties[name]; set && !found {
				found = true
				c.parse(key, name, text)
			}
			delete(rest, name)
		}
		if !found && key.definition.Required {
			name := key.definition.Name
			c.Errors = append(c.Errors, &ConfigError{Key: name, Message: `Missing required configuration "` + name + `" which has no default value.`})
		}
	}
	// The longest prefix wins.
	sorting.SortStableFunc(prefixes, func(a, b *Key) int { return len(b.definition.Name) - len(a.definition.Name) })
	for _, name := range sorting.Keys(rest) {
		at := slices.IndexFunc(prefixes, func(key *Key) bool { return key.definition.Matches(name) })
		if at < 0 {
			c.Unknown = append(c.Unknown, name)
			continue
		}
		c.parse(prefixes[at], name, rest[name])
	}
	for _, check := range keys.checks {
		if len(c.Errors) == 0 {
			c.record(check())
		}
	}
	return c
}

func isPrefix(name string) bool { return strings.HasSuffix(name, ".") || strings.HasSuffix(name, "*") }

// Matches reports whether the definition applies to a property.
func (d Definition) Matches(property string) bool {
	if isPrefix(d.Name) {
		return strings.HasPrefix(property, strings.TrimSuffix(d.Name, "*"))
	}
	return property == d.Name || slices.Contains(d.Aliases, property)
}

func (c *Configuration) parse(key *Key, name, text string) {
	d := &key.definition
	if d.NoEffect {
		c.Warnings = append(c.Warnings, name+" has no effect: "+d.Doc)
		return
	}
	text = strings.TrimSpace(text)
	err := key.set(name, text)
	if err == nil && d.Required && text == "" {
		err = errors.New("String must be non-empty") //nolint:staticcheck // Apache Kafka's message
	}
	for _, check := range key.checks {
		if err == nil {
			err = check(text)
		}
	}
	if err == nil {
		return
	}
	message := "Invalid value " + text + " for configuration " + name + ": " + err.Error()
	// The value of a refused or prefixed key may be a secret too.
	if d.Type == "PASSWORD" || d.Refused || isPrefix(d.Name) {
		message = "Invalid configuration " + name + ": " + err.Error()
	}
	if !isPrefix(d.Name) {
		name = d.Name
	}
	c.Errors = append(c.Errors, &ConfigError{Key: name, Message: message})
}

func (c *Configuration) record(err error) {
	if err == nil {
		return
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, part := range joined.Unwrap() {
			c.record(part)
		}
		return
	}
	mistake := &ConfigError{Message: err.Error()}
	if known, ok := errors.AsType[*ConfigError](err); ok {
		mistake.Key = known.Key
	}
	c.Errors = append(c.Errors, mistake)
}
