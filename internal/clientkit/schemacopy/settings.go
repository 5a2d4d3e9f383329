package schemacopy

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"barnabas/internal/formats/registryclient"
)

const (
	modeImport    = "IMPORT"
	modeReadWrite = "READWRITE"
	// globalContext has the settings that apply to all contexts.
	globalContext = ":.__GLOBAL:"
	// unusedSubject shows what a registry responds for a subject without settings.
	unusedSubject = "barnabas-probe"
)

// settings are what a scope has of its own. config has the names that a request uses.
type settings struct {
	config map[string]any
	mode   string
}

func isReadOnly(mode string) bool { return mode == "READONLY" || mode == "READONLY_OVERRIDE" }

// readSettings adds the settings of those scopes to known that it lacks.
func readSettings(ctx context.Context, c *registryclient.Client, scopes []string, known map[string]settings) error {
	scopes = slices.DeleteFunc(slices.Clone(scopes), func(scope string) bool {
		_, found := known[scope]
		return found
	})
	all, err := readEach(ctx, append(scopes, unusedSubject), func(scope string) (settings, error) { return readScope(ctx, c, scope) })
	if err != nil {
		return err
	}
	// Apicurio Registry responds with the inherited settings where others respond with 404.
	inherited := all[len(scopes)]
	for i, scope := range scopes {
		if scope != "" && all[i].mode == inherited.mode {
			all[i].mode = ""
		}
		if scope != "" && reflect.DeepEqual(all[i].config, inherited.config) {
			all[i].config = nil
		}
		known[scope] = all[i]
	}
	return nil
}

func readScope(ctx context.Context, c *registryclient.Client, scope string) (s settings, err error) {
	var own struct{ Mode string }
	if err := c.Get(ctx, registryclient.Path("mode", scope), &own); err != nil && !isAbsent(err) {
		return s, fmt.Errorf("the mode of %s: %w", nameOf(scope), err)
	}
	s.mode = own.Mode
	if err := c.Get(ctx, registryclient.Path("config", scope), &s.config); err != nil && !isAbsent(err) {
		return s, fmt.Errorf("the configuration of %s: %w", nameOf(scope), err)
	}
	level := s.config["compatibilityLevel"]
	// For a subject without a level, Apicurio Registry fills in NONE and Confluent's registry BACKWARD.
	if (level == "NONE" || level == "BACKWARD") && scope != "" {
		level, err = c.Compatibility(ctx, scope)
	}
	if level != nil {
		delete(s.config, "compatibilityLevel")
		s.config["compatibility"] = level
	}
	s.config, _ = withoutEmpty(s.config).(map[string]any) // nil if nothing is left
	return s, err
}

// wantedMode returns the mode that a scope of the target gets for its mode in the source. A move
// often begins by making the source read-only as a whole, which must not stop the target's clients.
func wantedMode(scope string, source map[string]settings) string {
	mode := source[scope].mode
	// Karapace responds with READWRITE for every subject. That matters only in a read-only context.
	isException := mode == modeReadWrite && contextOf(scope) != "" && isReadOnly(source[contextOf(scope)].mode)
	switch {
	case scope == "":
		return modeReadWrite
	case scope != globalContext && (isReadOnly(mode) || isException):
		return mode
	}
	return ""
}

// configChange returns the argument of Configure that turns one configuration into another.
func configChange(have, want map[string]any) map[string]any {
	if want == nil {
		return nil
	}
	change := map[string]any{}
	for name := range have {
		change[name] = nil
	}
	maps.Copy(change, want)
	return change
}

func nameOf(scope string) string {
	if scope == "" {
		return "the registry"
	}
	return scope
}
