package backend

import (
	"cmp"
	"context"
	"path"

	"barnabas/client"
	"barnabas/internal/base/sorting"
)

// Setting is the effective value of a configuration key.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	// Source is Kafka's name for where the value is set, such as DYNAMIC_TOPIC_CONFIG.
	Source    string `json:"source"`
	Sensitive bool   `json:"sensitive"`
	ReadOnly  bool   `json:"readOnly"`
	// Inherited is the value that this one overrides, if there is one.
	Inherited *string `json:"inherited"`
}

// Settings returns the configuration of a resource, sorted by name.
func (s *Session) Settings(ctx context.Context, of client.ConfigResource) ([]Setting, error) {
	described, err := s.Admin.DescribeConfigs(ctx, of)
	if err != nil {
		return nil, err
	}
	settings := []Setting{}
	for _, d := range described[of] {
		setting := Setting{Name: d.Name, Value: d.Value, Source: d.Source, Sensitive: d.Sensitive, ReadOnly: d.ReadOnly}
		// Another key's value, such as log.retention.hours for retention.ms, may have another unit.
		if len(d.Synonyms) > 1 && !d.Sensitive && unitOf(d.Synonyms[1].Name) == unitOf(d.Name) {
			setting.Inherited = d.Synonyms[1].Value
		}
		settings = append(settings, setting)
	}
	sorting.SortFunc(settings, func(a, b Setting) int { return cmp.Compare(a.Name, b.Name) })
	return settings, nil
}

func unitOf(key string) string { return path.Ext(key) }
