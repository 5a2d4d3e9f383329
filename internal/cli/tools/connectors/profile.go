package connectors

import (
	"context"
	"errors"
	"fmt"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/profile"
)

// chosenClient returns a client of the worker that the command line names.
func chosenClient(ctx context.Context, set *options.Set) (*client, error) {
	if !set.Has("profile") {
		return newClient(ctx, set.Get("url"), set.Get("command-config"))
	}
	if set.HasAny("url", "command-config") {
		return nil, errors.New("--profile cannot be combined with --url or --command-config: a profile's credentials go only to its own cluster")
	}
	p, err := profile.Load(set.Get("profile"))
	if err != nil {
		return nil, err
	}
	address, values := p.Connect()
	if address == "" {
		return nil, fmt.Errorf("the profile %s has no Connect worker; name one with: barnabas profile set %[1]s %s=URL", p.Name, profile.ConnectKey)
	}
	base, err := parseURL(address)
	if err != nil {
		return nil, err
	}
	return newClientWith(ctx, base, values)
}
