package produce

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"barnabas/internal/base/textfile"
	"barnabas/internal/clientkit/recordline"
)

// maxIndentedBytes bounds the lines of one indented record, which can be several times as long as the record.
const maxIndentedBytes = 4 * maxRecordBytes

// inputLines is the lines of an input. A record that jq or rpk has indented counts as one, with the number of its first.
type inputLines struct {
	lines  *textfile.Lines
	parser *parser
	number int64
}

// next returns a line that is valid until the next call.
func (in *inputLines) next() ([]byte, error) {
	line, err := in.lines.Next()
	in.number = in.lines.Number()
	if err != nil || string(line) != "{" || in.parser.input == "text" {
		return line, err
	}
	object, err := in.readObject()
	if err == nil && in.parser.input == "" && !recordline.IsWritten(object) && recordline.Resemblance(object) == "" {
		return []byte("{"), nil // The parser refuses it, because it may be meant as one value or as several.
	}
	return object, err
}

// readObject reads up to the next closing brace that is not indented, and returns the object without white space.
func (in *inputLines) readObject() ([]byte, error) {
	object := []byte("{")
	var invalid error
	for closed := false; !closed; {
		line, err := in.lines.Next()
		_, isInvalid := errors.AsType[*textfile.LineError](err)
		switch {
		case isInvalid:
			invalid = err
		case err != nil && !errors.Is(err, io.EOF):
			return nil, err
		case len(object)+len(line) > maxIndentedBytes:
			return nil, fmt.Errorf("the JSON object of line %d is longer than %d MiB", in.number, maxIndentedBytes>>20)
		}
		object = append(append(object, '\n'), line...)
		closed = string(line) == "}" || errors.Is(err, io.EOF)
	}
	var compact bytes.Buffer
	if json.Compact(&compact, object) == nil {
		object = compact.Bytes()
	}
	return object, invalid
}
