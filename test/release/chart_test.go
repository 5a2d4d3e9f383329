package release

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// TestChartValuesAreKept describes the defaults of the Helm chart, and the values that its schema accepts.
func TestChartValuesAreKept(t *testing.T) {
	t.Parallel()
	expectFacts(t, "chart-values", func(t *testing.T) []string {
		var defaults, schema map[string]any
		check(t, yaml.Unmarshal(chartFile(t, "values.yaml"), &defaults))
		check(t, json.Unmarshal(chartFile(t, "values.schema.json"), &schema))
		return slices.Concat(chartDefaults("$", defaults), acceptedValues("$", schema, schema))
	})
}

func chartFile(t *testing.T, name string) []byte {
	data, err := os.ReadFile(filepath.Join(tree(t), "contrib", "helm", "barnabas", name))
	check(t, err)
	return data
}

func chartDefaults(path string, value any) (facts []string) {
	members, _ := value.(map[string]any)
	if len(members) == 0 {
		return []string{fmt.Sprintf("%s: default %q", path, fmt.Sprint(value))}
	}
	for name, member := range members {
		facts = append(facts, chartDefaults(path+"."+name, member)...)
	}
	return facts
}

// acceptedValues lists what a part of the JSON schema root allows. A value may gain a type, a choice or a
// member, and may become optional. Its minimum and its pattern must stay.
func acceptedValues(path string, part, root map[string]any) (facts []string) {
	if reference, ok := part["$ref"].(string); ok {
		target := root
		for name := range strings.SplitSeq(strings.TrimPrefix(reference, "#/"), "/") {
			target = target[name].(map[string]any)
		}
		return acceptedValues(path, target, root)
	}
	allowed := slices.Concat(listOf(part["type"]), listOf(part["enum"]))
	if len(allowed) == 0 {
		allowed = []any{"anything"}
	}
	for _, choice := range allowed {
		facts = append(facts, fmt.Sprintf("%s: may be %v", path, choice))
	}
	for kind, limit := range map[string]string{"integer": "minimum", "string": "pattern"} {
		if part["type"] == kind {
			facts = append(facts, fmt.Sprintf("%s: %s %v", path, limit, part[limit]))
		}
	}
	members, _ := part["properties"].(map[string]any)
	for name, member := range members {
		facts = append(facts, acceptedValues(path+"."+name, member.(map[string]any), root)...)
		if !slices.Contains(listOf(part["required"]), any(name)) {
			facts = append(facts, path+"."+name+": optional")
		}
	}
	if part["type"] == "object" && part["additionalProperties"] != false {
		facts = append(facts, path+": may have other members")
	}
	for keyword, suffix := range map[string]string{"items": "[]", "additionalProperties": ".*"} {
		if inner, ok := part[keyword].(map[string]any); ok {
			facts = append(facts, acceptedValues(path+suffix, inner, root)...)
		}
	}
	return facts
}

// listOf returns the elements of a keyword that has none, one or a list.
func listOf(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}
