package sink

import (
	"fmt"
	"time"

	"barnabas/connect"
)

// draft is one record on its way to statements. Its documents are valid until the next reset.
type draft struct {
	converter
	record *connect.Record
	now    time.Time
	ids    objectIDs
	// value is nil for a tombstone.
	value document

	// The key is converted on first use, because most configurations ignore it and it need not be a document.
	keyDocument  document
	keyError     error
	keyConverted bool
	// idSource is the strategy that has set the value's _id, or "".
	idSource string
	// hasObjectID is set once the record's ObjectId has been generated.
	hasObjectID bool

	// path is the dotted path of the field that a post processor is looking at.
	path       []byte
	statements []statement
	// items is the buffer of isPlaceholder.
	items [len(placeholder) + 2]connect.Value
	// ambiguousPath is a path in the record's update that may also be the name of one field, or "".
	ambiguousPath string
	// replayable is set for a change event that updates some paths of a document.
	replayable bool
}

func (d *draft) reset(r *connect.Record) (err error) {
	d.buf = reuse(d.buf)
	d.record = r
	d.keyConverted = false
	d.idSource = ""
	d.hasObjectID = false
	d.ambiguousPath = ""
	d.replayable = false
	d.ignoredText = false
	d.statements = d.statements[:0]
	d.value, err = d.convert(r.Value)
	if err != nil {
		return fmt.Errorf("the value is not a document: %w", err)
	}
	return nil
}

// key returns nil for a null key.
func (d *draft) key() (document, error) {
	if !d.keyConverted {
		d.keyConverted = true
		d.keyDocument, d.keyError = d.convert(d.record.Key)
		if d.keyError != nil {
			d.keyDocument = nil
			d.keyError = fmt.Errorf("the key is not a document: %w", d.keyError)
		}
	}
	return d.keyDocument, d.keyError
}

// rewriteKey applies a post processor to the key, if that is a document. As in the Java connector, the
// change also shows in an _id that was taken from the key.
func (d *draft) rewriteKey(rewrite func(document) (document, error)) error {
	key, _ := d.key() // whatever needs the key reports the error
	if key == nil {
		return nil
	}
	key, err := rewrite(key)
	if err != nil {
		return err
	}
	d.keyDocument = key
	id := d.value.get(idField)
	switch {
	case id.document() == nil:
		return nil
	case d.idSource == fullKeyID:
		key, err = rewrite(id.document())
		id = key.value()
	case d.idSource == providedInKeyID:
		key, err = rewrite(d.single(idField, id))
		id = key.get(idField)
	default:
		return nil
	}
	if err != nil || id.missing() {
		return err
	}
	if id.document().empty() {
		return errEmptyID
	}
	d.value = d.with(d.value, idField, id)
	return nil
}

// reuse empties a buffer, and drops one that a large record has left.
func reuse(buf []byte) []byte {
	if cap(buf) > 2*queueBytes {
		return nil
	}
	return buf[:0]
}
