package mysql

import (
	"fmt"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/connectors/cdc/mysql/binlog"
	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
)

// schemaTopic writes the events of include.schema.changes.
type schemaTopic struct {
	config                                       *Connector
	emitter                                      *cdc.Emitter
	key, value, change, table, column, nameArray *connect.Schema
	scratch                                      cdc.Scratch
}

type schemaChange struct {
	kind      ddl.Kind
	id        cdc.TableID
	statement string
	table     *ddl.Table // nil if it is dropped or not known
	marker    string     // source.snapshot
}

func newSchemaTopic(c *Connector, emitter *cdc.Emitter) *schemaTopic {
	const text, number, flag = connect.String, connect.Int32, connect.Boolean
	t := &schemaTopic{config: c, emitter: emitter}
	list := func(name string, of *connect.Schema) connect.Field {
		return connect.Field{Name: name, Schema: connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Values: of})}
	}
	t.nameArray = connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Optional: true, Values: connect.Primitive(text, false)})
	t.column = cdc.NamedStruct("io.debezium.connector.schema.Column", cdc.Required("name", text), cdc.Required("jdbcType", number), cdc.Optional("nativeType", number),
		cdc.Required("typeName", text), cdc.Optional("typeExpression", text), cdc.Optional("charsetName", text), cdc.Optional("length", number), cdc.Optional("scale", number),
		cdc.Required("position", number), cdc.Optional("optional", flag), cdc.Optional("autoIncremented", flag), cdc.Optional("generated", flag),
		cdc.Optional("comment", text), cdc.Optional("defaultValueExpression", text), connect.Field{Name: "enumValues", Schema: t.nameArray})
	t.table = connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Optional: true, Name: "io.debezium.connector.schema.Table", Version: 1, Fields: []connect.Field{
		cdc.Optional("defaultCharsetName", text), {Name: "primaryKeyColumnNames", Schema: t.nameArray}, list("columns", t.column), cdc.Optional("comment", text)}})
	t.change = cdc.NamedStruct("io.debezium.connector.schema.Change", cdc.Required("type", text), cdc.Required("id", text), connect.Field{Name: "table", Schema: t.table})
	t.key = cdc.NamedStruct("io.debezium.connector."+c.name+".SchemaChangeKey", cdc.Required("databaseName", text))
	t.value = cdc.NamedStruct("io.debezium.connector."+c.name+".SchemaChangeValue", connect.Field{Name: "source", Schema: emitter.SourceSchema()},
		cdc.Required("ts_ms", connect.Int64), cdc.Optional("databaseName", text), cdc.Optional("schemaName", text), cdc.Optional("ddl", text), list("tableChanges", t.change))
	return t
}

// emit writes an event with the emitter's Source. All go to partition 0, which keeps their order.
func (t *schemaTopic) emit(b connect.Batch, c schemaChange) error {
	s := &t.scratch
	s.Reset()
	var changes []connect.Value
	if c.id.Name != "" {
		kind := [...]string{ddl.Create: "CREATE", ddl.Alter: "ALTER", ddl.Drop: "DROP"}[c.kind]
		id := `"` + c.id.Namespace + `"."` + c.id.Name + `"`
		changes = append(changes, s.Struct(t.change, connect.StringValue(kind), connect.StringValue(id), t.tableValue(c.table)))
	}
	database := connect.StringValue(c.id.Namespace)
	return t.emitter.Add(b, connect.Record{Topic: t.emitter.SchemaChangeTopic(), Partition: new(int32), Key: s.Struct(t.key, database), Headers: t.emitter.ContextHeaders(),
		Value: s.Struct(t.value, t.emitter.SourceValue(s, c.marker), connect.Int64Value(time.Now().UnixMilli()), database, connect.Value{},
			connect.StringValue(c.statement), connect.ArrayValue(nil, changes))})
}

func textOrNull(text string) connect.Value {
	if text == "" {
		return connect.Value{}
	}
	return connect.StringValue(text)
}

func numberOrNull(n int) connect.Value {
	if n < 0 {
		return connect.Value{}
	}
	return connect.Int32Value(int32(n))
}

func (t *schemaTopic) comment(text string) connect.Value {
	if !t.config.common.Comments {
		return connect.Value{}
	}
	return textOrNull(text)
}

func (t *schemaTopic) tableValue(table *ddl.Table) connect.Value {
	if table == nil {
		return connect.Value{}
	}
	var key, columns []connect.Value
	for _, name := range table.Key {
		key = append(key, connect.StringValue(name))
	}
	for i := range table.Columns {
		columns = append(columns, t.columnValue(&table.Columns[i], i+1))
	}
	return t.scratch.Struct(t.table, textOrNull(table.Charset), connect.ArrayValue(t.nameArray, key), connect.ArrayValue(nil, columns), t.comment(table.Comment))
}

func (t *schemaTopic) columnValue(c *ddl.Column, position int) connect.Value {
	var fallback, labels connect.Value
	switch c.DefaultKind {
	case ddl.NowDefault:
		fallback = connect.StringValue(epoch)
	case ddl.HexDefault:
		fallback = connect.StringValue(fmt.Sprintf("0x%X", c.Default))
	case ddl.TextDefault, ddl.BitsDefault:
		fallback = connect.TextValue(appendValidUTF8(nil, []byte(c.Default)))
	}
	if c.Labels != nil {
		quoted := t.scratch.Values(len(c.Labels))
		for i, label := range c.Labels {
			quoted[i] = connect.StringValue("'" + strings.ReplaceAll(label, "'", "''") + "'")
		}
		labels = connect.ArrayValue(t.nameArray, quoted)
	}
	name := connect.StringValue(typeName(c))
	generated := connect.BoolValue(c.AutoIncrement)
	return t.scratch.Struct(t.column, connect.StringValue(c.Name), connect.Int32Value(jdbcType(c)), connect.Value{}, name, name, textOrNull(c.Charset),
		numberOrNull(typeLength(c)), numberOrNull(c.Scale), numberOrNull(position), connect.BoolValue(c.Nullable), generated, generated, t.comment(c.Comment), fallback, labels)
}

// jdbcType returns the constant of java.sql.Types that Debezium reports.
func jdbcType(c *ddl.Column) int32 {
	const other = 1111
	t := storage(c.Type)
	code, found := map[binlog.Type]int32{binlog.Bit: -7, binlog.Tiny: -6, binlog.LongLong: -5, binlog.Char: 1, binlog.Enum: 1, binlog.Set: 1,
		binlog.Decimal: 3, binlog.Int24: 4, binlog.Long: 4, binlog.Year: 4, binlog.Short: 5, binlog.Float: 6, binlog.Double: 8, binlog.VarChar: 12,
		binlog.Blob: 12, binlog.Date: 91, binlog.Time: 92, binlog.DateTime: 93, binlog.Timestamp: 2014}[t]
	switch {
	case c.Type == "BINARY":
		return -2
	case c.Type == "VARBINARY":
		return -3
	case t == binlog.Blob && !c.IsText():
		return 2004
	case !found || (t == binlog.Char && !c.IsText()):
		return other
	}
	return code
}

// emitDefinitions emits the statements that rebuild the captured tables, as Debezium's snapshot does.
func (n *snapshot) emitDefinitions(b connect.Batch) (err error) {
	emit := func(c schemaChange) {
		c.marker = "true"
		if err == nil {
			n.setSource(c.id, n.began)
			err = n.schemaTopic.emit(b, c)
		}
	}
	settings := n.server.settings
	emit(schemaChange{statement: fmt.Sprintf("SET character_set_server=%s, collation_server=%s", settings["character_set_server"], settings["collation_server"])})
	for _, id := range n.captured {
		emit(schemaChange{kind: ddl.Drop, id: id, statement: "DROP TABLE IF EXISTS " + quote(id.Namespace, id.Name)})
	}
	for i := 0; i < len(n.captured) && err == nil; i++ {
		id := n.captured[i]
		if i == 0 || n.captured[i-1].Namespace != id.Namespace {
			var options string
			options, err = n.conn.value("SELECT CONCAT(' CHARSET ', default_character_set_name, ' COLLATE ', default_collation_name) " +
				"FROM information_schema.schemata WHERE schema_name = " + literal(id.Namespace))
			name := quote(id.Namespace)
			for _, statement := range []string{"DROP DATABASE IF EXISTS " + name, "CREATE DATABASE " + name + options, "USE " + name} {
				emit(schemaChange{id: cdc.TableID{Namespace: id.Namespace}, statement: statement})
			}
		}
		if create := (schemaChange{kind: ddl.Create, id: id}); err == nil {
			create.statement, create.table, err = n.catalog.show(n.conn, id)
			emit(create)
		}
	}
	return err
}
