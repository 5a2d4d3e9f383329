package mongodb

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// version is the release of Debezium whose events the connector writes.
const version = "3.6.1.Final"

// The indexes of an envelope's fields.
const (
	beforeField = iota
	afterField
	descriptionField
	sourceField
	opField
	timeField
	transactionField
	envelopeFields
)

// events turns documents and changes into records.
type events struct {
	catalog
	editor  editor
	scratch cdc.Scratch
	// transaction describes that of the last change that was part of one.
	transaction struct {
		session         []byte
		number          int64
		sessionText, id string
		clusterTime     bson.Timestamp
		time            time.Time
	}
}

func newEvents(ctx context.Context, task connect.SourceTask, config *connector) *events {
	emitter := cdc.NewEmitter(ctx, task, &config.Config, cdc.Connector{Name: "mongodb", Version: version, SourceSchema: "io.debezium.connector.mongo.Source", SourceFields: []connect.Field{
		cdc.Required("collection", connect.String), cdc.Required("ord", connect.Int32),
		cdc.Optional("lsid", connect.String), cdc.Optional("txnNumber", connect.Int64), cdc.Optional("wallTime", connect.Int64),
	}})
	return &events{config: config, emitter: emitter, schemas: newSchemas(), known: map[string]*collection{}}
}

// read emits a document of a snapshot. The marker is the value of source.snapshot.
func (v *events) read(b connect.Batch, c *collection, document []byte, marker string) error {
	v.scratch.Reset()
	id := lookup(document, "_id")
	if id.Type == 0 { // in a view
		id.Type = bsoncore.TypeNull
	}
	from := &change{id: id, after: document}
	if err := v.checkIgnored(c, from); err != nil {
		return err
	}
	key, fields, err := v.convert(c, from)
	if err != nil {
		return v.unusable(c, err)
	}
	now := time.Now()
	v.setSource(c, now, -1)
	fields[sourceField] = v.emitter.SourceValue(&v.scratch, marker)
	fields[opField] = connect.StringValue("r")
	fields[timeField] = connect.Int64Value(now.UnixMilli())
	return v.add(b, c, key, connect.StructValue(c.envelope, fields))
}

// change emits an insert, an update, a delete with its tombstone, or a truncation.
func (v *events) change(b connect.Batch, c *collection, from *change) error {
	if err := v.checkIgnored(c, from); err != nil {
		return err
	}
	v.scratch.Reset()
	key, fields, err := v.convert(c, from)
	if err != nil {
		return v.unusable(c, err)
	}
	if err := v.setOrigin(c, from); err != nil {
		return v.unusable(c, err)
	}
	if err := v.enterTransaction(b, from); err != nil {
		return err
	}
	op := cmp.Or(from.op(), "t")
	fields[sourceField] = v.emitter.SourceValue(&v.scratch, "")
	fields[opField] = connect.StringValue(op)
	fields[timeField] = connect.Int64Value(time.Now().UnixMilli())
	fields[transactionField] = v.emitter.TransactionBlock(&v.scratch, c.name)
	err = v.add(b, c, key, connect.StructValue(c.envelope, fields))
	if err == nil && op == "d" && v.config.Tombstones() {
		err = v.add(b, c, key, connect.Value{})
	}
	return err
}

func (v *events) add(b connect.Batch, c *collection, key, value connect.Value) error {
	return v.emitter.Add(b, connect.Record{Topic: c.table.Topic(), Key: key, Value: value, Headers: v.emitter.ContextHeaders()})
}

// unusable returns nil if event.processing.failure.handling.mode drops the event.
func (v *events) unusable(c *collection, cause error) error {
	err := v.emitter.Unusable(c.table, fmt.Errorf("a document of %s cannot be converted: %w", c.name, cause))
	if errors.Is(err, cdc.ErrDropped) {
		return nil
	}
	return err
}

// convert returns the key, and the fields of an envelope in which those that come from documents are set.
func (v *events) convert(c *collection, from *change) (key connect.Value, fields []connect.Value, err error) {
	s := &v.scratch
	if from.id.Type != 0 {
		start := len(s.Buffer)
		s.Buffer, err = appendKeyText(s.Buffer, from.id)
		key = s.Struct(c.key, s.Text(start))
	}
	fields = s.Values(envelopeFields)
	if err == nil && from.before != nil {
		fields[beforeField], err = v.document(c, from.before)
	}
	if err == nil && from.after != nil {
		fields[afterField], err = v.document(c, from.after)
	}
	if err == nil && from.description != nil {
		fields[descriptionField], err = v.description(c, from.description)
	}
	return key, fields, err
}

func (v *events) document(c *collection, document []byte) (connect.Value, error) {
	s := &v.scratch
	start := len(s.Buffer)
	document, err := v.editor.document(c.rules, document)
	if err == nil {
		s.Buffer, err = appendDocumentText(s.Buffer, document)
	}
	return s.Text(start), err
}

func (v *events) description(c *collection, description []byte) (connect.Value, error) {
	s := &v.scratch
	fields := s.Values(3)
	var errs [3]error
	if removed := lookup(description, "removedFields"); removed.Type == bsoncore.TypeArray {
		fields[0], errs[0] = v.paths(c, removed.Data, v.schemas.names)
	}
	if updates := documentOf(lookup(description, "updatedFields")); updates != nil {
		start := len(s.Buffer)
		updates, errs[1] = v.editor.updates(c.rules, updates)
		if errs[1] == nil {
			s.Buffer, errs[1] = appendRelaxedText(s.Buffer, updates)
		}
		fields[1] = s.Text(start)
	}
	if truncated := lookup(description, "truncatedArrays"); truncated.Type == bsoncore.TypeArray {
		fields[2], errs[2] = v.paths(c, truncated.Data, v.schemas.truncations)
	}
	return connect.StructValue(v.schemas.description, fields), cmp.Or(errs[:]...)
}

// paths converts the removed fields or the truncated arrays, as the schema says. It returns null if the rules leave none.
func (v *events) paths(c *collection, array []byte, schema *connect.Schema) (connect.Value, error) {
	s := &v.scratch
	count := 0
	for e := elementsOf(array); e.next(); {
		count++
	}
	items := s.Values(count)[:0]
	e := elementsOf(array)
	for e.next() {
		name := textOf(e.value)
		if schema == v.schemas.truncations {
			name = textOf(lookup(documentOf(e.value), "field"))
		}
		name, kept := v.editor.name(c.rules, name)
		if !kept {
			continue
		}
		item := connect.TextValue(s.Copy(name))
		if schema == v.schemas.truncations {
			size, _ := lookup(documentOf(e.value), "newSize").AsInt32OK()
			item = s.Struct(v.schemas.truncation, item, connect.Int32Value(size))
		}
		items = append(items, item)
	}
	if len(items) == 0 {
		return connect.Value{}, e.err
	}
	return connect.ArrayValue(schema, items), e.err
}

func (v *events) setSource(c *collection, at time.Time, order int32) {
	source := &v.emitter.Source
	source.Time = at
	source.Database = c.table.ID.Namespace
	clear(source.Fields)
	source.Fields[0] = connect.StringValue(c.table.ID.Name)
	source.Fields[1] = connect.Int32Value(order)
}

// setOrigin is setSource for a change.
func (v *events) setOrigin(c *collection, from *change) error {
	source := &v.emitter.Source
	if from.clusterTime.IsZero() { // cursor.pipeline has removed it
		v.setSource(c, time.Now(), -1)
	} else {
		v.setSource(c, time.Unix(int64(from.clusterTime.T), 0), int32(from.clusterTime.I))
	}
	if from.wallTime != 0 {
		source.Time = time.UnixMilli(from.wallTime)
		source.Fields[4] = connect.Int64Value(from.wallTime)
	}
	if from.session == nil {
		return nil
	}
	x := &v.transaction
	if x.number != from.transaction || !bytes.Equal(x.session, from.session) {
		text, err := appendDocumentText(nil, from.session)
		if err != nil {
			return err
		}
		x.session = append(x.session[:0], from.session...)
		x.number = from.transaction
		x.sessionText = string(text)
		x.id = x.sessionText + ":" + strconv.FormatInt(x.number, 10)
	}
	x.clusterTime = from.clusterTime
	x.time = source.Time
	source.Fields[2] = connect.StringValue(x.sessionText)
	source.Fields[3] = connect.Int64Value(x.number)
	return nil
}

// enterTransaction emits the END and BEGIN events that precede a change.
func (v *events) enterTransaction(b connect.Batch, from *change) error {
	id := ""
	if from.session != nil {
		id = v.transaction.id
	}
	if id == v.emitter.OpenTransaction() {
		return nil
	}
	if err := v.emitter.End(b); err != nil || id == "" {
		return err
	}
	return v.emitter.Begin(b, id)
}

// endTransactionBefore emits the END event of the open transaction if the stream is past it. All
// changes of a transaction have one cluster time.
func (v *events) endTransactionBefore(b connect.Batch, reached bson.Timestamp) error {
	x := &v.transaction
	if x.clusterTime.IsZero() || !reached.After(x.clusterTime) {
		return nil
	}
	v.emitter.Source.Time = x.time
	return v.emitter.End(b)
}
