package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// The kinds of a cell, as pgoutput names them.
const (
	cellText      = 't'
	cellNull      = 'n'
	cellUnchanged = 'u'
)

// cell is a value in PostgreSQL's text format.
type cell struct {
	kind byte
	text []byte
}

// relation converts the rows of a table.
type relation struct {
	*cdc.Table
	attributes []attribute
	key        []string
	plans      []columnPlan
}

// columnPlan is the zero value for a column that events do not use.
type columnPlan struct {
	parse parser
	// absent stands for a null, which in a required column means that the log omits the value.
	absent connect.Value
	// unchanged is the placeholder for a TOAST value, or null. If standsIn is set, it is the stand-in, also if it is null.
	unchanged connect.Value
	standsIn  bool
}

// coversUnchanged reports whether an event can do without an unchanged TOAST value.
func (p *columnPlan) coversUnchanged() bool { return p.standsIn || !p.unchanged.IsNull() }

func (s *source) newRelation(ctx context.Context, conn *session, id cdc.TableID, attributes []attribute, key []string) (*relation, error) {
	r := &relation{attributes: attributes, key: key, plans: make([]columnPlan, len(attributes))}
	columns := make([]cdc.Column, len(attributes))
	for i, a := range attributes {
		t, err := s.types.columnType(ctx, conn, a)
		if err != nil {
			return nil, err
		}
		columns[i], r.plans[i] = s.types.column(a, t)
	}
	relatives, err := s.partitionRelatives(ctx, conn, id)
	if err != nil {
		return nil, err
	}
	r.Table, err = s.emitter.NewTable(id, columns, key, relatives...)
	if err != nil {
		return nil, err
	}
	for i := range r.plans {
		if !r.Needs(i) {
			r.plans[i] = columnPlan{}
		}
		if r.Masks(i) {
			r.plans[i].unchanged = connect.Value{} // no consumer would recognize a masked placeholder
		}
	}
	if !s.SendsPlaceholder {
		r.useStandIns()
	}
	return r, nil
}

// partitionRelatives returns the names of a table's partitions and of the tables of which it is one, if masks need them.
// The publication decides under which of these names a row is captured, and a mask for any of them means that row.
func (s *source) partitionRelatives(ctx context.Context, conn *session, id cdc.TableID) ([]string, error) {
	if !s.HidesColumns() {
		return nil, nil
	}
	rows, err := conn.query(ctx, `WITH RECURSIVE self AS (SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
			WHERE nspname = `+literal(id.Namespace)+` AND relname = `+literal(id.Name)+` AND (relispartition OR relkind = 'p')),
		below AS (TABLE self UNION SELECT inhrelid FROM below JOIN pg_inherits ON inhparent = below.oid)
		SELECT nspname || '.' || relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE c.oid IN (TABLE below UNION SELECT relid::oid FROM self, pg_partition_ancestors(self.oid) EXCEPT TABLE self)`)
	return slices.Concat(rows...), err
}

// loggedColumns keeps the columns that the publication sends.
func (s *source) loggedColumns(t *table, attributes []attribute) []attribute {
	return slices.DeleteFunc(attributes, func(a attribute) bool {
		return slices.Contains(t.omitted, a.name) || (a.generated && (s.version < 180000 || !t.published))
	})
}

// selectList has an expression for each column, so that positions stay the same. Columns that
// events do not use are not read, and the user needs no privilege on them.
func (r *relation) selectList(more ...string) string {
	var list []string
	for i, a := range r.attributes {
		if r.plans[i].parse == nil {
			list = append(list, "NULL")
		} else {
			list = append(list, quote(a.name))
		}
	}
	return strings.Join(append(list, more...), ", ")
}

// convert parses a row. The result may refer to the cells' text.
func (r *relation) convert(e *cdc.Emitter, s *cdc.Scratch, cells []cell) ([]connect.Value, error) {
	row := s.Values(len(r.plans))
	for i := range r.plans {
		plan := &r.plans[i]
		c := &cells[i]
		var err error
		switch {
		case plan.parse == nil:
		case c.kind == cellText:
			row[i], err = plan.parse(s, c.text)
		case c.kind == cellNull:
			row[i] = plan.absent
		case !plan.coversUnchanged():
			return nil, connect.Fatal(fmt.Errorf("the log omits the unchanged TOAST value of the key column %s.%s, and it cannot be read from the table; "+
				"set REPLICA IDENTITY FULL on the table and take a new snapshot", r.ID, r.attributes[i].name))
		default:
			row[i] = plan.unchanged
		}
		if err != nil {
			if err := e.Unconvertible(r.Table, i, err); err != nil {
				return nil, err
			}
			row[i] = connect.Value{}
		}
	}
	return row, nil
}

// copyCells appends the values of a query's row, which the driver will overwrite, to dst.
func copyCells(dst []cell, s *cdc.Scratch, values [][]byte) []cell {
	for _, value := range values {
		if value == nil {
			dst = append(dst, cell{kind: cellNull})
		} else {
			dst = append(dst, cell{kind: cellText, text: s.Copy(value)})
		}
	}
	return dst
}
