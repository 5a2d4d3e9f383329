package connectors

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"barnabas/internal/cli/tool"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/connectorconfig"
)

// apply changes nothing unless all files are valid.
func (c *call) apply(files []string) error {
	all := make([]connectorconfig.Connector, len(files))
	for i, file := range files {
		var err error
		all[i], err = connectorconfig.ReadFile(file)
		if err != nil {
			return err
		}
		if c.set.Has("owner") {
			all[i].Config[confine.OwnerKey] = c.set.Get("owner")
		}
		if j := slices.IndexFunc(all[:i], func(other connectorconfig.Connector) bool { return other.Name == all[i].Name }); j >= 0 {
			return fmt.Errorf("%s and %s both describe the connector %q", files[j], file, all[i].Name)
		}
	}
	var mistakes error
	for i, connector := range all {
		found, err := c.validate(files[i], connector.Config)
		if err != nil {
			return fmt.Errorf("%s: %w", files[i], err)
		}
		for _, message := range found {
			mistakes = errors.Join(mistakes, fmt.Errorf("%s: %s", files[i], message))
		}
	}
	if mistakes != nil {
		return errors.Join(errors.New("nothing was changed, because a configuration is invalid:"), mistakes) //nolint:staticcheck // a list follows
	}
	for i, connector := range all {
		outcome, err := c.store(connector)
		if err != nil {
			return fmt.Errorf("%s: %w", files[i], err)
		}
		c.Printf("Connector %s %s.\n", tool.Printable(connector.Name), outcome)
	}
	return nil
}

// validate prints the worker's warnings about a configuration, and returns its mistakes.
func (c *call) validate(file string, config map[string]string) (mistakes []string, err error) {
	class := config["connector.class"]
	if class == "" {
		return []string{"connector.class is missing"}, nil
	}
	var result struct {
		Configs  []struct{ Value struct{ Errors []string } }
		Warnings []string
	}
	err = c.do("PUT", "/connector-plugins/"+url.PathEscape(class)+"/config/validate?warnings=true", config, &result)
	if hasStatus(err, http.StatusBadRequest) {
		return []string{err.Error()}, nil
	}
	for _, warning := range result.Warnings {
		c.Errorf("Warning: %s\n", tool.Printable(file+": "+warning))
	}
	for _, key := range result.Configs {
		mistakes = append(mistakes, key.Value.Errors...)
	}
	return tool.Distinct(mistakes), err
}

// store creates or updates a connector. The initial state counts only for a new one.
func (c *call) store(connector connectorconfig.Connector) (outcome string, err error) {
	if c.set.Has("dry-run") {
		return "is valid", nil
	}
	path := connectorPath(connector.Name) + "/config"
	var stored map[string]string
	switch err := c.do("GET", path, nil, &stored); {
	case hasStatus(err, http.StatusNotFound):
		return "was created", c.do("POST", "/connectors", connector, nil)
	case err != nil:
		return "", err
	case isUnchanged(stored, connector.Config):
		return "is unchanged", nil
	}
	return "was updated", c.do("PUT", path, connector.Config, nil)
}
