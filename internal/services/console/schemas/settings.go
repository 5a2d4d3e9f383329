package schemas

import (
	"cmp"
	"encoding/json"
	"maps"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// The queries that ask for a scope's own configuration, and for all that applies to it.
const (
	own       = ""
	inherited = "?defaultToGlobal=true"
)

// Level is a compatibility level. In a request, the empty level means the registry's default.
type Level struct {
	Level string `json:"compatibilityLevel"`
}

// config is the configuration of a subject, a context or the registry.
type config struct {
	level  string
	others map[string]json.RawMessage
}

// readConfig reads the configuration of a scope, which is "" for the registry. It is empty if none is set.
func (s subject) readConfig(scope, query string) (config, error) {
	path := "/config"
	if scope != "" {
		path += "/" + backend.Segment(scope) + query
	}
	c := config{others: map[string]json.RawMessage{}}
	if err := s.Registry.Do(s.Context(), "GET", path, nil, &c.others); err != nil && !httpd.HasStatus(err, 404) {
		return c, err
	}
	_ = json.Unmarshal(c.others["compatibilityLevel"], &c.level) // it may be absent
	maps.DeleteFunc(c.others, func(name string, value json.RawMessage) bool {
		return name == "compatibilityLevel" || string(value) == "null"
	})
	return c, nil
}

// config is readConfig for a page, which shows nothing where the user may not read.
func (s subject) config(scope, query string) (config, error) {
	c, err := s.readConfig(scope, query)
	if httpd.HasStatus(err, 403) {
		return c, nil
	}
	return c, err
}

// defaultLevel returns the level of the subject's context, or else of the registry.
func (s subject) defaultLevel() (string, error) {
	scope := ""
	if rest, qualified := strings.CutPrefix(s.name, ":."); qualified {
		context, _, _ := strings.Cut(rest, ":")
		scope = ":." + context + ":"
	}
	c, err := s.config(scope, inherited)
	return c.level, err
}

func (s subject) addSettings(out *Subject) error {
	set, setErr := s.readConfig(s.name, own)
	effective, effectiveErr := s.config(s.name, inherited)
	level, levelErr := s.defaultLevel()
	if httpd.HasStatus(setErr, 403) {
		out.Lacks("the subject's settings", setErr)
		setErr = nil
		level = "" // It is not known whether the default applies.
	}
	maps.DeleteFunc(effective.others, func(name string, _ json.RawMessage) bool { return set.others[name] != nil })
	out.Compatibility = set.level
	out.DefaultCompatibility = level
	out.Settings = set.others
	out.InheritedSettings = effective.others
	var mode struct {
		Mode string `json:"mode"`
	}
	// Not every registry has modes.
	if err := s.do("GET", "/mode/%s"+inherited, nil, &mode); err != nil && !httpd.HasStatus(err, 403, 404, 405, 501) {
		out.Lacks("the subject's mode", err)
	}
	out.Mode = mode.Mode
	return cmp.Or(setErr, effectiveErr, levelErr)
}

func setLevel(s subject) (any, error) {
	var l Level
	if err := s.ReadJSON(&l); err != nil {
		return nil, err
	}
	if err := s.requireState(); err != nil {
		return nil, err
	}
	if l.Level == "" {
		return nil, s.removeLevel()
	}
	return nil, s.do("PUT", "/config/%s", map[string]string{"compatibility": l.Level}, nil)
}

// removeLevel keeps the subject's other settings. If it has none, the whole configuration goes,
// because an empty one would still hide the registry's default metadata and rules.
func (s subject) removeLevel() error {
	before, err := s.readConfig(s.name, own)
	if err != nil {
		return err
	}
	if len(before.others) == 0 {
		if err := s.do("DELETE", "/config/%s", nil, nil); !httpd.HasStatus(err, 404) {
			return err
		}
		return nil
	}
	// Registries for which null does not remove a setting refuse it or ignore it.
	err = s.do("PUT", "/config/%s", map[string]any{"compatibility": nil}, nil)
	if err != nil && !httpd.HasStatus(err, 400, 422) {
		return err
	}
	after, afterErr := s.readConfig(s.name, own)
	level, levelErr := s.defaultLevel()
	if failure := cmp.Or(afterErr, levelErr); failure != nil {
		return failure
	}
	if err == nil && (after.level != before.level || after.level == "" || after.level == cmp.Or(level, after.level)) {
		return nil
	}
	reason := "The registry has kept the level."
	if err != nil {
		reason = "The registry refuses to remove only the level: " + strings.TrimSuffix(err.Error(), ".") + "."
	}
	return httpd.Errorf(409, "%s Deleting the subject's configuration with the registry's API would also remove %s. Choose a level instead.",
		reason, strings.Join(sorting.Keys(before.others), ", "))
}
