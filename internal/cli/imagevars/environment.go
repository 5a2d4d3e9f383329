package imagevars

import (
	"errors"
	"slices"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/sorting"
)

// Environment is the variables of a process, without those that describe other containers.
type Environment struct {
	values map[string]string
	// linkedBrokers are the addresses of the linked containers and Services with the port 9092.
	linkedBrokers []string
}

// Parse reads an environment in the form of os.Environ.
func Parse(environ []string) Environment {
	all := map[string]string{}
	for _, pair := range environ {
		// An env file can leave its byte-order mark in the first name.
		name, value, _ := strings.Cut(strings.TrimPrefix(pair, "\uFEFF"), "=")
		all[name] = value
	}
	e := Environment{values: map[string]string{}}
	for name, value := range all {
		if !isInjected(name, all) {
			e.values[name] = value
		} else if strings.HasSuffix(name, "PORT_9092_TCP") {
			e.linkedBrokers = append(e.linkedBrokers, strings.TrimPrefix(value, "tcp://"))
		}
	}
	sorting.Sort(e.linkedBrokers)
	e.linkedBrokers = slices.Compact(e.linkedBrokers)
	return e
}

// isInjected reports whether Kubernetes or a Docker link made a variable from the name of a service.
func isInjected(name string, all map[string]string) bool {
	isLink := func(alias string) bool { return strings.HasPrefix(all[alias+"_NAME"], "/") }
	if alias, ok := strings.CutSuffix(name, "_NAME"); ok && isLink(alias) {
		return true
	}
	// Keys have this word too, as in CONNECT_CONFIG_PROVIDERS_ENV_CLASS.
	if alias, _, ok := strings.Cut(name, "_ENV_"); ok && isLink(alias) {
		return true
	}
	words := strings.Split(name, "_")
	isProtocol := func(word string) bool { return slices.Contains([]string{"tcp", "udp", "sctp"}, strings.ToLower(word)) }
	for i := 1; i < len(words); i++ {
		switch rest := words[i+1:]; {
		case words[i] == "HOST" && words[i-1] == "SERVICE" && len(rest) == 0, words[i] == "PORT" && words[i-1] == "SERVICE":
			return true
		case words[i] == "PORT" && len(rest) >= 2 && strings.Trim(rest[0], "0123456789") == "" && isProtocol(rest[1]):
			return true
		}
	}
	scheme, _, isURL := strings.Cut(all[name], "://")
	return strings.HasSuffix(name, "_PORT") && isURL && isProtocol(scheme)
}

// Text returns a variable without the space around it, or "".
func (e Environment) Text(name string) string { return strings.TrimSpace(e.values[name]) }

// Set returns those of the variables that are set and not blank.
func (e Environment) Set(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return e.Text(name) == "" })
}

// withPrefix returns the sorted names of the variables that continue after a prefix.
func (e Environment) withPrefix(prefix string) []string {
	return slices.DeleteFunc(sorting.Keys(e.values), func(name string) bool { return name == prefix || !strings.HasPrefix(name, prefix) })
}

// keyOf returns the key for a variable's name without its prefix. One underscore is a dot, two are an
// underscore and three are a dash.
func keyOf(name string) string {
	return strings.NewReplacer("___", "-", "__", "_", "_", ".").Replace(strings.ToLower(name))
}

// nameOf is the inverse of keyOf.
func nameOf(key string) string {
	return strings.ToUpper(strings.NewReplacer("-", "___", "_", "__", ".", "_").Replace(key))
}

// parseValue reads a value as the rest of a line in a properties file, into which the images copy it.
func parseValue(text string) (string, error) {
	list, err := properties.Parse([]byte("key=" + text))
	switch {
	case err != nil:
		return "", errors.New(`the value is not valid in a properties file; write a backslash as \\`)
	case len(list) != 1:
		// The further lines would become keys, and a warning about those could show a secret.
		return "", errors.New("the value has several lines; end each but the last with a backslash")
	}
	return list[0].Value, nil
}
