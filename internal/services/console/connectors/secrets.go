package connectors

import (
	"errors"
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

// readConfig reads a configuration from the request, and replaces "[hidden]" by the secrets that
// the worker has for the existing connector, if one is named.
func readConfig(r *backend.Request, existing string) (Config, secrets, error) {
	var config, stored Config
	if err := r.ReadJSON(&config); err != nil {
		return nil, nil, err
	}
	if config[classKey] == "" {
		return nil, nil, httpd.Errorf(400, "The configuration needs the key %s.", classKey)
	}
	if existing != "" {
		if err := call(r, "GET", connectorPath(existing)+"/config", nil, &stored); err != nil {
			return nil, nil, err
		}
	}
	s, err := secretsOf(r, config, stored)
	if err != nil {
		return nil, nil, err
	}
	return config, s, connectsecret.Restore(config, stored, s.in)
}
