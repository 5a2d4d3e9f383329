package catalog

import (
	"cmp"
	"encoding/json"
	"slices"

	"barnabas/internal/httpd"
)

// Settings are the parts of a configuration that have one name in requests and in responses.
type Settings struct {
	// Alias is a subject that stands in for this one.
	Alias     string `json:"alias,omitempty"`
	Normalize *bool  `json:"normalize,omitempty"`
	// Group is a metadata property. Only versions with equal values of it must be compatible.
	Group string `json:"compatibilityGroup,omitempty"`

	// The rest are not supported. They are kept if another registry wrote them.
	AliasForDeks       json.RawMessage `json:"aliasForDeks,omitempty"`
	ValidateFields     json.RawMessage `json:"validateFields,omitempty"`
	ValidateNewSchemas json.RawMessage `json:"validateNewSchemas,omitempty"`
	ValidateRules      json.RawMessage `json:"validateRules,omitempty"`
	Policy             json.RawMessage `json:"compatibilityPolicy,omitempty"`
	DefaultMetadata    json.RawMessage `json:"defaultMetadata,omitempty"`
	OverrideMetadata   json.RawMessage `json:"overrideMetadata,omitempty"`
	DefaultRuleSet     json.RawMessage `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet    json.RawMessage `json:"overrideRuleSet,omitempty"`
}

// Config is the configuration of a subject, a context or the registry.
type Config struct {
	Settings
	Level Level `json:"compatibilityLevel,omitempty"`
}

// storedConfig is the value of a CONFIG record.
type storedConfig struct {
	Config
	// members has all members of the value, also those that Config does not know.
	members map[string]json.RawMessage
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *storedConfig) UnmarshalJSON(value []byte) error {
	return cmp.Or(json.Unmarshal(value, &c.members), json.Unmarshal(value, &c.Config))
}

// ConfigUpdate changes the settings that it has.
type ConfigUpdate struct {
	Settings
	Level *string `json:"compatibility,omitempty"`
}

// unsupported returns the name of a setting that asks for something that is not implemented, or "".
func (s Settings) unsupported() string {
	for _, setting := range []struct {
		name     string
		value    json.RawMessage
		harmless string
	}{
		{"aliasForDeks", s.AliasForDeks, `""`}, {"validateFields", s.ValidateFields, "false"}, {"validateNewSchemas", s.ValidateNewSchemas, "true"},
		{"validateRules", s.ValidateRules, "false"}, {"compatibilityPolicy", s.Policy, `"STRICT"`},
		{"defaultMetadata", s.DefaultMetadata, "{}"}, {"overrideMetadata", s.OverrideMetadata, "{}"},
		{"defaultRuleSet", s.DefaultRuleSet, "{}"}, {"overrideRuleSet", s.OverrideRuleSet, "{}"},
	} {
		if !slices.Contains([]string{"", "null", setting.harmless}, string(setting.value)) {
			return setting.name
		}
	}
	return ""
}

func (s Settings) normalizes() bool { return s.Normalize != nil && *s.Normalize }

// sameGroup returns the versions in the compatibility group of a schema with the given metadata.
func (s Settings) sameGroup(metadata *Metadata, versions []*Version) []*Version {
	if s.Group == "" {
		return versions
	}
	return slices.DeleteFunc(slices.Clone(versions), func(v *Version) bool { return v.Metadata.property(s.Group) != metadata.property(s.Group) })
}

// ConfigInScope returns the settings that apply to a subject, a context or the registry.
func (s *Snapshot) ConfigInScope(scope string) (c Config) {
	for _, from := range slices.Backward(scopesOf(scope)) {
		own, set := s.configs.Get(from)
		if !set {
			continue
		}
		level := cmp.Or(own.Level, c.Level)
		normalize := cmp.Or(own.Normalize, c.Normalize)
		group := cmp.Or(own.Group, c.Group)
		if c.unsupported() == "" {
			c = own.Config
		}
		c.Alias = own.Alias
		c.Level = level
		c.Normalize = normalize
		c.Group = group
	}
	c.Level = cmp.Or(c.Level, s.defaults.Level)
	return c
}

// Config returns the configuration that a subject or context has of its own.
func (s *Snapshot) Config(scope string) (Config, error) {
	if scope == "" {
		return s.ConfigInScope(scope), nil
	}
	own, set := s.configs.Get(scope)
	if !set {
		return Config{}, httpd.Errorf(CodeNoSubjectConfig, "Subject '%s' has no compatibility level of its own.", scope)
	}
	c := own.Config
	c.Level = s.ConfigInScope(scope).Level
	return c, nil
}

// Resolve returns the subject for which a subject is an alias, or else the subject itself.
func (s *Snapshot) Resolve(subject string) string {
	if c, set := s.configs.Get(subject); set && c.Alias != "" {
		return Reference{Subject: c.Alias}.target(ContextOf(subject))
	}
	return subject
}

// configValue is the value of a CONFIG record.
type configValue struct {
	Subject string `json:"subject,omitempty"`
	Config
}

// UpdateConfig changes the configuration of a subject, a context or the registry.
func (s *Snapshot) UpdateConfig(scope string, u ConfigUpdate) (records []Record, err error) {
	if err := cmp.Or(checkScope(scope), checkScope(u.Alias), s.checkWritable(scope)); err != nil {
		return nil, err
	}
	if name := u.unsupported(); name != "" {
		return nil, notPermitted("The setting %s is not supported.", name)
	}
	if _, name := Split(scope); name == "" && u.Alias != "" {
		return nil, notPermitted("Only a subject can have an alias.")
	}
	var c Config
	if old, set := s.configs.Get(scope); set {
		c = old.Config
	}
	if u.Level != nil {
		c.Level, err = parseLevel(*u.Level)
		if err != nil {
			return nil, err
		}
	} else if u.Alias == "" && u.Normalize == nil && u.Group == "" {
		return nil, httpd.Errorf(CodeInvalidLevel, "The request sets nothing; the level's field is named compatibility.")
	}
	c.Alias = cmp.Or(u.Alias, c.Alias)
	c.Normalize = cmp.Or(u.Normalize, c.Normalize)
	c.Group = cmp.Or(u.Group, c.Group)
	return []Record{newRecord(key{Type: keyConfig, Subject: scope}, configValue{Subject: scope, Config: c})}, nil
}

// DeleteConfig removes a configuration and returns it.
func (s *Snapshot) DeleteConfig(scope string) (Config, []Record, error) {
	old, err := s.Config(scope)
	if err != nil {
		return old, nil, subjectNotFound(scope)
	}
	return old, s.tombstones(key{Type: keyConfig, Subject: scope}), s.checkWritable(scope)
}
