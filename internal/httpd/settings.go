package httpd

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/provider"
	"barnabas/internal/base/settings"
	"barnabas/internal/base/sorting"
)

// Settings hands out a service's properties, each once, and collects the mistakes. Finish warns
// about those that nobody took, so none is silently ignored.
type Settings struct {
	rest map[string]string
	errs []error
	// leftOutSuites are the items of ssl.cipher.suites that crypto/tls lacks.
	leftOutSuites []string
}

// NewSettings returns the Settings for properties, with references to config providers resolved.
func NewSettings(properties map[string]string) *Settings {
	s := &Settings{rest: maps.Clone(properties)}
	providers, err := provider.Configure(func(name string) string { return properties[name] }, os.Environ())
	s.Fail(err)
	maps.DeleteFunc(s.rest, func(name, _ string) bool { return strings.HasPrefix(name, "config.providers") })
	for _, name := range sorting.Keys(s.rest) {
		s.rest[name], err = providers.Expand(s.rest[name])
		if err != nil {
			s.Fail(fmt.Errorf("%s: %w", name, err))
		}
	}
	return s
}

// Fail records a mistake, unless err is nil.
func (s *Settings) Fail(err error) {
	if err != nil {
		s.errs = append(s.errs, err)
	}
}

// Text returns a property, or fallback if it is absent or empty.
func (s *Settings) Text(name, fallback string) string {
	value := strings.TrimSpace(s.rest[name])
	delete(s.rest, name)
	if value == "" {
		return fallback
	}
	return value
}

// List returns the items of a comma-separated property.
func (s *Settings) List(name, fallback string) []string { return settings.List(s.Text(name, fallback)) }

// Int returns a number from least to most.
func (s *Settings) Int(name string, fallback, least, most int64) int64 {
	text := s.Text(name, strconv.FormatInt(fallback, 10))
	n, err := settings.InRange(text, least, most)
	if err != nil {
		s.Fail(fmt.Errorf("%s: %q %w", name, text, err))
		return fallback
	}
	return n
}

// Millis returns a positive time that is given in milliseconds.
func (s *Settings) Millis(name string, fallback time.Duration) time.Duration {
	return time.Duration(s.Int(name, fallback.Milliseconds(), 1, 1<<40)) * time.Millisecond
}

// Choice returns the one of choices that the property names, in any case. The first is the default.
func (s *Settings) Choice(name string, choices ...string) string {
	text := s.Text(name, choices[0])
	choice, err := settings.OneOf(text, choices...)
	if err != nil {
		s.Fail(fmt.Errorf("%s: %q must be one of %s", name, text, strings.Join(choices, ", ")))
		return choices[0]
	}
	return choice
}

// Bool returns a property that is true or false.
func (s *Settings) Bool(name string, fallback bool) bool {
	return s.Choice(name, strconv.FormatBool(fallback), strconv.FormatBool(!fallback)) == "true"
}

// Prefixed returns the properties that begin with prefix, without it. It leaves those unread whose
// name after the prefix is one of except.
func (s *Settings) Prefixed(prefix string, except ...string) map[string]string {
	found := s.Peek(prefix)
	for _, short := range except {
		delete(found, short)
	}
	for short := range found {
		delete(s.rest, prefix+short)
	}
	return found
}

// Peek is Prefixed, but leaves all properties unread.
func (s *Settings) Peek(prefix string) map[string]string {
	found := map[string]string{}
	for name, value := range s.rest {
		if short, ok := strings.CutPrefix(name, prefix); ok {
			found[short] = value
		}
	}
	return found
}

// Section passes read the properties that begin with prefix, without it. A property that read does
// not take is a mistake. All mistakes name the prefix.
func (s *Settings) Section(prefix string, read func(*Settings)) {
	section := &Settings{rest: s.Prefixed(prefix)}
	read(section)
	for _, err := range section.errs {
		s.Fail(fmt.Errorf("%s*: %w", prefix, err))
	}
	for _, name := range sorting.Keys(section.rest) {
		s.Fail(fmt.Errorf("%q is unknown or has no effect", prefix+name))
	}
}

// Refuse records a mistake if a property is set to anything but one of the harmless values.
func (s *Settings) Refuse(name, why string, harmless ...string) {
	value := s.Text(name, "")
	if value != "" && !slices.ContainsFunc(harmless, func(h string) bool { return strings.EqualFold(h, value) }) {
		s.Fail(fmt.Errorf("%s is not supported: %s", name, why))
	}
}

// Finish warns about the properties that were not read, and returns the mistakes.
func (s *Settings) Finish(log *slog.Logger) error {
	keys := slices.DeleteFunc(sorting.Keys(s.rest), s.mayBeSecret)
	if len(keys) > 0 {
		log.Warn("these settings are unknown or have no effect", "keys", strings.Join(keys, ","))
	}
	if stray := len(s.rest) - len(keys); stray > 0 {
		log.Warn("lines without a value are ignored; they are not shown, since one may be a secret that was wrapped onto its own line", "lines", stray)
	}
	if len(s.leftOutSuites) > 0 {
		log.Warn("some of ssl.cipher.suites are not supported and are left out", "suites", s.leftOutSuites)
	}
	return errors.Join(s.errs...)
}

var dottedKey = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)+$`)

// mayBeSecret reports whether a property has no value, apart from the padding of Base64, and does not look like a key.
func (s *Settings) mayBeSecret(name string) bool {
	return strings.Trim(s.rest[name], "= ") == "" && !dottedKey.MatchString(name)
}
