package sink

import (
	"fmt"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/connect/convert/unavailable"
)

// placeholder is Debezium's default for a column whose value the database has not logged, because it did not change.
const placeholder = "__debezium_unavailable_value"

// isPlaceholder recognizes the form for each type of column.
func (d *draft) isPlaceholder(v value) bool {
	if v.document() == nil && v.array() == nil {
		return unavailable.Is(scalarOf(v), placeholder)
	}
	items := d.items[:0]
	for name, item := range document(v.data).fields() {
		if len(items) > len(placeholder) {
			return false
		}
		if v.document() != nil {
			items = append(items, connect.StringValue(name))
		}
		items = append(items, scalarOf(item))
	}
	if v.document() != nil {
		return unavailable.Is(connect.MapValue(nil, items), placeholder)
	}
	return unavailable.Is(connect.ArrayValue(nil, items), placeholder)
}

// scalarOf returns null for a type that is no part of a placeholder.
func scalarOf(v value) connect.Value {
	switch v.kind {
	case bsoncore.TypeString:
		text, _ := v.text()
		return connect.StringValue(text)
	case bsoncore.TypeBinary:
		_, data, _ := v.core().BinaryOK()
		return connect.BytesValue(data)
	case bsoncore.TypeInt32, bsoncore.TypeInt64:
		return connect.Int64Value(v.core().AsInt64())
	}
	return connect.Value{}
}

func (d *draft) hasPlaceholder(row document) bool {
	for _, v := range row.fields() {
		if d.isPlaceholder(v) {
			return true
		}
	}
	return false
}

func (d *draft) withoutPlaceholders(row document) document {
	start := d.open()
	for name, v := range row.fields() {
		if !d.isPlaceholder(v) {
			d.field(name, v)
		}
	}
	return d.close(start)
}

// replaceRow replaces or inserts a document. A field with the placeholder keeps its stored value, if it has one.
func (d *draft) replaceRow(filter, row document) error {
	if !d.hasPlaceholder(row) || row.operator() != "" {
		return d.replace(filter, row, upsert)
	}
	start := d.open()
	for name, v := range row.fields() {
		if !d.isPlaceholder(v) {
			continue
		}
		if !isPlainName(name) {
			return fmt.Errorf("the field %.64q has Debezium's placeholder, and a name by which an update cannot keep its value", name)
		}
		expression := d.openField(name)
		choices := d.openArray("$ifNull")
		d.buf = bsoncore.AppendStringElement(d.buf, "0", "$"+name)
		literal := d.openField("1")
		d.field("$literal", v)
		d.close(literal)
		d.close(choices)
		d.close(expression)
	}
	kept := d.close(start)
	return d.merge(filter, d.single("$literal", row.value()).value(), kept.value())
}

// setColumns sets fields whose names, unlike those in $set, are not paths. It inserts a missing document.
func (d *draft) setColumns(filter, columns document) error {
	for name := range columns.fields() {
		if strings.Contains(name, ".") {
			return d.merge(filter, d.text("$$ROOT"), d.single("$literal", columns.value()).value())
		}
	}
	return d.update(filter, d.single("$set", columns.value()), upsert)
}

// merge replaces or inserts a document with the fields of two aggregation expressions. The second takes precedence.
func (d *draft) merge(filter document, first, second value) error {
	start := d.open()
	stage := d.openField("0")
	expression := d.openField("$replaceWith")
	operands := d.openArray("$mergeObjects")
	d.field("0", first)
	d.field("1", second)
	d.close(operands)
	d.close(expression)
	d.close(stage)
	return d.updateWith(filter, value{kind: bsoncore.TypeArray, data: d.close(start)}, upsert)
}

func isPlainName(name string) bool { return name != "" && !strings.Contains(name, ".") }
