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
	properties := map[string]string{profile.RegistryKey: source}
	if strings.TrimSpace(source) == "" {
		return nil, errors.New("it is empty")
	}
	if !strings.Contains(source, "://") {
		cluster, err := profile.Resolve(source, map[string]string{})
		if err != nil {
			return nil, err
		}
		properties = cluster.Properties
	}
	if properties[profile.RegistryKey] == "" {
		return nil, fmt.Errorf("the profile %s has no %s", source, profile.RegistryKey)
	}
	config, err := registryclient.ReadConfig(func(key string) string { return properties[key] })
	if err != nil {
		return nil, err
	}
	return registryclient.New(config), nil
}
