package images

import (
	"regexp"
	"slices"
	"strings"
	"sync"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
	"barnabas/internal/config/source"
)

// The prefixes of variables that set keys, from the weakest to the strongest.
const (
	bitnamiPrefix = "KAFKA_CFG_"
	kafkaPrefix   = "KAFKA_"
	ownPrefix     = "BARNABAS_"
)

// variable is one environment variable.
type variable struct{ name, value string }

func (v variable) origin() source.Origin { return source.Origin{Variable: v.name} }

func (v variable) setting() source.Setting { return source.Setting{Value: v.value, Origin: v.origin()} }

func (v variable) isBlank() bool { return strings.TrimSpace(v.value) == "" }

// is reports whether the variable has one of the names, with or without the suffix _FILE.
func (v variable) is(names ...string) bool {
	return slices.Contains(names, strings.TrimSuffix(v.name, "_FILE"))
}

// cutPrefix splits a name into one of the prefixes and the rest. Both are empty if it has none.
func cutPrefix(name string) (prefix, rest string) {
	for _, prefix := range []string{bitnamiPrefix, kafkaPrefix, ownPrefix} {
		if rest, ok := strings.CutPrefix(name, prefix); ok && rest != "" {
			return prefix, rest
		}
	}
	return "", ""
}

func (v variable) prefix() string {
	prefix, _ := cutPrefix(v.name)
	return prefix
}

// environmentKey returns the key for a name without its prefix. FOO_BAR is foo.bar, two underscores
// stand for one, and three for a dash.
func environmentKey(name string) string {
	key := strings.ReplaceAll(strings.ToLower(name), "_", ".")
	key = strings.ReplaceAll(key, "...", "-")
	return strings.ReplaceAll(key, "..", "_")
}

// readFile returns the content of the file that a *_FILE variable names.
func (v variable) readFile() (string, error) {
	text, err := textfile.Read(strings.TrimSpace(v.value))
	if err != nil {
		return "", &source.Located{Origin: v.origin(), Err: err}
	}
	return strings.TrimSpace(string(text)), nil
}

var serviceLink = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_\w+)?|ENV_\w+)$`)
})

// injected reports whether Kubernetes or a Docker link made the variable from the name of a service, such
// as kafka or kafka-0. KAFKA_PORT=tcp://10.0.0.5:9092 and KAFKA_NAME=/app/kafka look like settings, but
// the user has not set them.
func (v variable) injected() bool {
	scheme, _, _ := strings.Cut(v.value, "://")
	return serviceLink().MatchString(v.name) ||
		(strings.HasSuffix(v.name, "_PORT") && (scheme == "tcp" || scheme == "udp" || scheme == "sctp")) ||
		(strings.HasSuffix(v.name, "_NAME") && strings.HasPrefix(v.value, "/"))
}

// isYes reads a boolean as Bitnami's scripts do.
func isYes(value string) bool {
	return slices.Contains([]string{"1", "yes", "true"}, strings.ToLower(strings.TrimSpace(value)))
}

// environment has the variables in the order of os.Environ.
type environment []variable

// parseEnvironment splits the pairs. An env file can leave its byte-order mark in the first name.
func parseEnvironment(environ []string) environment {
	out := make(environment, len(environ))
	for i, pair := range environ {
		out[i].name, out[i].value, _ = strings.Cut(strings.TrimPrefix(pair, "\uFEFF"), "=")
	}
	return out
}

// lookup returns the last variable with that name. Its value is trimmed, and empty if there is none.
func (e environment) lookup(name string) variable {
	found := variable{name: name}
	for _, v := range e {
		if v.name == name {
			found.value = strings.TrimSpace(v.value)
		}
	}
	return found
}

// lookupOrRead is lookup, but NAME_FILE takes precedence and gives the content of its file.
func (e environment) lookupOrRead(name string) (v variable, err error) {
	v = e.lookup(name + "_FILE")
	if v.value == "" {
		return e.lookup(name), nil
	}
	v.value, err = v.readFile()
	return v, err
}

func (e environment) text(name string) string { return e.lookup(name).value }

func (e environment) anySet(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return e.text(name) != "" })
}

// byStrength returns the variables so that one with a stronger prefix comes later.
func (e environment) byStrength() []variable {
	strength := func(v variable) int { return slices.Index([]string{bitnamiPrefix, kafkaPrefix, ownPrefix}, v.prefix()) }
	return sorting.SortedStableFunc(slices.Values(e), func(a, b variable) int { return strength(a) - strength(b) })
}
