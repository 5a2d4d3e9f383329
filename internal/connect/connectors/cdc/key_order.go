package cdc

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"barnabas/connect"
)

// KeyChanged is the warning for a position that belongs to another order than the table now has.
const KeyChanged = "the columns, types or collations of a table's key have changed during its snapshot, so the table is read from its start"

// ErrKeyNotUnique ends the snapshot of a table in which the next chunk could skip rows.
var ErrKeyNotUnique = connect.Fatal(errors.New("the table has no primary key, and its message.key.columns are not unique; " +
	"name a unique column as surrogate-key in the signal, or take a blocking snapshot"))

// Fingerprint returns a short text that identifies a list of texts. Offsets store it as evidence
// that a position still has its meaning.
func Fingerprint(parts ...string) string {
	var input []byte
	for _, part := range parts {
		input = fmt.Appendf(input, "%d:%s", len(part), part)
	}
	sum := sha256.Sum256(input)
	return hex.EncodeToString(sum[:8])
}

// Contradicts reports whether a stored Fingerprint differs from the present one. The offsets of
// release 0.2 have none, and are accepted.
func Contradicts(stored, present string) bool { return stored != "" && stored != present }

// InOrder returns the query for a table whose key now has the given Fingerprint. It starts at the
// first row if the position belongs to another order.
func (q ChunkQuery) InOrder(keyOrder string) ChunkQuery {
	if Contradicts(q.KeyOrder, keyOrder) {
		q.After = nil
		q.Max = nil
	}
	q.KeyOrder = keyOrder
	return q
}
