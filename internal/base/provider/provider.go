// Package provider resolves references such as ${file:/etc/kafka/secrets:password} in
// configuration values, with Kafka's file, directory and environment config providers
// (KIP-421). Servers and clients share it.
package provider

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/settings"
	"barnabas/internal/base/textfile"
)

// reference is ${provider:path:key} or ${provider:key} (class ConfigTransformer).
var reference = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

// provider looks a value up; ok is false where there is none, and the reference
// then stays as it is.
type provider func(path, key string) (value string, ok bool, err error)

// Set holds providers by name.
type Set map[string]provider

// Configure returns the providers that config.providers names. The function property
// returns a property's value, or "" if it is not set.
func Configure(property func(name string) string, environ []string) (Set, error) {
	providers := Set{}
	for _, name := range settings.List(property("config.providers")) {
		p, err := named(name, property, environ)
		if err != nil {
			return nil, err
		}
		providers[name] = p
	}
	return providers, nil
}

// Expand replaces the references in text. It leaves a reference to an unknown provider or
// to a missing value as it is, as Kafka does.
func (providers Set) Expand(text string) (string, error) {
	var failed error
	out := reference.ReplaceAllStringFunc(text, func(match string) string {
		m := reference.FindStringSubmatch(match)
		p, known := providers[m[1]]
		if !known {
			return match
		}
		value, ok, err := p(m[2], m[3])
		if err != nil {
			failed = err
		}
		if !ok {
			return match
		}
		return value
	})
	return out, failed
}

const providerPackage = "org.apache.kafka.common.config.provider."

// named makes the provider of that name; without a class the name says which.
func named(name string, property func(string) string, environ []string) (provider, error) {
	prefix := "config.providers." + name + "."
	allowed := settings.List(property(prefix + "param.allowed.paths"))
	class := strings.TrimSpace(property(prefix + "class"))
	switch {
	case class == providerPackage+"EnvVarConfigProvider" || class == "" && name == "env":
		return environmentProvider(environ, property(prefix+"param.allowlist.pattern"))
	case class == providerPackage+"FileConfigProvider" || class == "" && name == "file":
		return func(path, key string) (string, bool, error) { return lookupInFile(path, key, allowed) }, nil
	case class == providerPackage+"DirectoryConfigProvider" || class == "" && name == "dir":
		return func(path, key string) (string, bool, error) { return lookupInDirectory(path, key, allowed) }, nil
	}
	return nil, fmt.Errorf("config provider %s: class %q is not one of %s{Env,File,Directory}ConfigProvider", name, class, providerPackage)
}

func environmentProvider(environ []string, pattern string) (provider, error) {
	allow, err := regexp.Compile("^(?:" + pattern + ")$")
	if err != nil {
		return nil, fmt.Errorf("allowlist.pattern: %w", err)
	}
	return func(path, key string) (string, bool, error) {
		if path != "" {
			return "", false, fmt.Errorf("environment variable %s: a path is not allowed", key)
		}
		for _, pair := range environ {
			if name, value, _ := strings.Cut(pair, "="); name == key && (pattern == "" || allow.MatchString(name)) {
				return value, true, nil
			}
		}
		return "", false, nil
	}, nil
}

func lookupInFile(path, key string, allowed []string) (string, bool, error) {
	if path == "" || !within(path, allowed) || leavesByLink(path, allowed) {
		return "", false, nil
	}
	list, err := properties.Read(path)
	if err != nil {
		return "", false, fmt.Errorf("config provider: %w", err)
	}
	value, ok := properties.Map(list)[key]
	return value, ok, nil
}

func lookupInDirectory(path, key string, allowed []string) (string, bool, error) {
	if path == "" || key != filepath.Base(key) || !within(path, allowed) || leavesByLink(filepath.Join(path, key), allowed) {
		return "", false, nil
	}
	text, err := textfile.Read(filepath.Join(path, key))
	if os.IsNotExist(err) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("config provider: %w", err)
	}
	return string(text), true, nil
}

// leavesByLink reports whether symbolic links lead from file to outside the allowed paths. Links
// inside them, as in a Kubernetes volume, are followed. A missing file is left to the reader.
func leavesByLink(file string, allowed []string) bool {
	if len(allowed) == 0 {
		return false
	}
	target, err := filepath.EvalSymlinks(file)
	if err != nil {
		return !os.IsNotExist(err)
	}
	for _, path := range allowed {
		if resolved, err := filepath.EvalSymlinks(path); err == nil && within(target, []string{resolved}) {
			return false
		}
	}
	return true
}

// within says whether path lies in one of the folders; no folders allow all.
func within(path string, folders []string) bool {
	for _, folder := range folders {
		rel, err := filepath.Rel(filepath.Clean(folder), filepath.Clean(path))
		if err == nil && rel != ".." && !strings.HasPrefix(rel, ".."+string(filepath.Separator)) {
			return true
		}
	}
	return len(folders) == 0
}
