// Package plugins finds Connect plugins by class name, and turns a connector's configuration
// into configured instances: the connector, its transforms and predicates, and its converters.
// Validation is the same step without running the result, so the two cannot disagree.
package plugins

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
)

// Kind is a role of a plugin, spelled as in the REST API.
type Kind string

// The kinds of plugins.
const (
	Source          Kind = "source"
	Sink            Kind = "sink"
	Converter       Kind = "converter"
	HeaderConverter Kind = "header_converter"
	Transform       Kind = "transformation"
	Predicate       Kind = "predicate"
)

// Entry is a plugin with the roles that it can take.
type Entry struct {
	connect.Plugin
	Kinds []Kind
}

// Definitions returns the plugin's own keys.
func (e Entry) Definitions() []connect.Definition { return connect.Configure(e.New(), nil).Definitions }

// Registry is an immutable set of plugins.
type Registry struct{ entries []Entry }

// New returns a registry of the plugins, whose names and aliases must differ.
func New(all []connect.Plugin) (*Registry, error) {
	r := &Registry{}
	taken := map[string]bool{}
	for _, p := range all {
		if p.Name == "" || p.New == nil {
			return nil, fmt.Errorf("the plugin %q needs a Name and a New function", p.Name)
		}
		for _, name := range append([]string{p.Name}, p.Aliases...) {
			if taken[name] {
				return nil, fmt.Errorf("two plugins have the name %s", name)
			}
			taken[name] = true
		}
		kinds := kindsOf(p.New())
		if len(kinds) == 0 {
			return nil, fmt.Errorf("the plugin %s is no connector, transform, predicate or converter", p.Name)
		}
		if slices.Contains(kinds, Source) && slices.Contains(kinds, Sink) {
			return nil, fmt.Errorf("the plugin %s is both a source and a sink; give each its own type", p.Name)
		}
		r.entries = append(r.entries, Entry{Plugin: p, Kinds: kinds})
	}
	sorting.SortFunc(r.entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return r, nil
}

func kindsOf(instance connect.Configurable) (kinds []Kind) {
	add := func(kind Kind, has bool) {
		if has {
			kinds = append(kinds, kind)
		}
	}
	add(Source, is[connect.SourceConnector](instance))
	add(Sink, is[connect.SinkConnector](instance))
	add(Converter, is[connect.Converter](instance))
	add(HeaderConverter, is[connect.HeaderConverter](instance))
	add(Transform, is[connect.Transform](instance))
	add(Predicate, is[connect.Predicate](instance))
	return kinds
}

func is[T any](instance any) bool {
	_, ok := instance.(T)
	return ok
}

// All returns the plugins, sorted by name. The result is read-only.
func (r *Registry) All() []Entry { return r.entries }

// Find returns the plugin that a class name selects among those of the kinds, or among all.
func (r *Registry) Find(class string, kinds ...Kind) (Entry, error) {
	class = strings.TrimSpace(class)
	var short []Entry
	var available []string
	for _, e := range r.entries {
		if len(kinds) > 0 && !slices.ContainsFunc(e.Kinds, func(k Kind) bool { return slices.Contains(kinds, k) }) {
			continue
		}
		if e.Name == class || slices.Contains(e.Aliases, class) {
			return e, nil
		}
		if abbreviates(class, e.Name) || slices.ContainsFunc(e.Aliases, func(alias string) bool { return abbreviates(class, alias) }) {
			short = append(short, e)
		}
		available = append(available, simpleName(e.Name))
	}
	if len(short) > 1 {
		// AvroConverter alone means Confluent's class, as it does in configurations of release 0.2.
		short = slices.DeleteFunc(short, func(e Entry) bool { return strings.HasPrefix(e.Name, "io.apicurio.") })
	}
	if len(short) > 1 {
		// So does JdbcSinkConnector.
		short = slices.DeleteFunc(short, func(e Entry) bool { return e.Name == "io.debezium.connector.jdbc.JdbcSinkConnector" })
	}
	switch len(short) {
	case 1:
		return short[0], nil
	case 0:
		sorting.Sort(available)
		return Entry{}, fmt.Errorf("the class %s is not built into this worker, which cannot load Java plugins (run Apache Kafka's worker beside it for those); it has %s", class, strings.Join(slices.Compact(available), ", "))
	}
	return Entry{}, fmt.Errorf("the name %s fits both %s and %s; use the full class name", class, short[0].Name, short[1].Name)
}

func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

func abbreviates(short, class string) bool {
	simple := simpleName(class)
	return short == simple || short+"Connector" == simple || short+"Converter" == simple
}
