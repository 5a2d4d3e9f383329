package confine

import (
	"errors"
	"maps"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/security/credentials/keystore"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/security/credentials/tlsconfig"
)

// DefinePath defines a key whose value is a path, and which is a mistake if the owner may not use that path.
// The variable gets the path as it is written. Open it with ReadStore, LoadTLS or Limits.Files, which follow links
// anew each time, so that a mounted secret can be replaced.
func (l *Limits) DefinePath(k *connect.Keys, v *string, name, doc string) *connect.Key {
	k.Validate(func() error { return l.CheckPaths(name, *v) })
	return k.String(v, name, "", doc)
}

// CheckPaths returns the mistake of a key that has paths within its value, such as a URL.
func (l *Limits) CheckPaths(key string, paths ...string) error {
	for _, path := range paths {
		if keystore.Inline(path) { // No message may quote it, and the readers of stores refuse it.
			continue
		}
		if _, err := l.Path(key, path); err != nil {
			return err
		}
	}
	return nil
}

// storePath returns the name under which to read a store.
func (l *Limits) storePath(path string) (string, error) {
	if l == nil || path == "" || keystore.Inline(path) {
		return path, nil
	}
	return l.Files.Path(path)
}

// ReadStore is keystore.ReadFile for a path that the owner may use.
func (l *Limits) ReadStore(path string) ([]byte, error) {
	allowed, err := l.storePath(path)
	if err != nil {
		return nil, err
	}
	return keystore.ReadFile(allowed)
}

// isLocation reports whether one of Kafka's properties is a path.
func isLocation(property string) bool { return strings.HasSuffix(property, ".location") }

// CheckLocations returns the mistakes in the paths among Kafka's properties. Their keys begin with prefix.
func (l *Limits) CheckLocations(prefix string, properties props.Map) error {
	var mistakes []error
	for _, name := range sorting.Keys(properties) {
		if isLocation(name) {
			mistakes = append(mistakes, l.CheckPaths(prefix+name, properties.Text(name, "")))
		}
	}
	return errors.Join(mistakes...)
}

// Locate returns a copy of Kafka's properties in which each path is the name under which to read it.
func (l *Limits) Locate(properties props.Map) (props.Map, error) {
	located := maps.Clone(properties)
	for name := range properties {
		if !isLocation(name) {
			continue
		}
		allowed, err := l.storePath(properties.Text(name, ""))
		if err != nil {
			return nil, err
		}
		located[name] = allowed
	}
	return located, nil
}

// LoadTLS is tlsconfig.Load for stores that the owner may use.
func (l *Limits) LoadTLS(properties props.Map) (*tlsconfig.Config, error) {
	located, err := l.Locate(properties)
	if err != nil {
		return nil, err
	}
	return tlsconfig.Load(located)
}
