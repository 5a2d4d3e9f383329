package connect

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	parse "barnabas/internal/base/settings"
)

// Keys collects a plugin's configuration keys. Its methods bind a key to a variable, as those
// of package flag do, and set the variable to the default. Values are trimmed. The
// definitions drive parsing, validation, the masking of secrets and the documentation.
type Keys struct {
	keys       []*Key
	group      string
	properties map[string]string
	checks     []func() error
}

// Definition describes a key.
type Definition struct {
	// Name ends in "." or "*" if it stands for all keys with a prefix.
	Name string
	// Type is STRING, PASSWORD, BOOLEAN, SHORT, INT, LONG, DOUBLE, LIST or CLASS.
	Type string
	// Default is nil if the key is required or has no default.
	Default  *string
	Required bool
	// Importance is HIGH, MEDIUM or LOW.
	Importance string
	Doc, Group string
	// Choices lists the valid values, if they are few.
	Choices []string
	// Aliases are earlier names of the key.
	Aliases []string
	// NoEffect and Refused mark the keys of Keys.NoEffect and Keys.Refuse. Doc holds the
	// reason, and Choices the values that are not refused.
	NoEffect, Refused bool
}

// Key is a key that is being defined. Its methods return it, so that calls can be chained.
type Key struct {
	definition Definition
	set        func(name, text string) error
	checks     []func(text string) error
}

//go:noinline
func (k *Keys) add(name, kind, fallback, doc string, set func(name, text string) error) *Key {
	key := &Key{set: set, definition: Definition{Name: name, Type: kind, Default: &fallback, Importance: "MEDIUM", Doc: doc, Group: k.group}}
	k.keys = append(k.keys, key)
	return key
}

// Group puts the keys that follow under a heading.
func (k *Keys) Group(name string) { k.group = name }

// String defines a text. An empty fallback is shown as no default.
//
//go:noinline
func (k *Keys) String(v *string, name, fallback, doc string) *Key {
	*v = fallback
	key := k.add(name, "STRING", fallback, doc, func(_, text string) error { *v = text; return nil })
	if fallback == "" {
		key.definition.Default = nil
	}
	return key
}

// Password defines a text that is never shown.
func (k *Keys) Password(v *string, name, doc string) *Key {
	return k.String(v, name, "", doc).Type("PASSWORD")
}

// Bool defines a key that is true or false, in any case.
//
//go:noinline
func (k *Keys) Bool(v *bool, name string, fallback bool, doc string) *Key {
	*v = fallback
	return k.add(name, "BOOLEAN", strconv.FormatBool(fallback), doc, func(_, text string) (err error) {
		*v, err = parse.Bool(text)
		return err
	})
}

//go:noinline
func (k *Keys) number(name, kind string, fallback int64, doc string, set func(int64)) *Key {
	return k.add(name, kind, strconv.FormatInt(fallback, 10), doc, func(_, text string) error {
		n, err := parse.Integer(text, kind)
		if err != nil {
			return err
		}
		set(n)
		return nil
	})
}

// Int defines a number of 32 bits.
func (k *Keys) Int(v *int, name string, fallback int, doc string) *Key {
	*v = fallback
	return k.number(name, "INT", int64(fallback), doc, func(n int64) { *v = int(n) })
}

// Long defines a number of 64 bits.
func (k *Keys) Long(v *int64, name string, fallback int64, doc string) *Key {
	*v = fallback
	return k.number(name, "LONG", fallback, doc, func(n int64) { *v = n })
}

// Millis defines a time in milliseconds. One of more than 100 years counts as 100 years, so
// that it can be added to the present.
func (k *Keys) Millis(v *time.Duration, name string, fallback time.Duration, doc string) *Key {
	const century = 100 * 365 * 24 * 3600 * 1000
	*v = fallback
	return k.number(name, "LONG", fallback.Milliseconds(), doc, func(n int64) {
		*v = time.Duration(min(max(n, -century), century)) * time.Millisecond
	})
}

// Double defines a floating-point number.
func (k *Keys) Double(v *float64, name string, fallback float64, doc string) *Key {
	*v = fallback
	return k.add(name, "DOUBLE", strconv.FormatFloat(fallback, 'g', -1, 64), doc, func(_, text string) (err error) {
		*v, err = strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(*v) {
			return parse.NotANumber("DOUBLE")
		}
		return nil
	})
}

// List defines a list whose items are separated by commas. Empty items are dropped.
func (k *Keys) List(v *[]string, name, fallback, doc string) *Key {
	*v = parse.List(fallback)
	return k.add(name, "LIST", fallback, doc, func(_, text string) error { *v = parse.List(text); return nil })
}

// Prefixed collects, without the prefix, the properties that begin with it and that no other
// key matches. The prefix ends in ".", or in "*", which is not part of it.
//
//go:noinline
func (k *Keys) Prefixed(v *map[string]string, prefix, doc string) *Key {
	*v = map[string]string{}
	return k.add(prefix, "STRING", "", doc, func(name, text string) error {
		(*v)[name[len(strings.TrimSuffix(prefix, "*")):]] = text
		return nil
	}).NoDefault()
}

// NoEffect declares keys of a Java plugin that tune something this one does not have. Setting
// one logs a warning with the reason. A name may be a prefix as for Prefixed.
//
//go:noinline
func (k *Keys) NoEffect(reason string, names ...string) {
	for _, name := range names {
		k.add(name, "STRING", "", reason, nil).NoDefault().definition.NoEffect = true
	}
}

// Refuse declares a key that would change results or security and is not supported. Any value
// but an empty one or one of harmless, in any case, is an error. The name may be a prefix.
//
//go:noinline
func (k *Keys) Refuse(name, reason string, harmless ...string) {
	key := k.add(name, "STRING", "", reason, func(_, text string) error {
		if text == "" || slices.ContainsFunc(harmless, func(h string) bool { return strings.EqualFold(h, text) }) {
			return nil
		}
		return errors.New("not supported: " + reason)
	}).NoDefault()
	key.definition.Refused = true
	key.definition.Choices = harmless
}

// Validate adds a check that runs when all keys have been parsed without error. It may compare
// keys and prepare the instance, but does no I/O. A ConfigError, also within errors.Join,
// attributes the mistake to a key.
//
//go:noinline
func (k *Keys) Validate(check func() error) { k.checks = append(k.checks, check) }

// Lookup returns a property as it was written, untrimmed. It tells a default from a value that
// was set, and lets Define declare keys whose names depend on other keys.
func (k *Keys) Lookup(name string) (text string, set bool) {
	text, set = k.properties[name]
	return text, set
}

// Required makes a missing or empty value an error.
func (k *Key) Required() *Key {
	k.definition.Required = true
	return k.NoDefault().Importance("HIGH")
}

// NoDefault shows the key as having no default.
func (k *Key) NoDefault() *Key {
	k.definition.Default = nil
	return k
}

// Importance sets Definition.Importance.
func (k *Key) Importance(level string) *Key {
	k.definition.Importance = level
	return k
}

// Type sets the Definition.Type that is shown. PASSWORD makes the key secret.
func (k *Key) Type(name string) *Key {
	k.definition.Type = name
	return k
}

// Alias adds earlier names, which count if the key itself is not set.
func (k *Key) Alias(names ...string) *Key {
	k.definition.Aliases = append(k.definition.Aliases, names...)
	return k
}

// Check adds a check of a value that was set.
func (k *Key) Check(check func(text string) error) *Key {
	k.checks = append(k.checks, check)
	return k
}

// Min sets the least value of a whole number.
func (k *Key) Min(least int64) *Key { return k.between(least, math.MaxInt64) }

// Max sets the greatest value of a whole number.
func (k *Key) Max(most int64) *Key { return k.between(math.MinInt64, most) }

//go:noinline
func (k *Key) between(least, most int64) *Key {
	return k.Check(func(text string) error {
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return parse.Between(n, least, most)
		}
		return nil
	})
}

// OneOf lists the valid values of a text, or of the items of a list. They match in any case,
// and the variable gets the spelling given here.
//
//go:noinline
func (k *Key) OneOf(choices ...string) *Key {
	k.definition.Choices = choices
	set := k.set
	k.set = func(name, text string) error {
		items := []string{text}
		if k.definition.Type == "LIST" {
			items = parse.List(text)
		}
		for i, item := range items {
			choice, err := parse.OneOf(item, choices...)
			if err != nil {
				return err
			}
			items[i] = choice
		}
		return set(name, strings.Join(items, ","))
	}
	return k
}
