package short

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/registryclient"
)

// probeTimeout bounds the wait for a guessed registry. One that takes longer counts as present.
const probeTimeout = 2 * time.Second

// ErrNoRegistry is wrapped by the error for a cluster whose schema registry is not known.
var ErrNoRegistry = errors.New("no schema registry is configured")

// wrongGuess is the error for a guessed address at which no registry responds.
type wrongGuess struct {
	url   string
	found registryclient.Presence
}

func (e *wrongGuess) Error() string {
	reasons := map[registryclient.Presence]string{
		registryclient.NothingListens: "nothing listens there",
		registryclient.OtherServer:    "another kind of server does",
		registryclient.OtherLogin:     "the server there asks for a login",
		registryclient.ExpectsTLS:     "the server there expects TLS",
	}
	return fmt.Sprintf("no schema registry responds at %s: %s", e.url, reasons[e.found])
}

// mayHideRegistry reports whether the server could be a registry for a client with other settings.
func (e *wrongGuess) mayHideRegistry() bool {
	return e.found == registryclient.OtherLogin || e.found == registryclient.ExpectsTLS
}

// RegistryConfig says how to reach the cluster's schema registry.
func (c *Call) RegistryConfig() (registryclient.Config, error) {
	cluster, err := c.Cluster()
	if err != nil {
		return registryclient.Config{}, err
	}
	if cluster.Properties[profile.RegistryKey] == "" {
		err := WithExit(ExitUsage, fmt.Errorf("%w for %s", ErrNoRegistry, cluster))
		return registryclient.Config{}, tool.WithHint(err, "Add --registry URL, or set %s in a profile.", profile.RegistryKey)
	}
	config, err := cluster.RegistryConfig()
	return config, WithExit(ExitUsage, err)
}

// Registry returns a client of the schema registry, which is closed when the command ends. It
// opens no connection yet, unless the address is a guess: then it fails if no registry responds there.
func (c *Call) Registry() (*registryclient.Client, error) {
	if c.registry != nil {
		return c.registry, nil
	}
	config, err := c.RegistryConfig()
	if err != nil {
		return nil, err
	}
	registry := registryclient.New(config)
	if c.cluster.GuessedRegistry {
		if err := c.checkGuess(registry); err != nil {
			registry.Close()
			return nil, err
		}
	}
	c.registry = registry
	return registry, nil
}

// checkGuess fails if the guessed address is shown to have no registry. A server that fails or hangs
// passes, and the requests that need it fail later. Otherwise records would be written without their
// schema whenever the registry has trouble.
func (c *Call) checkGuess(registry *registryclient.Client) error {
	ctx, cancel := context.WithTimeout(c.Context, probeTimeout)
	defer cancel()
	found := registry.Probe(ctx)
	if found == registryclient.Present || found == registryclient.Undecided {
		return c.Context.Err()
	}
	return tool.WithHint(&wrongGuess{url: registry.Address(), found: found}, "%s", c.howToNameRegistry())
}

// OptionalRegistry returns nil if the cluster has no schema registry. The local cluster may be a plain
// "barnabas server", so it has one only if a registry responds at the guessed address. A registry that
// the user has named is never taken for absent.
func (c *Call) OptionalRegistry() (*registryclient.Client, error) {
	registry, err := c.Registry()
	guess, isWrongGuess := errors.AsType[*wrongGuess](err)
	switch {
	case errors.Is(err, ErrNoRegistry):
		return nil, nil
	case !isWrongGuess:
		return registry, err
	case guess.mayHideRegistry() && c.cluster.ExpectsRegistry:
		return nil, err // the profile's login shows that the user expects a registry
	case guess.mayHideRegistry():
		c.Warnf("No schema applies, because %s. %s", guess, c.howToNameRegistry())
	}
	return nil, nil
}

// howToNameRegistry is the advice for a guessed registry that does not serve.
func (c *Call) howToNameRegistry() string {
	if c.cluster.Name == "" {
		return "If the cluster has a registry, name it with --registry URL."
	}
	return fmt.Sprintf("If the cluster has a registry, name it with: barnabas profile set %s %s=URL", c.cluster.Name, profile.RegistryKey)
}

// withRegistryAddress adds the registry's address to one of its errors, unless the text has it already.
func (c *Call) withRegistryAddress(err error) error {
	_, isRefusal := errors.AsType[*registryclient.Error](err)
	isOfRegistry := isRefusal || errors.Is(err, registryclient.ErrUnavailable)
	if !isOfRegistry || c.registry == nil || strings.Contains(err.Error(), c.registry.Address()) {
		return err
	}
	return fmt.Errorf("%w (registry %s)", err, c.registry.Address())
}

// withLoginHint says how to log in to a registry that has responded with the status 401.
func withLoginHint(err error) error {
	refusal, isRefusal := errors.AsType[*registryclient.Error](err)
	if !isRefusal || refusal.Status != http.StatusUnauthorized {
		return err
	}
	return tool.WithHint(err, "A registry that the profile names gets Kafka's user and password, over HTTPS or on this machine. "+
		"Any other login is basic.auth.user.info=USER:PASSWORD, in the profile or with -X.")
}
