package jdbc

import (
	"context"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/jdbc/dialect"
	"barnabas/internal/connect/convert/textvalue"
)

// Change capture turns an update of a primary key into a delete and an insert, and marks them with these headers. In
// a parent table the delete would run the ON DELETE actions of its children, where the source has run ON UPDATE. So
// the sink first changes the row's key. The delete then finds nothing, and the insert becomes an update.
const newKeyHeader, oldKeyHeader = "__debezium.newkey", "__debezium.oldkey"

func headerOf(r *connect.Record, name string) (value connect.Value, found bool) {
	at := slices.IndexFunc(r.Headers, func(h connect.Header) bool { return h.Key == name })
	if at < 0 {
		return value, false
	}
	return r.Headers[at].Value, true
}

// newKeyOf returns the values to which a delete changes the key of a parent row, or nil.
func (s *sink) newKeyOf(ctx context.Context, r *connect.Record, p *plan) (key []connect.Value, err error) {
	if !p.delete || s.insertMode != "upsert" {
		return nil, nil
	}
	if _, found := headerOf(r, newKeyHeader); !found {
		return nil, nil
	}
	shape, err := s.shapeOf(ctx, r)
	if shape == nil || !shape.table.IsParent() {
		return nil, err
	}
	for i := range p.fields {
		f := &p.fields[i]
		value, ok := newValueOf(r, f)
		if !ok || f.column.AlwaysIdentity {
			return nil, nil
		}
		key = append(key, value)
	}
	return key, nil
}

// newValueOf reads a field of the new key. The default header converter writes no schema, and guesses types when it
// reads, so the header's text is read with the schema of the old key. Another converter may have kept the type.
func newValueOf(r *connect.Record, f *field) (connect.Value, bool) {
	name := f.name
	if f.origin == fromKeyField { // Debezium's sink names a field after its column.
		name = r.Key.Schema().Fields()[f.index].Name
	}
	for _, h := range r.Origin.Headers {
		if h.Key != newKeyHeader {
			continue
		}
		if value, ok := textvalue.ParseField(string(h.Value), name, f.schema); ok {
			return value, true
		}
	}
	header, _ := headerOf(r, newKeyHeader)
	value, _ := header.Get(name)
	if value.IsNull() || value.Logical() != f.schema.Logical() {
		return value, false
	}
	return value, value.Type() == f.schema.Type() || max(value.Type(), f.schema.Type()) <= connect.Int64
}

// changeKey queues the update of a row's key. It changes nothing if a row has the new key, as when the records are repeated.
func (w *statementWriter) changeKey(ctx context.Context, r row) error {
	if err := w.flush(ctx, len(w.params)); err != nil {
		return err
	}
	p := r.plan
	var oldKey, newKey []dialect.Param
	for i := range p.fields {
		f := &p.fields[i]
		from, err := w.encodeField(r.record, i, f.of(r.record))
		if err != nil {
			return blame(r.record, f.misfit(err))
		}
		to, err := w.encodeField(r.record, i, r.newKey[i])
		if err != nil {
			return blame(r.record, f.misfit(err))
		}
		oldKey = append(oldKey, from)
		newKey = append(newKey, to)
	}
	count := 0
	list := func(separator string, isCompared bool) string {
		var terms []string
		for i, name := range w.quoteColumns(p.fields) {
			var compared *dialect.Column
			if isCompared {
				compared = &p.fields[i].column
			}
			count++
			terms = append(terms, name+" = "+w.dialect.Placeholder(count, compared))
		}
		return strings.Join(terms, separator)
	}
	table := p.table.Quoted(w.db.Dialect)
	sql := "UPDATE " + table + " SET " + list(", ", false)
	sql += " WHERE " + list(" AND ", true)
	// MySQL lets an update read its own table only through a derived table that it has to materialize.
	sql += " AND NOT EXISTS (SELECT 1 FROM (SELECT 1 FROM " + table + " WHERE " + list(" AND ", true) + " LIMIT 1) taken)"
	w.sent = append(w.sent, sentStatement{plan: p, verb: dialect.VerbDelete, rows: 1, record: r.record})
	return w.conn.Queue(ctx, sql, slices.Concat(newKey, oldKey, newKey))
}
