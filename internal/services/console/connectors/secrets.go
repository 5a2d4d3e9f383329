package connectors

import (
	"errors"
	"maps"
	"slices"

	connectsecret "barnabas/internal/connect/secrets"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	classKey = "connector.class"
	ownerKey = "barnabas.owner"
)

// Config is the configuration of a connector. "[hidden]" stands for a stored secret.
type Config map[string]string

// secrets holds the keys of type PASSWORD of connector classes.
type secrets map[string][]string

// secretsOf reads the definitions of the classes of configurations.
func secretsOf(r *backend.Request, configs ...Config) (secrets, error) {
	s := secrets{}
	for _, config := range configs {
		keys, err := definitionsOf(r, config[classKey])
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			if key.Type == "PASSWORD" {
				s[config[classKey]] = append(s[config[classKey]], key.Name)
			}
		}
	}
	return s, nil
}

func (s secrets) in(config map[string]string) func(key string) bool {
	return func(key string) bool {
		return slices.Contains(s[config[classKey]], key) || connectsecret.LooksSecret(key, config[key])
	}
}

func (s secrets) mask(config Config) Config { return connectsecret.Mask(config, s.in(config)) }

// scrub removes the secrets of a configuration from a message.
func (s secrets) scrub(config Config, text string) string {
	if text == "" {
		return ""
	}
	masked := s.mask(config)
	values := connectsecret.Embedded(config)
	for key, value := range config {
		if masked[key] == connectsecret.Hidden {
			values = append(values, value)
		}
	}
	return connectsecret.HideIn(text, values)
}

func (s secrets) scrubError(config Config, err error) error {
	if failure, ok := errors.AsType[*httpd.Error](err); ok {
		return httpd.Errorf(failure.Code, "%s", s.scrub(config, failure.Message))
	}
	return err
}

// edit is a configuration from a request.
type edit struct {
	// restored equals sent, but has the secrets of stored in place of "[hidden]". stored is nil for a new connector.
	sent, stored, restored Config
	secrets                secrets
}

// readEdit reads a configuration from the request, and that of the existing connector if one is named.
func readEdit(r *backend.Request, existing string) (e edit, err error) {
	if err := r.ReadJSON(&e.sent); err != nil {
		return e, err
	}
	if e.sent[classKey] == "" {
		return e, httpd.Errorf(400, "The configuration needs the key %s.", classKey)
	}
	if existing != "" {
		if err := call(r, "GET", connectorPath(existing)+"/config", nil, &e.stored); err != nil {
			return e, err
		}
	}
	e.secrets, err = secretsOf(r, e.sent, e.stored)
	if err != nil {
		return e, err
	}
	e.restored = maps.Clone(e.sent)
	return e, connectsecret.Restore(e.restored, e.stored, e.secrets.in)
}

// forValidation leaves the keys with stored secrets out of a configuration that has been edited. A plugin
// of Apache Kafka's worker may connect in order to validate, and a stored secret must not reach a host
// that is half typed. Barnabas's worker reveals no secret and connects to nothing, so it gets all keys.
func (e edit) forValidation() Config {
	if maps.Equal(e.restored, e.stored) {
		return e.restored
	}
	kept := maps.Clone(e.sent)
	maps.DeleteFunc(kept, func(key, value string) bool { return e.restored[key] != value })
	return kept
}
