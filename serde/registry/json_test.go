package registry_test

import (
	"testing"

	"barnabas/serde/registry"
)

func TestAWrongFormatIsReadButNotWritten(t *testing.T) {
	s := must(registry.JSONSchema[string](t.Context(), start(t).client(t), `{"type":"string","format":"date-time"}`))
	header := must(s.Append(site("times"), nil, "2025-01-31T12:00:00Z"))[:5]
	_, err := s.Append(site("times"), nil, "yesterday")
	wantError(t, err, "date-time", false)
	wantEqual(t, must(s.Decode(site("times"), append(header, `"yesterday"`...))), "yesterday")
}
