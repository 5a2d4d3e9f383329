package internaltopics

import (
	"fmt"

	"barnabas/internal/httpd"
)

// UnknownTypeError is a type of record that this release does not know.
type UnknownTypeError int16

func (e UnknownTypeError) Error() string { return fmt.Sprintf("unknown record type %d", int16(e)) }

// Marshal is JSON as Apache's tools print it, without escapes for HTML.
func Marshal(v any) []byte {
	text, err := httpd.EncodeJSON(v)
	if err != nil {
		panic("BUG: JSON of a record: " + err.Error())
	}
	return text
}
