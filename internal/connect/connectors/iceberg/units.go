package iceberg

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/drivers/parquet"
)

// A date or time that goes to a numeric or string column is stored as a bare number. So that a column
// never mixes units, the table records them: docs/formats/iceberg-properties.md.

const (
	unitsProperty = "kafka.connect.column-units"
	// noUnit is the unit of a value that is not a count of time.
	noUnit = "none"
)

// units holds the units of columns by field id.
type units map[int]string

func unitOf(s *connect.Schema) string {
	switch s.Logical() {
	case connect.Date:
		return "date-days"
	case connect.Time:
		return "time-ms"
	case connect.Timestamp:
		return "timestamp-ms"
	}
	name, found := strings.CutPrefix(s.Name(), "io.debezium.time.")
	if !found || s.Type() > connect.Float64 || name == "Year" {
		return noUnit
	}
	if name == "Date" {
		return "date-days"
	}
	if rest, micro := strings.CutPrefix(name, "Micro"); micro {
		return strings.ToLower(rest) + "-us"
	}
	if rest, nano := strings.CutPrefix(name, "Nano"); nano {
		return strings.ToLower(rest) + "-ns"
	}
	return strings.ToLower(name) + "-ms"
}

func (m *metadata) units() (units, error) {
	var byUnit map[string][]int
	if err := json.Unmarshal([]byte(cmp.Or(m.Properties[unitsProperty], "{}")), &byUnit); err != nil {
		return nil, connect.Fatal(fmt.Errorf("the property %s is malformed: %w", unitsProperty, err))
	}
	all := units{}
	for unit, ids := range byUnit {
		for _, id := range ids {
			all[id] = unit
		}
	}
	return all, nil
}

func (u units) property() string {
	byUnit := map[string][]int{}
	for _, id := range sorting.Keys(u) {
		byUnit[u[id]] = append(byUnit[u[id]], id)
	}
	return jsonText(byUnit)
}

// visitUnits calls visit for each numeric or string column under f, with the part of s that goes to it.
func (c *connector) visitUnits(f *parquet.Field, path string, s *connect.Schema, visit func(*parquet.Field, string, *connect.Schema)) {
	switch {
	case f.Kind == parquet.Struct && s.Type() == connect.Struct:
		for _, field := range s.Fields() {
			if i := c.find(f.Fields, field.Name); i >= 0 {
				c.visitUnits(&f.Fields[i], path+"."+field.Name, field.Schema, visit)
			}
		}
	case f.Kind == parquet.List && s.Type() == connect.Array:
		c.visitUnits(&f.Fields[0], path, s.Values(), visit)
	case f.Kind == parquet.Map && s.Type() == connect.Map:
		c.visitUnits(&f.Fields[0], path, s.Keys(), visit)
		c.visitUnits(&f.Fields[1], path, s.Values(), visit)
	case f.Kind >= parquet.Int32 && f.Kind <= parquet.String, f.Kind == parquet.Decimal:
		visit(f, strings.TrimPrefix(path, "."), s)
	}
}

// newUnits returns the units that rows of s give to columns which have none yet. It rejects a schema
// that has another unit than its column.
func (t *table) newUnits(s *connect.Schema) (units, error) {
	known, err := t.loaded.Metadata.units()
	if err != nil {
		return nil, err
	}
	maps.Copy(known, t.units)
	added := units{}
	t.sink.visitUnits(&parquet.Field{Kind: parquet.Struct, Fields: t.layout.schema.fields}, "", s, func(f *parquet.Field, path string, s *connect.Schema) {
		unit := unitOf(s)
		has := known[f.ID]
		if has == "" && unit != noUnit && t.predates(f, s) {
			has = "unknown"
		}
		if has == "" {
			added[f.ID] = unit
		} else if has != unit {
			err = badRecord{fmt.Errorf("the column %q would mix units of time: it has %q, and the record has %q; convert the field with a transform, "+
				"or replace the column by one of a date or time type; if the numbers mean the same, stop the connector and list the field id %d under %q in the table property %s",
				path, has, unit, f.ID, unit, unitsProperty)}
		}
	})
	return added, err
}

// predates reports whether the sink may have created the column f and filled it, but not for times of the
// schema s, which would have given it another type.
func (t *table) predates(f *parquet.Field, s *connect.Schema) bool {
	if len(t.loaded.Metadata.Snapshots) == 0 || (!t.sink.autoCreate && !t.sink.evolve) {
		return false
	}
	return f.Kind == parquet.String || (f.Kind == parquet.Int32 && s.Type() == connect.Int64)
}

// commitProperties returns the properties that an attempt sets. It fails if another task has given a
// column another unit since this one wrote to it.
func (c *commit) commitProperties() (map[string]string, error) {
	all, err := c.loaded.Metadata.units()
	if err != nil {
		return nil, err
	}
	properties := maps.Clone(c.after)
	before := len(all)
	for id, unit := range c.units {
		if other := all[id]; other != "" && other != unit {
			return nil, fmt.Errorf("the column with the id %d now has the unit %q and not %q", id, other, unit)
		}
		all[id] = unit
	}
	if len(all) > before {
		properties[unitsProperty] = all.property()
	}
	return properties, nil
}
