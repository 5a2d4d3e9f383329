// Package secrets recognizes the secrets in a connector's configuration, masks them there and in messages,
// and puts them back into a configuration that a client has edited. Connect and the console use it.
package secrets

import (
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
)

// Hidden stands for a secret in responses.
const Hidden = "[hidden]"

// isReference reports whether a value consists of nothing but references to config providers.
func isReference(value string) bool {
	for value = strings.TrimSpace(value); value != ""; {
		reference, rest, closed := strings.Cut(value, "}")
		if !closed || !strings.HasPrefix(reference, "${") || !strings.Contains(reference, ":") {
			return false
		}
		value = rest
	}
	return true
}

// Mask returns a copy of a configuration as responses show it.
func Mask(config map[string]string, secret func(key string) bool) map[string]string {
	masked := make(map[string]string, len(config))
	for key, value := range config {
		if secret(key) && !isReference(value) {
			value = Hidden
		}
		masked[key] = value
	}
	return masked
}

// Restore replaces each Hidden in next by the stored secret. For a key that is no secret, such as the
// replacement of a MaskField transform, the text is an ordinary value.
func Restore(next, stored map[string]string, secrets func(config map[string]string) func(key string) bool) error {
	shown := Mask(stored, secrets(stored))
	isSecret := secrets(next)
	keys := sorting.Keys(next)
	for _, key := range keys {
		switch {
		case next[key] != Hidden:
		case shown[key] == Hidden:
			next[key] = stored[key]
		case isSecret(key):
			return httpd.Errorf(400, "The value of %s is %s, but the connector has no stored secret that it could stand for. Send the secret, or a reference to a config provider.", key, Hidden)
		}
	}
	// With another class, a key may no longer be known as a password.
	after := Mask(next, secrets(next))
	for _, key := range keys {
		if shown[key] == Hidden && next[key] == stored[key] && after[key] != Hidden {
			return httpd.Errorf(400, "The new configuration would show the secret in %s. Remove that key, or give it another value.", key)
		}
	}
	return nil
}
