package sink

import (
	"errors"
	"fmt"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

// maxStatementBytes is MongoDB's limit for a document, plus half of the 16 KiB by which a command may exceed it.
const maxStatementBytes = 16<<20 + 8<<10

// verb is the name of a write command.
type verb string

const (
	insertVerb verb = "insert"
	updateVerb verb = "update"
	deleteVerb verb = "delete"
)

// statement is one element of a write command.
type statement struct {
	verb verb
	body document
}

// ifAbsent says what an update does when no document matches.
type ifAbsent uint8

const (
	skip ifAbsent = iota
	upsert
)

func (d *draft) emit(v verb, body document) error {
	if len(body) > maxStatementBytes {
		return fmt.Errorf("the write has %d bytes, and MongoDB's limit for a document is 16 MiB", len(body))
	}
	d.statements = append(d.statements, statement{verb: v, body: body})
	return nil
}

// insert gives the document an _id if it has none, so that a repeated command can be recognized.
func (d *draft) insert(doc document) error {
	if doc.get(idField).missing() {
		doc = d.with(doc, idField, d.newObjectID())
	}
	return d.emit(insertVerb, doc)
}

func (d *draft) replace(filter, doc document, absent ifAbsent) error {
	if name := doc.operator(); name != "" {
		return fmt.Errorf("the document has the field %.64q, which MongoDB would take for an update operator", name)
	}
	return d.update(filter, doc, absent)
}

// update applies operators that the caller has chosen.
func (d *draft) update(filter, change document, absent ifAbsent) error {
	return d.updateWith(filter, change.value(), absent)
}

// updateWith is update for a change that may also be a pipeline.
func (d *draft) updateWith(filter document, change value, absent ifAbsent) error {
	start := d.open()
	if err := d.appendFilter("q", filter); err != nil {
		return err
	}
	d.field("u", change)
	if absent == upsert {
		d.buf = bsoncore.AppendBooleanElement(d.buf, "upsert", true)
	}
	return d.emit(updateVerb, d.close(start))
}

func (d *draft) delete(filter document) error {
	start := d.open()
	if err := d.appendFilter("q", filter); err != nil {
		return err
	}
	d.buf = bsoncore.AppendInt32Element(d.buf, "limit", 1)
	return d.emit(deleteVerb, d.close(start))
}

// appendFilter appends a query for documents whose fields equal those of filter (invariant 4).
func (b *builder) appendFilter(name string, filter document) error {
	if filter.empty() {
		return errors.New("the record has none of the fields that identify its document")
	}
	start := b.openField(name)
	for name, v := range filter.fields() {
		special := v.kind == bsoncore.TypeRegex || (v.document().operator() != "" && !isReference(v.document()))
		switch {
		case strings.HasPrefix(name, "$"):
			return fmt.Errorf("the key has the field %.64q, which MongoDB would take for a query operator", name)
		case special && name == idField: // no document has such an _id, and MongoDB 8 fails internally on an upsert of one
			return errors.New("the _id is a regular expression, or has a field that begins with a dollar sign")
		case special:
			literal := b.openField(name)
			b.field("$eq", v)
			b.close(literal)
		default:
			b.field(name, v)
		}
	}
	b.close(start)
	return nil
}

// isReference reports whether d is a DBRef, which MongoDB compares as data.
func isReference(d document) bool {
	position := 0
	for name := range d.fields() {
		if position > 2 || name != [...]string{"$ref", "$id", "$db"}[position] {
			return false
		}
		position++
	}
	return position >= 2
}
