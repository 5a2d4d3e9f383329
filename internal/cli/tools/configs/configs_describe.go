package configs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// describeEntities prints the configuration of one entity, or of all of its kind. With all it
// includes the values that are not set on the entity itself.
func describeEntities(a *tool.Admin, e entity, all, asJSON bool) error {
	names, err := selectedNames(a, e, all)
	if err != nil {
		return err
	}
	described, err := describe(a, e.kind, names)
	if e.named && all && len(described) == 0 {
		if !asJSON {
			printEntity(a.IO, e.kind, e.name, nil, all)
		}
		return cmp.Or(err, tool.CodeFailure(kafka.ErrUnknownTopicOrPartition, fmt.Sprintf("The topic '%s' does not exist.", e.name)))
	}
	out := []entityJSON{}
	for _, name := range names {
		rows, ok := described[name]
		if !ok {
			continue
		}
		own := e.kind.own
		if name == "" {
			own = "DYNAMIC_DEFAULT_BROKER_CONFIG"
		}
		rows = slices.DeleteFunc(rows, func(r client.ConfigEntry) bool { return !all && sourceName(r.Source) != own })
		if asJSON {
			out = append(out, entityInJSON(e.kind.plural, name, rows))
		} else {
			printEntity(a.IO, e.kind, name, rows, all)
		}
	}
	switch {
	case err != nil:
		return err
	case asJSON:
		return tool.PrintJSON(a.IO, out)
	case e.named && len(described) == 0:
		a.IO.Printf("The %s '%s' doesn't exist and doesn't have dynamic config.\n", e.kind.singular, e.name)
	}
	return nil
}

// selectedNames returns no name for an entity that does not exist, except with all: then a
// missing topic or a broker that is down is an error, and a group shows its defaults.
func selectedNames(a *tool.Admin, e entity, all bool) ([]string, error) {
	if !e.named {
		return entityNames(a, e.kind)
	}
	if all {
		return []string{e.name}, checkNode(a, e)
	}
	if found, err := exists(a, e); err != nil || !found {
		return nil, err
	}
	return []string{e.name}, nil
}

// describe returns the configurations of entities, each sorted by key, also if some failed.
// It skips topics that have been deleted since they were listed.
func describe(a *tool.Admin, kind entityKind, names []string) (map[string][]client.ConfigEntry, error) {
	resources := make([]client.ConfigResource, len(names))
	for i, name := range names {
		resources[i] = kind.named(name)
	}
	described, err := a.DescribeConfigs(a.IO.Context, resources...)
	byName := map[string][]client.ConfigEntry{}
	for i, name := range names {
		if rows, ok := described[resources[i]]; ok {
			sorting.SortFunc(rows, func(x, y client.ConfigEntry) int { return strings.Compare(x.Name, y.Name) })
			byName[name] = rows
		}
	}
	return byName, tool.IgnoreUnknownTopics(err)
}

// sourceName returns the name that Apache Kafka's tools print for the source of a value.
func sourceName(source string) string {
	if source == "CLIENT_METRICS_CONFIG" || source == "GROUP_CONFIG" {
		return "DYNAMIC_" + source
	}
	return source
}

func printEntity(o tool.IO, kind entityKind, name string, rows []client.ConfigEntry, all bool) {
	switch {
	case name == "":
		o.Printf("Default configs for %s in the cluster are:\n", kind.plural)
	case all:
		o.Printf("All configs for %s %s are:\n", kind.singular, name)
	default:
		o.Printf("Dynamic configs for %s %s are:\n", kind.singular, name)
	}
	for _, r := range rows {
		var synonyms []string
		for _, s := range r.Synonyms {
			synonyms = append(synonyms, fmt.Sprintf("%s:%s=%s", sourceName(s.Source), s.Name, tool.OrNull(s.Value)))
		}
		o.Printf("  %s=%s sensitive=%v synonyms={%s}\n", r.Name, tool.OrNull(valueOf(r)), r.Sensitive, strings.Join(synonyms, ", "))
	}
}

func valueOf(c client.ConfigEntry) *string {
	if c.Null {
		return nil
	}
	return &c.Value
}
