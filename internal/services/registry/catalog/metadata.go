package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/tags"
)

// reservedProperty is the metadata property that lists field names which must not be used.
const reservedProperty = "confluent:reserved"

// maxReservedProblems bounds the reasons about reserved fields in one response.
const maxReservedProblems = 50

func sortedSet(items []string) []string { return slices.Compact(sorting.Sorted(slices.Values(items))) }

func (m *Metadata) property(name string) string {
	if m == nil {
		return ""
	}
	return m.Properties[name]
}

// mergeMetadata returns new metadata in which a later layer replaces the tags of a path and the
// value of a property, and adds sensitive names. It is nil if all layers are.
func mergeMetadata(layers ...*Metadata) (merged *Metadata) {
	for _, layer := range layers {
		if layer == nil {
			continue
		}
		if merged == nil {
			merged = &Metadata{Tags: map[string][]string{}, Properties: map[string]string{}}
		}
		for path, names := range layer.Tags {
			merged.Tags[path] = append([]string{}, sortedSet(names)...)
		}
		maps.Copy(merged.Properties, layer.Properties)
		merged.Sensitive = sortedSet(slices.Concat(merged.Sensitive, layer.Sensitive))
	}
	return merged
}

// inherit gives a definition the metadata and rules of a new version: its own or else those of the
// last live version, above the defaults and below the overrides.
func (d *Definition) inherit(settings Settings, live []*Version) {
	if len(live) > 0 && d.Metadata == nil {
		d.Metadata = live[len(live)-1].Metadata
	}
	if len(live) > 0 && absent(d.RuleSet) {
		d.RuleSet = live[len(live)-1].RuleSet
	}
	d.Metadata = mergeMetadata(settings.DefaultMetadata, d.Metadata, settings.OverrideMetadata)
	d.RuleSet = mergeRules(mergeRules(settings.DefaultRuleSet, d.RuleSet), settings.OverrideRuleSet)
}

// InheritsAnnotations reports whether a version that is to be added has the metadata and rules that it would
// get from a request without any.
func (s *Snapshot) InheritsAnnotations(v *Version) bool {
	var plain Definition
	plain.inherit(s.ConfigInScope(v.Subject).Settings, s.Versions(v.Subject, Live))
	return plain.annotations() == v.annotations()
}

// setVersionProperty writes the number of a version into its metadata.
func (d *Definition) setVersionProperty(number int32) {
	d.Metadata = mergeMetadata(d.Metadata, &Metadata{Properties: map[string]string{versionProperty: strconv.Itoa(int(number))}})
}

// reserved returns the sorted names of the reserved fields.
func (m *Metadata) reserved() (names []string) {
	for name := range strings.SplitSeq(m.property(reservedProperty), ",") {
		if trimmed := strings.TrimSpace(name); trimmed != "" {
			names = append(names, trimmed)
		}
	}
	return sortedSet(names)
}

// reservedFieldProblems implements validateFields for a schema that is to follow versions.
func (c *candidate) reservedFieldProblems(versions []*Version) (problems []string, err error) {
	fields, err := tags.TopLevelFields(c.schemaType(), c.schema.Text())
	if err != nil {
		return nil, invalidSchema("%v", err)
	}
	reserved := c.Metadata.reserved()
	for _, name := range sortedSet(fields) {
		if c.Type == schemas.JSON && strings.HasPrefix(name, "$$") {
			return nil, invalidSchema("with validateFields, the property %.300q must not begin with $$", name)
		}
		if _, found := slices.BinarySearch(reserved, name); found {
			problems = append(problems, fmt.Sprintf("the field %.300q is reserved by %s", name, reservedProperty))
		}
	}
	if len(versions) > 0 {
		last := versions[len(versions)-1]
		for _, name := range last.Metadata.reserved() {
			if _, found := slices.BinarySearch(reserved, name); !found {
				problems = append(problems, fmt.Sprintf("version %d reserves the field %.300q, and %s no longer lists it", last.Version, name, reservedProperty))
			}
		}
	}
	return problems[:min(len(problems), maxReservedProblems)], nil
}
