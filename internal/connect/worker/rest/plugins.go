package rest

import (
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/secrets"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/httpd"
)

const classKey = "connector.class"

type pluginInfo struct {
	Class   string       `json:"class"`
	Type    plugins.Kind `json:"type"`
	Version string       `json:"version"`
}

type keyDefinition struct {
	Name          string   `json:"name"`
	Type          string   `json:"type"`
	Required      bool     `json:"required"`
	DefaultValue  *string  `json:"default_value"`
	Importance    string   `json:"importance"`
	Documentation string   `json:"documentation"`
	Group         *string  `json:"group"`
	OrderInGroup  int      `json:"order_in_group"`
	Width         string   `json:"width"`
	DisplayName   string   `json:"display_name"`
	Dependents    []string `json:"dependents"`
}

type keyValue struct {
	Name              string   `json:"name"`
	Value             *string  `json:"value"`
	RecommendedValues []string `json:"recommended_values"`
	Errors            []string `json:"errors"`
	Visible           bool     `json:"visible"`
}

type checkedKey struct {
	Definition keyDefinition `json:"definition"`
	Value      keyValue      `json:"value"`
}

type validation struct {
	Name       string       `json:"name"`
	ErrorCount int          `json:"error_count"`
	Groups     []string     `json:"groups"`
	Configs    []checkedKey `json:"configs"`
	// Warnings is sent only on request, because Java clients may refuse an unknown member.
	Warnings []string `json:"warnings,omitempty"`
}

// allKinds returns the kinds of plugins, those of connectors first.
func allKinds() []plugins.Kind {
	return []plugins.Kind{plugins.Sink, plugins.Source, plugins.Transform, plugins.Predicate, plugins.Converter, plugins.HeaderConverter}
}

func (a *API) listPlugins(r *request) (any, error) {
	kinds := allKinds()
	if !strings.EqualFold(r.Query("connectorsOnly"), "false") {
		kinds = kinds[:2]
	}
	list := []pluginInfo{}
	for _, kind := range kinds {
		list = append(list, a.pluginsOf(kind)...)
	}
	return list, nil
}

func (a *API) pluginsOf(kind plugins.Kind) (list []pluginInfo) {
	for _, entry := range a.Plugins.All() {
		if slices.Contains(entry.Kinds, kind) {
			list = append(list, pluginInfo{Class: entry.Name, Type: kind, Version: entry.Version})
		}
	}
	sorting.SortFunc(list, func(a, b pluginInfo) int { return strings.Compare(a.Class, b.Class) })
	return list
}

// definitions numbers the keys of each group, in the order in which they are described.
type definitions struct {
	groups []string
	counts map[string]int
}

func (all *definitions) describe(d connect.Definition) keyDefinition {
	key := keyDefinition{Name: d.Name, Type: d.Type, Required: d.Required, DefaultValue: d.Default, Importance: d.Importance,
		Documentation: d.Doc, OrderInGroup: -1, Width: "NONE", DisplayName: d.Name, Dependents: []string{}}
	if d.NoEffect {
		key.Documentation = "No effect: " + d.Doc
	} else if d.Refused {
		key.Documentation = "Not supported: " + d.Doc
	}
	if d.Group != "" {
		if all.counts == nil {
			all.counts = map[string]int{}
		}
		all.counts[d.Group]++
		if all.counts[d.Group] == 1 {
			all.groups = append(all.groups, d.Group)
		}
		key.Group = &d.Group
		key.OrderInGroup = all.counts[d.Group]
	}
	return key
}

// isField reports whether a form should offer a key. It offers neither a prefix nor a key that
// exists only to be warned about or refused.
func isField(d connect.Definition) bool {
	return !d.NoEffect && !d.Refused && !strings.HasSuffix(d.Name, ".") && !strings.HasSuffix(d.Name, "*")
}

func (a *API) pluginKeys(r *request) (any, error) {
	entry, err := a.Plugins.Find(r.PathValue("plugin"), allKinds()...)
	if err != nil {
		return nil, httpd.Errorf(404, "%v", err)
	}
	if version := strings.Trim(r.Query("version"), "[] "); version != "" && version != "latest" && version != entry.Version {
		return nil, httpd.Errorf(400, "The only version of %s is %s.", entry.Name, entry.Version)
	}
	keys := entry.Definitions()
	for _, kind := range entry.Kinds {
		if kind != plugins.Source && kind != plugins.Sink {
			continue
		}
		for _, common := range plugins.CommonDefinitions(kind) {
			if !slices.ContainsFunc(keys, func(d connect.Definition) bool { return d.Name == common.Name }) {
				keys = append(keys, common)
			}
		}
	}
	var all definitions
	list := []keyDefinition{}
	for _, key := range keys {
		if isField(key) {
			list = append(list, all.describe(key))
		}
	}
	return list, nil
}

func (a *API) validate(r *request) (any, error) {
	config, err := r.config()
	if err != nil {
		return nil, err
	}
	inPath, err := a.Plugins.Find(r.PathValue("plugin"), plugins.Source, plugins.Sink)
	if err != nil {
		return nil, httpd.Errorf(400, "%v", err)
	}
	if config[classKey] == "" {
		return nil, httpd.Errorf(400, "The configuration has no %s.", classKey)
	}
	if inBody, err := a.Plugins.Find(config[classKey], plugins.Source, plugins.Sink); err != nil || inBody.Name != inPath.Name {
		return nil, httpd.Errorf(400, "The %s of the configuration, %s, is not the plugin in the path, %s.", classKey, config[classKey], inPath.Name)
	}
	if err := a.restoreSecrets(r, config["name"], config); err != nil {
		return nil, err
	}
	config, err = r.herder.WithOwner(r.ctx, config)
	if err != nil {
		return nil, err
	}
	report, err := a.Validate(config)
	if err != nil {
		return nil, badRequest(err)
	}
	shown := secrets.Mask(config, a.Plugins.Secret(config))
	var all definitions
	result := validation{Name: config[classKey], Configs: []checkedKey{}}
	for _, key := range report.Keys {
		result.ErrorCount += len(key.Errors)
		result.Configs = append(result.Configs, checkedKey{Definition: all.describe(key.Definition), Value: keyValue{Name: key.Name,
			Value: valueOf(key.Definition, shown), RecommendedValues: a.recommend(key.Definition), Errors: orEmpty(key.Errors), Visible: true}})
	}
	result.Groups = orEmpty(all.groups)
	if r.Flag("warnings") {
		result.Warnings = report.Warnings
	}
	return result, nil
}

// valueOf returns a key's value as it was written, or its default.
func valueOf(d connect.Definition, config map[string]string) *string {
	for _, name := range append([]string{d.Name}, d.Aliases...) {
		if value, set := config[name]; set {
			return &value
		}
	}
	return d.Default
}

// recommend returns the values that a form offers for a key.
func (a *API) recommend(d connect.Definition) []string {
	var kind plugins.Kind
	switch {
	case d.Name == "key.converter" || d.Name == "value.converter":
		kind = plugins.Converter
	case d.Name == "header.converter":
		kind = plugins.HeaderConverter
	case d.Type == "CLASS" && strings.HasPrefix(d.Name, "transforms.") && strings.HasSuffix(d.Name, ".type"):
		kind = plugins.Transform
	case d.Type == "CLASS" && strings.HasPrefix(d.Name, "predicates.") && strings.HasSuffix(d.Name, ".type"):
		kind = plugins.Predicate
	default:
		return orEmpty(d.Choices)
	}
	classes := []string{}
	for _, plugin := range a.pluginsOf(kind) {
		classes = append(classes, plugin.Class)
	}
	return classes
}
