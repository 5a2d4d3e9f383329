package catalog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/base/ptr"
	"barnabas/internal/httpd"
)

// Settings are the parts of a configuration that have one name in requests and in responses.
type Settings struct {
	// Alias is a subject that stands in for this one.
	Alias     string `json:"alias,omitempty"`
	Normalize *bool  `json:"normalize,omitempty"`
	// ValidateFields enforces the metadata property confluent:reserved.
	ValidateFields *bool `json:"validateFields,omitempty" openapi:"any"`
	// Without ValidateNewSchemas, a new schema is parsed as leniently as a stored one.
	ValidateNewSchemas *bool `json:"validateNewSchemas,omitempty" openapi:"any"`
	// Group is a metadata property. Only versions with equal values of it must be compatible.
	Group string `json:"compatibilityGroup,omitempty"`

	DefaultMetadata  *Metadata       `json:"defaultMetadata,omitempty" openapi:"any"`
	OverrideMetadata *Metadata       `json:"overrideMetadata,omitempty" openapi:"any"`
	DefaultRuleSet   json.RawMessage `json:"defaultRuleSet,omitempty"`
	OverrideRuleSet  json.RawMessage `json:"overrideRuleSet,omitempty"`

	// See unsupported for the values that these can have.
	Policy        string `json:"compatibilityPolicy,omitempty" openapi:"any"`
	AliasForDeks  string `json:"aliasForDeks,omitempty" openapi:"any"`
	ValidateRules *bool  `json:"validateRules,omitempty" openapi:"any"`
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
	// Cleared names the members of the request that are null or empty. It removes those settings.
	Cleared []string `json:"-"`
}

// unsupported describes the settings that ask for something that is not implemented. A request
// cannot make them, and they have no effect if another registry has stored them.
func (s Settings) unsupported() (settings []string) {
	if s.AliasForDeks != "" {
		settings = append(settings, "aliasForDeks")
	}
	if ptr.Value(s.ValidateRules) {
		settings = append(settings, "validateRules=true")
	}
	if !slices.Contains([]string{"", "STRICT", "LENIENT"}, strings.ToUpper(s.Policy)) {
		settings = append(settings, fmt.Sprintf("compatibilityPolicy=%.100q", s.Policy))
	}
	return settings
}

func (s Settings) normalizes() bool { return ptr.Value(s.Normalize) }

func (s Settings) addsToSchemas() bool {
	return s.DefaultMetadata != nil || s.OverrideMetadata != nil || !absent(s.DefaultRuleSet) || !absent(s.OverrideRuleSet)
}

func (s *Snapshot) validatesFields(c Config) bool {
	return *cmp.Or(c.ValidateFields, &s.defaults.ValidateFields)
}

func (s *Snapshot) validatesNewSchemas(c Config) bool {
	return *cmp.Or(c.ValidateNewSchemas, new(!s.defaults.LenientSchemas))
}

// sameGroup returns the versions in the compatibility group of a schema with the given metadata.
func (s Settings) sameGroup(metadata *Metadata, versions []*Version) []*Version {
	if s.Group == "" {
		return versions
	}
	return slices.DeleteFunc(slices.Clone(versions), func(v *Version) bool { return v.Metadata.property(s.Group) != metadata.property(s.Group) })
}

// ConfigInScope returns the settings that apply to a subject, a context or the registry. As in
// Confluent's registry, defaults and overrides come from the nearest configuration alone, and those
// of the default context do not apply to other contexts.
func (s *Snapshot) ConfigInScope(scope string) (c Config) {
	for _, from := range slices.Backward(scopesOf(scope)) {
		own, set := s.configs.Get(from)
		if !set {
			continue
		}
		outer := c
		if from != "" || ContextOf(scope) == DefaultContext {
			c = own.Config
		}
		c.Level = cmp.Or(own.Level, outer.Level)
		c.Normalize = cmp.Or(own.Normalize, outer.Normalize)
		c.ValidateFields = cmp.Or(own.ValidateFields, outer.ValidateFields)
		c.ValidateNewSchemas = cmp.Or(own.ValidateNewSchemas, outer.ValidateNewSchemas)
		c.ValidateRules = cmp.Or(own.ValidateRules, outer.ValidateRules)
		c.Group = cmp.Or(own.Group, outer.Group)
		c.Policy = cmp.Or(own.Policy, outer.Policy)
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

// Aliases returns the aliases that begin with a prefix within its context, by the subject for
// which they stand.
func (s *Snapshot) Aliases(prefix string) map[string][]string {
	context, start := Split(prefix)
	aliases := map[string][]string{}
	s.configs.Scan(func(alias string, c *storedConfig) bool {
		if own, name := Split(alias); c.Alias != "" && (context == AnyContext || own == context) && strings.HasPrefix(name, start) {
			aliases[s.Resolve(alias)] = append(aliases[s.Resolve(alias)], alias)
		}
		return true
	})
	return aliases
}

// UpdateConfig changes the configuration of a subject, a context or the registry.
func (s *Snapshot) UpdateConfig(scope string, u ConfigUpdate) (records []Record, err error) {
	if err := cmp.Or(checkScope(scope), checkScope(u.Alias), s.checkWritable(scope),
		checkRules("defaultRuleSet", u.DefaultRuleSet), checkRules("overrideRuleSet", u.OverrideRuleSet)); err != nil {
		return nil, err
	}
	if settings := u.unsupported(); len(settings) > 0 {
		return nil, notPermitted("The setting %s is not supported.", settings[0])
	}
	if _, name := Split(scope); name == "" && u.Alias != "" {
		return nil, notPermitted("Only a subject can have an alias.")
	}
	given := Config{Settings: u.Settings}
	given.Policy = strings.ToUpper(u.Policy)
	if u.Level != nil {
		given.Level, err = parseLevel(*u.Level)
		if err != nil {
			return nil, err
		}
	}
	changes := decodeOrZero[map[string]json.RawMessage](encode(given))
	for _, name := range u.Cleared {
		if name == "compatibility" {
			changes["compatibilityLevel"] = nil
		} else if isSetting(name) {
			changes[name] = nil
		}
	}
	if len(changes) == 0 {
		return nil, httpd.Errorf(CodeInvalidLevel, "The request sets nothing; the level's field is named compatibility.")
	}
	members := map[string]json.RawMessage{}
	if old, set := s.configs.Get(scope); set {
		maps.Copy(members, old.members)
	}
	if scope != "" {
		members["subject"] = encode(scope)
	}
	maps.Copy(members, changes)
	maps.DeleteFunc(members, func(_ string, value json.RawMessage) bool { return absent(value) })
	return []Record{newRecord(key{Type: keyConfig, Subject: scope}, members)}, nil
}

// isSetting reports whether Settings has a member of that name.
func isSetting(name string) bool {
	return slices.Contains([]string{"alias", "aliasForDeks", "normalize", "validateFields", "validateNewSchemas", "validateRules",
		"compatibilityGroup", "compatibilityPolicy", "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet"}, name)
}

// DeleteConfig removes a configuration and returns it.
func (s *Snapshot) DeleteConfig(scope string) (Config, []Record, error) {
	old, err := s.Config(scope)
	if err != nil {
		return old, nil, subjectNotFound(scope)
	}
	return old, s.tombstones(key{Type: keyConfig, Subject: scope}), s.checkWritable(scope)
}
