package postgres

import (
	"fmt"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// ReadRow implements cdc.RowReader for the change in s.after.
func (s *stream) ReadRow(row []connect.Value, key, columns []int) error {
	t := s.changed
	q := rowQuery{from: t.place()}
	for _, i := range key {
		q.key = append(q.key, t.attributes[i].name)
	}
	for _, i := range columns {
		q.list = append(q.list, quote(t.attributes[i].name))
		q.condition += " AND " + hasType(t.attributes[i])
	}
	result, err := s.selectRow(s.lifetime, t, q)
	switch {
	case err != nil:
		return err
	case result.Err != nil:
		return s.explain(result.Err)
	case len(result.Rows) != 1:
		return connect.Fatal(cdc.ErrNoRow)
	}
	for at, text := range result.Rows[0] {
		i := columns[at]
		if text == nil {
			// If NOT NULL has been dropped since the change, the field cannot be null and keeps its placeholder.
			if !t.relation.attributes[i].required {
				row[i] = connect.Value{}
			}
			continue
		}
		value, err := t.relation.plans[i].parse(&s.scratch, text)
		if err != nil {
			return connect.Fatal(fmt.Errorf("the value of %s cannot be converted: %w", t.attributes[i].name, err))
		}
		row[i] = value
	}
	return nil
}
