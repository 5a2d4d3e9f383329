package recordline

import (
	"unicode/utf8"

	"barnabas/internal/formats/schemas/jsonscan"
)

// maxDepth keeps a line within what the parsers of other programs accept. Deeper JSON is written as a string.
const maxDepth = 200

// isContainer reports whether data is one JSON object or array. json.Valid would take most of consume's time.
func isContainer(data []byte) bool {
	outline := jsonscan.Outline{MaxDepth: maxDepth}
	return jsonscan.StartsContainer(data) && outline.Scan(data) && utf8.Valid(data)
}
