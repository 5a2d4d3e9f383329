package sink

import (
	"errors"
	"fmt"
	"strings"
)

// qlikEvent holds the parts of a message of Qlik Replicate. Its format is configurable: a part that has no
// field of its own is the message itself.
type qlikEvent struct {
	operation string
	// before and after are nil if their field is not a document.
	message, before, after document
}

func parseQlikEvent(v document) (e qlikEvent) {
	part := func(source document, name string) document {
		if field := source.get(name); !field.missing() {
			return field.document()
		}
		return source
	}
	e.message = part(v, "message")
	e.before = part(e.message, "beforeData")
	e.after = part(e.message, "data")
	headers := part(e.message, "headers")
	operation := headers.get("operation")
	if operation.missing() {
		operation = headers.get("headers_operation")
	}
	e.operation, _ = operation.text()
	return e
}

// applyQlikEvent handles an event for a row. The record's key becomes the _id. Without one, a row is found by
// all its former values.
func applyQlikEvent(d *draft) error {
	if d.value.empty() {
		return nil
	}
	key, err := d.key()
	if err != nil {
		return err
	}
	e := parseQlikEvent(d.value)
	filterOr := func(row document) document {
		if key.empty() {
			return row
		}
		return d.single(idField, key.value())
	}
	switch strings.ToLower(e.operation) {
	case "insert", "refresh", "read":
		if e.after == nil {
			return errors.New("the data of the change event is not a document")
		}
		filter := filterOr(d.single(idField, d.newObjectID()))
		return d.replace(filter, d.withIDOf(filter, e.after), upsert)
	case "update":
		return d.applyQlikUpdate(filterOr(e.before), e)
	case "delete":
		row := e.after
		if e.message.get("data").null() {
			row = e.message
		}
		if before := row.get("beforeData"); !before.null() {
			row = before.document()
		}
		return d.delete(filterOr(row))
	}
	return fmt.Errorf("change events with the operation %.16q cannot be applied", e.operation)
}

func (d *draft) applyQlikUpdate(filter document, e qlikEvent) error {
	if e.after.empty() {
		return errors.New("the change event has no data")
	}
	// Without beforeData, nothing shows that a column is unchanged.
	before := e.message.get("beforeData").document()
	start := d.open()
	for name, v := range e.after.fields() {
		if !v.equal(before.get(name)) {
			d.field(name, v)
		}
	}
	changed := d.close(start)
	if changed.empty() {
		return nil
	}
	return d.setColumns(filter, changed)
}
