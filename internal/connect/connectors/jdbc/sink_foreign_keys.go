package jdbc

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/connect/connectors/jdbc/dialect"
	"barnabas/internal/connect/convert/textvalue"
	"barnabas/internal/connect/drivers/dbconn"
	"barnabas/internal/connect/foreignkey"
)

const (
	// The foreign keys are read again after catalogLifetime, or after catalogCostFactor times the time that their
	// queries took if that is longer.
	catalogLifetime, catalogCostFactor = time.Minute, 100
	// emptinessLifetime is how long the sink remembers whether a parent table has rows.
	emptinessLifetime = time.Second
)

// relations caches what Relate needs.
type relations struct {
	shapes bounded.Map[planKey, *relatedShape]
	tables bounded.Map[dialect.TableName, []dialect.ForeignKey]
	// cascades is the result of Conn.Cascades, if hasCascades is set.
	cascades    [][2]string
	hasCascades bool
	// readAt is when the cache was last emptied, and cost how long its queries have taken since.
	readAt time.Time
	cost   time.Duration

	isEmpty   map[dialect.TableName]bool
	isEmptyAt time.Time
}

// relatedShape says where records of one shape have the columns of foreign keys.
type relatedShape struct {
	// plan has its table and its fields, but no columns.
	plan  *plan
	table foreignkey.Table
	// names has the keys that refer to the table, and parents its own. Both lack those whose columns the records lack.
	names, parents []reference
	// anyRow is foreignkey.Relation.AnyRow.
	anyRow []string
}

// reference is the fields with the columns of a foreign key.
type reference struct {
	parent dialect.TableName
	// prefix stands for the parent and its columns in the name of a row.
	prefix string
	fields []*field
}

// expire empties the cache once it is old, so that a running task learns of new foreign keys.
func (c *relations) expire(now time.Time) {
	if now.Sub(c.readAt) >= max(catalogLifetime, catalogCostFactor*c.cost) {
		*c = relations{readAt: now}
	}
}

// AllowOvertaking implements foreignkey.Sink.
func (s *sink) AllowOvertaking(limit func(next map[client.TopicPartition]int64, written []connect.Record)) {
	if s.offsets != nil {
		s.offsets.limit = limit
		s.offsets.written = map[client.TopicPartition]int64{}
	}
}

// Relate implements foreignkey.Sink.
func (s *sink) Relate(ctx context.Context, r *connect.Record) (*foreignkey.Relation, error) {
	shape, err := s.shapeOf(ctx, r)
	if shape == nil {
		return nil, s.explain(err)
	}
	p := shape.plan
	relation := &foreignkey.Relation{Table: &shape.table, AnyRow: shape.anyRow, Deletes: p.delete, Replaces: p.delete || s.insertMode != "insert"}
	_, relation.ChangesKey = headerOf(r, newKeyHeader)
	_, relation.FollowsKeyChange = headerOf(r, oldKeyHeader)
	var key []*field
	for i := range p.fields {
		f := &p.fields[i]
		if i < p.keys {
			key = append(key, f)
		} else if s.writer.unavailable(f.of(r)) {
			relation.Replaces = false
		}
	}
	relation.Row = s.nameRow(p.table.String(), key, r)
	for _, ref := range shape.names {
		if name := s.nameRow(ref.prefix, ref.fields, r); name != "" {
			relation.Names = append(relation.Names, name)
		}
	}
	if !p.delete {
		relation.Names = append(relation.Names, shape.anyRow...)
	}
	mayLeaveParent := !p.delete && s.insertMode != "insert" && len(shape.table.Parents) > 0
	relation.IsIrreplaceable = mayLeaveParent && (shape.table.IsParent() || !relation.Replaces)
	// A crash repeats the records that have overtaken another, which an upsert can bear. An insert cannot, so it overtakes
	// only where the load would otherwise never end.
	isRepeatable := s.insertMode == "upsert" && len(s.inputs.topics) != 1
	isTruncation := p.delete && relation.Row == ""
	relation.MayBeOvertaken = !isTruncation && (isRepeatable || shape.table.RefersToItself())
	for _, ref := range shape.parents {
		if name := s.nameRow(ref.prefix, ref.fields, r); name != "" {
			relation.Parents = append(relation.Parents, name, ref.prefix)
		}
	}
	return relation, nil
}

// nameRow returns "" if there is no field or one is null, since a foreign key with a null refers to no row.
func (s *sink) nameRow(prefix string, fields []*field, r *connect.Record) string {
	if len(fields) == 0 {
		return ""
	}
	text := append(make([]byte, 0, 128), prefix...)
	for _, f := range fields {
		value := s.nulls.Resolve(f.of(r))
		if value.IsNull() {
			return ""
		}
		text = textvalue.AppendLiteral(append(text, 0), value) // Append would drop the milliseconds of a time.
	}
	return string(text)
}

// shapeOf returns nil if no foreign key concerns a record's table. It also does for a record without a plan, whose
// write reports the reason. Unlike planFor, it changes no table, since the record's turn has not come.
func (s *sink) shapeOf(ctx context.Context, r *connect.Record) (*relatedShape, error) {
	key, e, ok := s.shapeKeyOf(r)
	if !ok {
		return nil, nil
	}
	if shape, found := bounded.Get(&s.relations.shapes, key); found {
		return shape, nil
	}
	var shape *relatedShape
	if p := s.draftPlan(key, r, e); p != nil {
		keys, err := s.foreignKeysOf(ctx, p)
		if err != nil {
			return nil, err
		}
		shape = s.newShape(p, keys)
	}
	key.variant = strings.Clone(key.variant)
	bounded.Put(&s.relations.shapes, key, shape, maxPlans)
	return shape, nil
}

// shapeKeyOf returns false for a record that changes no row. The key's variant is valid until the next call.
func (s *sink) shapeKeyOf(r *connect.Record) (key planKey, e event, ok bool) {
	if s.debezium == nil {
		key, err := s.planKeyOf(r)
		return key, e, err == nil
	}
	e, err := s.eventOf(r.Value)
	if err != nil || e.action == actionHeartbeat {
		return key, e, false
	}
	lacksKey := s.pkMode == "record_key" && r.Key.IsNull() && e.action != actionTruncate
	if skip, _ := s.skips(e); skip || lacksKey {
		return key, e, false
	}
	s.variant = s.appendVariant(s.variant[:0], r, e)
	key = planKey{topic: r.Topic, key: schemaOf(r.Key), delete: e.action != actionWrite, variant: connect.TextValue(s.variant).Text()}
	if e.action != actionDelete {
		key.value = r.Value.Schema()
	}
	return key, e, true
}

// draftPlan returns a plan without columns, or nil.
func (s *sink) draftPlan(key planKey, r *connect.Record, e event) (p *plan) {
	var err error
	switch {
	case s.debezium == nil:
		p, err = s.newPlan(key)
	case e.action == actionTruncate: // It is ordered like a delete.
		p = &plan{delete: true}
		p.table, err = s.tableFor(r.Topic, e)
	default:
		p, err = s.newDebeziumPlan(r, e)
	}
	if err != nil {
		return nil
	}
	return p
}

func (s *sink) foreignKeysOf(ctx context.Context, p *plan) ([]dialect.ForeignKey, error) {
	if keys, found := bounded.Get(&s.relations.tables, p.table); found {
		return keys, nil
	}
	start := time.Now()
	keys, err := s.conn.ForeignKeys(ctx, p.table)
	if err == nil {
		keys, err = s.addKeyOfOtherDatabases(ctx, p.table, keys)
	}
	s.relations.cost += time.Since(start)
	if err != nil && !isUnsupported(err) {
		return nil, err
	}
	if err != nil {
		s.writer.warnOnce(p, "the sink cannot read the foreign keys: "+s.db.Explain(err).Error(), "if the table has any, drop them, since topics have no common order")
	}
	bounded.Put(&s.relations.tables, p.table, keys, maxKnownTables)
	return keys, nil
}

// addKeyOfOtherDatabases adds a key without columns if a table of another database may refer to this one with an action.
// MySQL's catalog shows that only to a query that opens all tables, so the sink asks only if records choose the database.
func (s *sink) addKeyOfOtherDatabases(ctx context.Context, table dialect.TableName, keys []dialect.ForeignKey) ([]dialect.ForeignKey, error) {
	if s.traits.HasSchemas || table.Schema == s.defaultOffsetsTable().Schema {
		return keys, nil
	}
	c := &s.relations
	if !c.hasCascades {
		cascades, err := s.conn.Cascades(ctx)
		if err != nil {
			return keys, err
		}
		c.cascades = cascades
		c.hasCascades = true
	}
	isKnown := slices.ContainsFunc(keys, func(key dialect.ForeignKey) bool { return key.IsParent && key.HasAction })
	if isKnown || !slices.ContainsFunc(c.cascades, func(tables [2]string) bool { return strings.EqualFold(tables[1], table.Name) }) {
		return keys, nil
	}
	return append(keys, dialect.ForeignKey{IsParent: true, HasAction: true, Parent: table}), nil
}

func (s *sink) newShape(p *plan, keys []dialect.ForeignKey) *relatedShape {
	if len(keys) == 0 {
		return nil
	}
	shape := &relatedShape{plan: p}
	for _, key := range keys {
		if key.IsParent {
			shape.table.Name = key.Parent.String()
			shape.names = s.addReference(shape.names, p, key, key.ParentColumns)
			shape.table.HasActions = shape.table.HasActions || key.HasAction
		}
		if key.IsParent && !s.hasInKey(p, key.ParentColumns) && !slices.Contains(shape.anyRow, prefixOf(key)) {
			shape.anyRow = append(shape.anyRow, prefixOf(key))
		}
		if key.IsChild {
			shape.table.Parents = append(shape.table.Parents, key.Parent.String())
		}
		if key.IsChild && !p.delete {
			shape.parents = s.addReference(shape.parents, p, key, key.Columns)
		}
	}
	return shape
}

func prefixOf(key dialect.ForeignKey) string {
	return strconv.Quote(key.Parent.String()) + strings.ToLower(strings.Join(key.ParentColumns, ","))
}

// columnsOf returns columns that have only the names of a plan's fields.
func (s *sink) columnsOf(fields []field) []dialect.Column {
	columns := make([]dialect.Column, len(fields))
	for i := range fields {
		columns[i].Name = s.fold(fields[i].name)
	}
	return columns
}

// hasInKey reports whether the key of a plan has all of some columns.
func (s *sink) hasInKey(p *plan, columns []string) bool {
	key := s.columnsOf(p.fields[:p.keys])
	return !slices.ContainsFunc(columns, func(column string) bool { return dialect.FindColumn(key, column) < 0 })
}

// addReference adds the fields with some columns of a foreign key, unless the plan lacks one or the list has them.
func (s *sink) addReference(list []reference, p *plan, key dialect.ForeignKey, columns []string) []reference {
	fields := s.columnsOf(p.fields)
	ref := reference{parent: key.Parent, prefix: prefixOf(key)}
	for _, column := range columns {
		at := dialect.FindColumn(fields, column)
		if at < 0 {
			return list
		}
		ref.fields = append(ref.fields, &p.fields[at])
	}
	if slices.ContainsFunc(list, func(other reference) bool {
		return other.prefix == ref.prefix && slices.Equal(other.fields, ref.fields)
	}) {
		return list
	}
	return append(list, ref)
}

// noteViolation makes a foreignkey.Violation the cause of a refusal, if a foreign key has refused a single record. In a
// table with foreign keys, a unique index counts too: the row that is in the way may have a record that is still to come.
// failure is the server's error.
func (s *sink) noteViolation(ctx context.Context, records []connect.Record, failure, refused error) error {
	refusal, ok := errors.AsType[*connect.Refusal](refused)
	if !ok || len(records) != 1 || refusal.Certain || !refusal.ByContent {
		return refused
	}
	shape, err := s.shapeOf(ctx, &records[0])
	if err != nil {
		return s.explain(err)
	}
	// With a field of the source in the table's name, one topic can have several tables.
	v := &foreignkey.Violation{Err: refusal.Cause, Timeout: s.foreignKeyTimeout, InSameTopic: s.debezium != nil && len(s.debezium.sourceFields) > 0}
	if shape != nil || dbconn.ViolatesForeignKey(failure) {
		refusal.Cause = v
	}
	if shape == nil {
		return refused
	}
	v.InSameTopic = v.InSameTopic || shape.table.RefersToItself()
	for _, ref := range shape.parents {
		if ref.parent.String() == shape.table.Name || s.nameRow(ref.prefix, ref.fields, &records[0]) == "" {
			continue
		}
		isEmpty, err := s.isEmpty(ctx, ref.parent)
		if err != nil {
			return s.explain(err)
		}
		v.ParentIsEmpty = v.ParentIsEmpty || isEmpty
	}
	return refused
}

// isEmpty returns false for a table that the user may not read.
func (s *sink) isEmpty(ctx context.Context, table dialect.TableName) (bool, error) {
	c := &s.relations
	if time.Since(c.isEmptyAt) >= emptinessLifetime {
		c.isEmpty = map[dialect.TableName]bool{}
		c.isEmptyAt = time.Now()
	}
	if isEmpty, found := c.isEmpty[table]; found {
		return isEmpty, nil
	}
	rows, err := dialect.QueryAll(ctx, s.conn, "SELECT 1 FROM "+table.Quoted(s.db.Dialect)+" LIMIT 1")
	if err != nil && !isUnsupported(err) {
		return false, err
	}
	c.isEmpty[table] = err == nil && len(rows) == 0
	return c.isEmpty[table], nil
}
