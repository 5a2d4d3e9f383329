package plugins

import (
	"slices"
	"strings"
)

// Secret returns a function that reports whether a key of a connector's configuration holds a
// secret. That is a key of type PASSWORD. Clients' properties and unknown classes have no
// definitions, so a key is also secret if its name or its value looks like one.
func (r *Registry) Secret(config map[string]string) func(key string) bool {
	var defined []string
	if report, err := r.Validate(config); err == nil {
		for _, key := range report.Keys {
			if key.Type == "PASSWORD" {
				defined = append(append(defined, key.Name), key.Aliases...)
			}
		}
	}
	return func(key string) bool {
		return slices.Contains(defined, key) || secretName(key) || holdsPassword(config[key])
	}
}

func secretName(key string) bool {
	key = "." + strings.NewReplacer("-", ".", "_", ".").Replace(strings.ToLower(key))
	return slices.ContainsFunc([]string{
		"password", ".passwd", ".secret", ".secret.key", ".secret.access.key", ".token", ".credential", ".jaas.config",
		".user.info", ".keystore.key", ".private.key", ".api.key", ".customer.key", ".authorization",
	}, func(suffix string) bool { return strings.HasSuffix(key, suffix) })
}

// holdsPassword reports whether a value is a URL with a password in its query or its authority.
func holdsPassword(value string) bool {
	// Some JDBC URLs have no "//", such as jdbc:postgresql:d?password=x and jdbc:oracle:thin:u/x@h.
	if rest, isJDBC := strings.CutPrefix(strings.ToLower(strings.TrimSpace(value)), "jdbc:"); isJDBC {
		login, _, hasLogin := strings.Cut(rest, "@")
		if strings.Contains(rest, "password=") || hasLogin && strings.Contains(login, "/") && !strings.Contains(login, "://") {
			return true
		}
	}
	for {
		var found bool
		if _, value, found = strings.Cut(value, "://"); !found {
			return false
		}
		authority, _, _ := strings.Cut(value, "/")
		user, _, hasUser := strings.Cut(authority, "@")
		if hasUser && strings.Contains(user, ":") || strings.Contains(strings.ToLower(value), "password=") {
			return true
		}
	}
}
