package task

import (
	"maps"
	"slices"
	"strings"

	"barnabas/internal/connect/confine"
	connectsecret "barnabas/internal/connect/secrets"
)

// resolution is a connector's configuration with its references to config providers resolved.
type resolution struct {
	config map[string]string
	// secrets and provided are as in connector.
	secrets, provided []string
	// mistakes has the keys whose values cannot be used.
	mistakes map[string]error
}

// resolve takes nil limits for a connector without an owner.
func (r *Runner) resolve(config map[string]string, limits *confine.Limits) resolution {
	expand := r.Expand
	var literalKeys []string
	if limits != nil {
		expand = r.ownerProviders(limits)
		literalKeys = identityKeys()
	}
	result := resolution{config: merged(config), mistakes: map[string]error{}}
	isSecret := r.Plugins.Secret(config)
	for key, value := range config {
		if expand != nil && !slices.Contains(literalKeys, key) {
			result.expand(key, expand)
		}
		text := result.config[key]
		isOwnersFile := limits != nil && isTokenFile(key, text)
		if !isOwnersFile && r.forbidsTokenURL(key, text) {
			result.mistakes[key] = errTokenURL
			result.config[key] = "" // no plugin may read it
			continue
		}
		if text != value || isSecret(key) {
			result.addSecret(strings.TrimSpace(text))
		}
	}
	if limits != nil {
		maps.Copy(result.mistakes, confineTokenFiles(result.config, limits.Files))
	} else {
		for _, key := range r.clearAssertionFiles(result.config) {
			result.mistakes[key] = errAssertionFile
		}
	}
	result.secrets = slices.Concat(result.secrets, result.provided, connectsecret.Embedded(result.config))
	return result
}

func (r *resolution) expand(key string, expand func(string) (string, error)) {
	written := r.config[key]
	text, err := expand(written)
	if err != nil {
		r.mistakes[key] = err
		return
	}
	r.config[key] = text
	// Each reference is also resolved by itself, because a message may quote it without the text around it.
	for part := range strings.SplitAfterSeq(written, "}") {
		start := strings.Index(part, "${")
		if start < 0 {
			continue
		}
		if text, err := expand(part[start:]); err == nil && text != part[start:] {
			r.provided = append(r.provided, strings.TrimSpace(text))
		}
	}
}

func (r *resolution) addSecret(text string) {
	r.secrets = append(r.secrets, text)
	if strings.Contains(text, ",") { // messages quote single items of a list
		r.secrets = append(r.secrets, strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })...)
	}
}
