// Package connectorconfig reads the description of a connector from the JSON of the REST API or from
// a properties file. It knows no plugin and checks only the form.
package connectorconfig

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
)

// Connector is the body of POST /connectors.
type Connector struct {
	Name   string            `json:"name" openapi:"required"`
	Config map[string]string `json:"config" openapi:"required"`
	// InitialState is RUNNING, PAUSED, STOPPED, or empty for RUNNING.
	InitialState string `json:"initial_state,omitempty"`
}

// Object is a JSON object whose values are not decoded yet.
type Object map[string]json.RawMessage

// Patch returns the object as changes to a configuration, in which null removes a key. As in Apache
// Kafka, numbers and booleans count as their text.
func (o Object) Patch() (map[string]*string, error) {
	patch := make(map[string]*string, len(o))
	for _, key := range sorting.Keys(o) {
		text := string(o[key])
		switch text[0] {
		case '{', '[':
			return nil, fmt.Errorf("the value of %q must be a string, a number or a boolean", key)
		case 'n':
			patch[key] = nil
			continue
		case '"':
			if err := json.Unmarshal(o[key], &text); err != nil {
				return nil, err
			}
		}
		patch[key] = &text
	}
	return patch, nil
}

// Config returns the object as a configuration.
func (o Object) Config() (map[string]string, error) {
	patch, err := o.Patch()
	config := make(map[string]string, len(patch))
	for _, key := range sorting.Keys(patch) {
		if patch[key] == nil {
			return nil, fmt.Errorf("the value of %q is null; leave the key out instead", key)
		}
		config[key] = *patch[key]
	}
	return config, err
}

// Connector returns the object as {"name", "config", "initial_state"}, with the name also set in the
// configuration. Other members, such as those of a response to GET /connectors/NAME, are ignored.
func (o Object) Connector() (c Connector, err error) {
	var config Object
	if json.Unmarshal(o["config"], &config) != nil || config == nil {
		return c, errors.New(`"config" must be an object`)
	}
	c.Config, err = config.Config()
	if err != nil {
		return c, err
	}
	head, err := Object{"name": orNull(o["name"]), "initial_state": orNull(o["initial_state"])}.Patch()
	if err != nil {
		return c, err
	}
	if state := head["initial_state"]; state != nil {
		c.InitialState = strings.ToUpper(*state)
		if !slices.Contains([]string{"RUNNING", "PAUSED", "STOPPED"}, c.InitialState) {
			return c, fmt.Errorf("initial_state %q must be RUNNING, PAUSED or STOPPED", *state)
		}
	}
	if head["name"] != nil {
		c.Name = strings.TrimSpace(*head["name"])
	}
	return c, SetName(c.Config, c.Name)
}

func orNull(raw json.RawMessage) json.RawMessage {
	if raw == nil {
		return json.RawMessage("null")
	}
	return raw
}

// SetName checks a connector's name and sets the key "name" to it.
func SetName(config map[string]string, name string) error {
	own, set := config["name"]
	switch {
	case strings.TrimSpace(name) == "":
		return errors.New("the connector has no name")
	case strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("the name %q contains a control character", name)
	case name == "." || name == "..":
		return fmt.Errorf("the name %q cannot be part of a URL", name)
	case set && own != name:
		return fmt.Errorf("the configuration has the name %q, but the connector is %q", own, name)
	}
	config["name"] = name
	return nil
}

// Parse reads a connector from a file's content: the body of POST /connectors, a flat JSON object with
// the key "name", or properties with that key.
func Parse(data []byte) (c Connector, err error) {
	text, err := textfile.Convert(data)
	if err != nil {
		return c, err
	}
	text = bytes.TrimSpace(text)
	if bytes.HasPrefix(text, []byte("{")) || bytes.HasPrefix(text, []byte("[")) {
		text, err = textfile.Decode(data) // only properties may be ISO-8859-1
		if err != nil {
			return c, err
		}
		var o Object
		if err := json.Unmarshal(text, &o); err != nil {
			return c, jsonError(text, err)
		}
		if bytes.HasPrefix(o["config"], []byte("{")) {
			return o.Connector()
		}
		c.Config, err = o.Config()
	} else {
		var list []properties.Property
		list, err = properties.Parse(data)
		c.Config = properties.Map(list)
		if i := slices.IndexFunc(list, func(p properties.Property) bool { return strings.HasPrefix(p.Key, "{") }); i >= 0 {
			return c, fmt.Errorf("line %d: JSON begins here; remove the text before it, such as a comment", list[i].Line)
		}
	}
	if err != nil {
		return c, err
	}
	c.Name = strings.TrimSpace(c.Config["name"])
	delete(c.Config, "name")
	return c, SetName(c.Config, c.Name)
}

func jsonError(text []byte, err error) error {
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("line %d: %w", 1+bytes.Count(text[:syntax.Offset], []byte("\n")), err)
	}
	return errors.New("the JSON must be one object")
}

// ReadFile is Parse for a file. Errors name the file.
func ReadFile(path string) (Connector, error) {
	data, err := textfile.ReadBytes(path)
	if err != nil {
		return Connector{}, err
	}
	c, err := Parse(data)
	if err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}
