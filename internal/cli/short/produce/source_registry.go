package produce

import (
	"errors"
	"fmt"
	"strings"

	"barnabas/internal/cli/profile"
	"barnabas/internal/formats/registryclient"
)

// openSourceRegistry returns a client of the registry that a URL or a profile names. It gets no login of the target's.
func openSourceRegistry(source string) (*registryclient.Client, error) {
	cluster := &profile.Cluster{Properties: map[string]string{profile.RegistryKey: source}}
	if strings.TrimSpace(source) == "" {
		return nil, errors.New("it is empty")
	}
	if !strings.Contains(source, "://") {
		named, err := profile.Resolve(source, map[string]string{})
		if err != nil {
			return nil, err
		}
		cluster = named
	}
	if cluster.Properties[profile.RegistryKey] == "" {
		return nil, fmt.Errorf("the profile %s has no %s", source, profile.RegistryKey)
	}
	config, err := cluster.RegistryConfig()
	if err != nil {
		return nil, err
	}
	return registryclient.New(config), nil
}
