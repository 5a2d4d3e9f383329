package imagevars

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/config/images"
)

// Service describes the variables of one service.
type Service struct {
	// Command is the command that runs the service.
	Command string
	// Prefix begins the variables that set keys.
	Prefix string

	// clusterKeys name the Kafka cluster. The service does not start without one of them.
	clusterKeys []string
	// marks are variables that only this service needs. hints belong to it too, but other
	// containers often have them in order to find it.
	marks, hints []string
	// jvmVariable has the options that the service's start script passes to the JVM.
	jvmVariable string
	read        func(*reader)
	// root is the container's root directory. Empty means /.
	root string
}

// Services returns all services that have variables.
func Services() []*Service { return []*Service{Registry(), Proxy(), Connect(), Backup(), Standby()} }

// Marks returns the variables by which an environment configures the service.
func (s *Service) Marks(e Environment) []string { return e.Set(s.marks...) }

// Hints returns the variables that suggest the service although it could not start with them alone.
func (s *Service) Hints(e Environment) []string { return e.Set(s.hints...) }

// NamesCluster reports whether properties name the service's Kafka cluster.
func (s *Service) NamesCluster(properties map[string]string) bool {
	return slices.ContainsFunc(s.clusterKeys, func(key string) bool { return strings.TrimSpace(properties[key]) != "" })
}

// Config is a service's configuration from variables.
type Config struct {
	Properties map[string]string
	// Image is the container image whose rules were applied.
	Image string
	// LogLevel is a level of log4j, or "".
	LogLevel string
	// Warnings are sentences about the variables that have no effect, or not the expected one.
	Warnings []string

	// The service waits up to timeout for minBrokers brokers, which it reaches with connection.
	connection      map[string]string
	minBrokers      int
	timeout         time.Duration
	timeoutVariable string
}

// Read returns the configuration that an environment describes. overrides take precedence. It reads
// the files that the variables name. The warnings are valid even if there is an error.
func (s *Service) Read(e Environment, overrides map[string]string) (Config, error) {
	r := &reader{Properties: map[string]string{}, service: s, env: e, overrides: overrides}
	s.read(r)
	return r.Config, errors.Join(errors.Join(r.errs...), images.RefuseScripts(cmp.Or(s.root, "/")))
}

// reader builds a Config and collects the mistakes.
type reader struct {
	Config
	service   *Service
	env       Environment
	overrides map[string]string
	errs      []error
}

func (r *reader) warnf(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *reader) failf(format string, args ...any) {
	r.errs = append(r.errs, fmt.Errorf(format, args...))
}

// variable returns the name of the variable for a key.
func (r *reader) variable(key string) string { return r.service.Prefix + nameOf(key) }

// text returns a property without the space around it, or "".
func (r *reader) text(key string) string { return strings.TrimSpace(r.Properties[key]) }

// take is text, and removes the property.
func (r *reader) take(key string) string {
	value := r.text(key)
	delete(r.Properties, key)
	return value
}

// setDefault sets a property that is absent or blank, unless the value is empty.
func (r *reader) setDefault(key, value string) {
	if r.text(key) == "" && value != "" {
		r.Properties[key] = value
	}
}

// set gives a property the value of a variable.
func (r *reader) set(key, name string) {
	value, err := parseValue(r.env.values[name])
	if err != nil {
		r.failf("%s: %w", name, err)
		return
	}
	r.Properties[key] = value
}

// ignore warns about those of the variables that are set.
func (r *reader) ignore(why string, names ...string) {
	for _, name := range r.env.Set(names...) {
		r.warnf("%s has no effect: %s", name, why)
	}
}

// require records a mistake for each key without a value.
func (r *reader) require(keys ...string) {
	for _, key := range keys {
		if r.text(key) == "" {
			r.failf("%s is required", r.variable(key))
		}
	}
}

const (
	noJVM = "there is no JVM"
	noJMX = "there is no JMX; the service has its metrics at /metrics"
)

// readPrefixed sets a key for each variable with the service's prefix, but for those that concern the
// image's scripts and its JVM.
func (r *reader) readPrefixed() {
	prefix := r.service.Prefix
	for _, name := range r.env.withPrefix(prefix) {
		switch rest := strings.TrimPrefix(name, prefix); {
		case name == r.service.jvmVariable, rest == minBrokersVariable, rest == timeoutVariable:
			// They are read with the JVM's options and with the wait.
		case rest == "LOG4J_ROOT_LOGLEVEL":
			r.LogLevel = r.env.Text(name)
		case strings.HasPrefix(rest, "LOG4J"):
			r.ignore("the log has one level and one format", name)
		case strings.HasPrefix(rest, "JMX_"):
			r.ignore(noJMX, name)
		case rest == "OPTS", strings.HasSuffix(rest, "_OPTS"):
			r.ignore(noJVM, name)
		case rest == "PLUGIN_PATH":
			r.ignore("plugins are compiled in, and Java plugins cannot be loaded", name)
		default:
			r.set(keyOf(rest), name)
		}
	}
	r.ignore(noJMX, "JMX_PORT", "KAFKA_JMX_PORT", "KAFKA_JMX_OPTS", "KAFKAREST_JMX_PORT", "KAFKAREST_JMX_OPTS")
	r.ignore(noJVM+"; memory follows the container's limit or GOMEMLIMIT", "KAFKA_HEAP_OPTS", "KAFKAREST_HEAP_OPTS")
	r.ignore("Java classes cannot be loaded", "CLASSPATH")
}

// below returns the properties that begin with a prefix, without it.
func (r *reader) below(prefix string) map[string]string {
	found := map[string]string{}
	for key, value := range r.Properties {
		if short, ok := strings.CutPrefix(key, prefix); ok {
			found[short] = value
		}
	}
	return found
}

// keysBelow returns the sorted keys of below.
func (r *reader) keysBelow(prefix string) []string { return sorting.Keys(r.below(prefix)) }
