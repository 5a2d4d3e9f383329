package convert

import (
	"strings"
	"testing"

	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

func TestAWrongFormatIsReadButNotWritten(t *testing.T) {
	r := startRegistry(t)
	s := r.register("times-value", schemas.JSON, `{"type":"string","format":"date-time"}`)
	c := r.converter("JsonSchema", "json.fail.invalid.schema=true", "auto.register.schemas=false", "use.latest.version=true")
	value, err := c.Decode(topic("times"), append(registryclient.AppendHeader(nil, s.ID), `"yesterday"`...))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Append(topic("times"), nil, value); err == nil || !strings.Contains(err.Error(), "not valid by schema") {
		t.Errorf("writing gives %v", err)
	}
}
