package profile

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"barnabas/internal/base/settings"
	"barnabas/internal/base/sorting"
)

// The addresses of barnabas dev.
const (
	DefaultServers  = "localhost:9092"
	DefaultRegistry = "http://localhost:8081"
	DefaultConnect  = "http://127.0.0.1:8083"
)

// Cluster is what a command connects to. Its Name is "" if it uses no profile.
type Cluster struct {
	Profile
	// IsDefault is set if nothing chose a cluster.
	IsDefault bool
	// GuessedRegistry is set if nothing named the registry, which is that of barnabas dev.
	GuessedRegistry bool
	// ExpectsRegistry is set if the registry is guessed, but the properties have a login or certificates for one.
	ExpectsRegistry bool
	// namedWithLogin has the keys of the services whose URLs come from the profile, or from the same command line as Kafka's login.
	namedWithLogin map[string]bool
}

// IsLocal reports whether one of the addresses is that of barnabas dev.
func (p *Profile) IsLocal() bool {
	addresses := settings.List(p.Servers())
	return slices.Contains(addresses, DefaultServers) || slices.Contains(addresses, "127.0.0.1:9092")
}

// String names the cluster for a message.
func (c *Cluster) String() string {
	if c.Name == "" {
		return c.Servers()
	}
	return fmt.Sprintf("%s (profile %s)", c.Servers(), c.Name)
}

// Chosen returns the name of the profile that applies: that of the flag, else that of the
// variable, else the current one, else "". source says which, for a message.
func Chosen(flag string) (name, source string, err error) {
	if flag != "" {
		return flag, "--profile", nil
	}
	// In cmd.exe, "set NAME=value && ..." leaves a space at the end.
	if name := strings.TrimSpace(os.Getenv(Variable)); name != "" {
		return name, Variable, nil
	}
	name, err = Current()
	return name, "barnabas profile use", err
}

// Resolve combines the chosen profile with the properties of a command line, which take
// precedence. Brokers that are not the profile's get nothing of it, and another registry or worker gets
// none of its logins.
func Resolve(flag string, overrides map[string]string) (*Cluster, error) {
	name, source, err := Chosen(flag)
	if err != nil {
		return nil, err
	}
	overrides = trimmed(overrides)
	servers, hasServers := overrides[ServersKey]
	for _, key := range sorting.Keys(overrides) {
		if err := checkProperty(key, overrides[key]); err != nil && !errors.Is(err, errNoProperty) {
			return nil, err
		}
	}
	c := &Cluster{Properties: map[string]string{ServersKey: DefaultServers}, IsDefault: name == "" && !hasServers}
	if name != "" {
		p, err := Load(name)
		switch {
		case err != nil && flag == "":
			return nil, fmt.Errorf("%w (chosen by %s)", err, source)
		case err != nil:
			return nil, err
		case !hasServers || isSubset(settings.List(servers), settings.List(p.Servers())):
			c.Profile = *p
		case flag != "":
			return nil, fmt.Errorf("the profile %s is for %s, and its credentials go to no other address; give either --profile or the address", name, p.Servers())
		}
	}
	if err := c.override(overrides); err != nil {
		return nil, err
	}
	if _, ok := c.Properties[RegistryKey]; !ok && c.IsLocal() {
		c.guessRegistry()
	}
	return c, nil
}

// guessRegistry chooses the registry of barnabas dev.
func (c *Cluster) guessRegistry() {
	for key := range c.Properties {
		c.ExpectsRegistry = c.ExpectsRegistry || isRegistryKey(key)
	}
	c.GuessedRegistry = true
	c.Properties[RegistryKey] = DefaultRegistry
}

// override sets the properties of a command line. It changes the map.
func (c *Cluster) override(overrides map[string]string) error {
	if endpoint, ok := overrides[TokenEndpointKey]; ok && c.Name != "" && endpoint != c.Properties[TokenEndpointKey] {
		return fmt.Errorf("the credentials of the profile %s go to no other %s than its own", c.Name, TokenEndpointKey)
	}
	c.namedWithLogin = map[string]bool{}
	c.overrideService(overrides, RegistryKey, isRegistryKey)
	c.overrideService(overrides, ConnectKey, isConnectKey)
	maps.Copy(c.Properties, overrides)
	return nil
}

// overrideService drops the profile's keys of a service if the command line names another URL for it.
func (c *Cluster) overrideService(overrides map[string]string, urlKey string, isOwnKey func(string) bool) {
	c.namedWithLogin[urlKey] = c.Properties[urlKey] != ""
	given, ok := overrides[urlKey]
	if !ok {
		return
	}
	urls := publicURLs(given)
	if len(urls) == 0 || !isSubset(urls, publicURLs(c.Properties[urlKey])) {
		maps.DeleteFunc(c.Properties, func(key, _ string) bool { return isOwnKey(key) })
		c.namedWithLogin[urlKey] = overrides[jaasKey] != ""
	} else if !strings.Contains(given, "@") {
		delete(overrides, urlKey) // the profile's URL may hold the login
	}
}

func isSubset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
}
