package connectors

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	connectsecret "barnabas/internal/connect/secrets"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// definitionsMaxAge is how long the keys of a class are cached. They change only with the plugin.
const definitionsMaxAge = time.Minute

// Plugin is a connector class.
type Plugin struct {
	Class   string `json:"class"`
	Type    string `json:"type"`
	Version string `json:"version"`
}

func listPlugins(r *backend.Request) (any, error) {
	all := []Plugin{}
	err := call(r, "GET", "/connector-plugins", nil, &all)
	return all, err
}

// Definition describes a configuration key, as the worker does.
type Definition struct {
	Name          string `json:"name"`
	Type          string `json:"type"`
	Required      bool   `json:"required"`
	Default       string `json:"default_value"`
	Importance    string `json:"importance"`
	Documentation string `json:"documentation"`
	Group         string `json:"group"`
}

func pluginPath(class string) string {
	return "/connector-plugins/" + backend.Segment(class) + "/config"
}

// definitionsOf returns none if the worker does not know the class, or is older than Kafka 3.2.
func definitionsOf(r *backend.Request, class string) ([]Definition, error) {
	if class == "" {
		return nil, nil
	}
	return backend.Cached(r, "connector-class "+class, definitionsMaxAge, func(ctx context.Context) (keys []Definition, err error) {
		err = r.Connect.Do(ctx, "GET", pluginPath(class), nil, &keys)
		if httpd.HasStatus(err, 400, 404) {
			return nil, nil
		}
		return keys, err
	})
}

// Field is a key in a form. It has no value, because that could be a secret.
type Field struct {
	Definition
	Secret      bool     `json:"secret"`
	Recommended []string `json:"recommended"`
	Errors      []string `json:"errors"`
}

// Form holds the keys that apply to a configuration, such as those of its transforms.
type Form struct {
	Fields []Field `json:"fields"`
	// Errors belong to no field.
	Errors   []string `json:"errors"`
	Warnings []string `json:"warnings"`
}

type validation struct {
	Configs []struct {
		Definition *Definition `json:"definition"`
		Value      struct {
			Name        string   `json:"name"`
			Recommended []string `json:"recommended_values"`
			Errors      []string `json:"errors"`
			Visible     *bool    `json:"visible"`
		} `json:"value"`
	} `json:"configs"`
	Warnings []string `json:"warnings"`
}

// validate takes the parameter name if the configuration is that of an existing connector.
func validate(r *backend.Request) (any, error) {
	e, err := readEdit(r, r.Query("name"))
	if err != nil {
		return nil, err
	}
	config := e.restored
	secrets := e.secrets
	checked := e.forValidation()
	scrubbed := func(texts []string) []string {
		out := make([]string, len(texts))
		for i, text := range texts {
			out[i] = secrets.scrub(config, text)
		}
		return out
	}
	form := Form{Fields: []Field{}, Errors: []string{}}
	isSecret := secrets.in(config)
	var v validation
	// Older workers reject some incomplete configurations as a whole, with either status.
	if err := call(r, "PUT", pluginPath(config[classKey])+"/validate?warnings=true", checked, &v); httpd.HasStatus(err, 400, 500) {
		form.Errors = scrubbed([]string{err.Error()})
	} else if err != nil {
		return nil, secrets.scrubError(config, err)
	}
	var seen []string
	for _, key := range v.Configs {
		seen = append(seen, key.Value.Name)
		errs := scrubbed(key.Value.Errors)
		if strings.Contains(cmp.Or(checked[key.Value.Name], e.sent[key.Value.Name]), connectsecret.Hidden) {
			errs = errs[:0] // The worker has the secret, and checks it when the configuration is saved.
		}
		if key.Definition == nil {
			form.Errors = append(form.Errors, errs...)
		} else if key.Value.Visible == nil || *key.Value.Visible || len(errs) > 0 {
			form.Fields = append(form.Fields, Field{
				Definition:  *key.Definition,
				Secret:      key.Definition.Type == "PASSWORD" || isSecret(key.Definition.Name),
				Recommended: scrubbed(key.Value.Recommended),
				Errors:      errs,
			})
		}
	}
	defined, err := definitionsOf(r, config[classKey])
	for _, d := range defined {
		if !slices.Contains(seen, d.Name) {
			form.Fields = append(form.Fields, Field{Definition: d, Secret: isSecret(d.Name), Recommended: []string{}, Errors: []string{}})
		}
	}
	form.Warnings = scrubbed(v.Warnings)
	if len(checked) < len(e.sent) {
		form.Warnings = append(form.Warnings, "The stored secrets are used only when you save, so an error about a login may not apply.")
	}
	return form, err
}
