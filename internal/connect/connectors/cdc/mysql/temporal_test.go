package mysql

import (
	"testing"

	"barnabas/internal/connect/connectors/cdc"
)

func TestNullableTimestampHasNoDefaultForTheCurrentTime(t *testing.T) {
	for definition, hasDefault := range map[string]bool{
		"timestamp null default current_timestamp":     false,
		"timestamp(3) null default now(3)":             false,
		"timestamp null default '2020-01-01 00:00:00'": true,
		"timestamp not null default current_timestamp": true,
		"datetime null default current_timestamp":      true,
	} {
		p := must(offline(t).newPlan(cdc.TableID{Namespace: "d", Name: "t"}, tableOf("a "+definition), nil))
		if p.Columns[0].Schema.Default().IsNull() == hasDefault {
			t.Errorf("%s: want a default: %v", definition, hasDefault)
		}
	}
}
