package tool

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf16"
	"unicode/utf8"
)

// AdminOperationError and AdminCommandError are the two exceptions with which Apache
// Kafka's tools reject their input.
func AdminOperationError(format string, args ...any) error {
	return &Failure{"org.apache.kafka.tools.AdminOperationException", fmt.Sprintf(format, args...)}
}

func AdminCommandError(format string, args ...any) error {
	return &Failure{"org.apache.kafka.tools.AdminCommandFailedException", fmt.Sprintf(format, args...)}
}

// DecodeJSONFile decodes a JSON file that a user wrote into v. The error names the line
// and column of the mistake.
func DecodeJSONFile(data []byte, v any) error {
	const invalid = "The input string is not a valid JSON"
	text, err := toUTF8(data)
	if err != nil {
		return AdminOperationError("%s: %v", invalid, err)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return AdminOperationError("%s: the file is empty", invalid)
	}
	var syntax *json.SyntaxError
	var mismatch *json.UnmarshalTypeError
	switch err := json.Unmarshal(text, v); {
	case err == nil:
		return nil
	case errors.As(err, &syntax):
		at := max(syntax.Offset-1, 0)
		if r, size := utf8.DecodeRune(text[at:]); size > 1 {
			// The decoder names only the first byte of a typographic quote or space.
			return AdminOperationError("%s: %s: invalid character %#U", invalid, textPosition(text, at), r)
		}
		return AdminOperationError("%s: %s: %v", invalid, textPosition(text, at), err)
	case errors.As(err, &mismatch):
		where := textPosition(text, max(mismatch.Offset-1, 0))
		if mismatch.Field != "" {
			where += ", field " + mismatch.Field
		}
		return AdminOperationError("Expected %s at %s, but found %s", jsonTypeName(mismatch.Type), where, mismatch.Value)
	default:
		return AdminOperationError("%s: %v", invalid, err)
	}
}

// toUTF8 removes a byte order mark and converts UTF-16, which Windows PowerShell writes
// when output is redirected. A JSON document begins with an ASCII character, so a zero
// byte identifies UTF-16 without a mark.
func toUTF8(data []byte) ([]byte, error) {
	var order binary.ByteOrder
	switch {
	case len(data) < 2:
	case data[0] == 0xff && data[1] == 0xfe, data[0] != 0 && data[1] == 0:
		order = binary.LittleEndian
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && data[1] != 0:
		order = binary.BigEndian
	}
	if order != nil {
		if len(data)%2 != 0 {
			return nil, errors.New("the file begins as UTF-16 but has an odd number of bytes; save it as UTF-8")
		}
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		data = []byte(string(utf16.Decode(units)))
	}
	if !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 {
		return nil, errors.New("the file is neither UTF-8 nor UTF-16; save it as UTF-8")
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), nil
}

func textPosition(text []byte, offset int64) string {
	before := text[:min(offset, int64(len(text)))]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return fmt.Sprintf("line %d, column %d", bytes.Count(before, []byte("\n"))+1, utf8.RuneCount(line)+1)
}

func jsonTypeName(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Struct:
		return "an object"
	case reflect.Slice:
		return "an array"
	case reflect.String:
		return "a string"
	}
	return "an integer"
}

// CheckFileVersion accepts the only version of the tools' JSON files, or none.
func CheckFileVersion(version *int) error {
	if version != nil && *version != 1 {
		return AdminOperationError("Not supported version field value %d", *version)
	}
	return nil
}
