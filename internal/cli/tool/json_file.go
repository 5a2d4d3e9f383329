package tool

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"barnabas/internal/base/textfile"
)

// AdminOperationError and AdminCommandError are the two exceptions with which Apache
// Kafka's tools reject their input.
func AdminOperationError(format string, args ...any) error {
	return &Failure{exception: "org.apache.kafka.tools.AdminOperationException", text: fmt.Sprintf(format, args...)}
}

func AdminCommandError(format string, args ...any) error {
	return &Failure{exception: "org.apache.kafka.tools.AdminCommandFailedException", text: fmt.Sprintf(format, args...)}
}

// DecodeJSONFile decodes a JSON file that a user wrote into v. The error names the line
// and column of the mistake.
func DecodeJSONFile(data []byte, v any) error {
	const invalid = "The input string is not a valid JSON"
	text, err := textfile.Decode(data)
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
		for at > 0 && !utf8.RuneStart(text[at]) {
			at--
		}
		if before := bytes.TrimSpace(text[:at]); bytes.HasSuffix(before, []byte(",")) && bytes.ContainsAny(text[at:at+1], "]}") {
			comma := int64(bytes.LastIndexByte(text[:at], ','))
			return AdminOperationError("%s: %s: remove the comma before '%c'", invalid, textPosition(text, comma), text[at])
		}
		if r, size := utf8.DecodeRune(text[at:]); size > 1 {
			// The code point tells a typographic quote or space from the one that it looks like.
			return AdminOperationError("%s: %s: invalid character %#U", invalid, textPosition(text, at), r)
		}
		return AdminOperationError("%s: %s: %v", invalid, textPosition(text, at), err)
	case errors.As(err, &mismatch):
		where := textPosition(text, max(mismatch.Offset-1, 0))
		if mismatch.Field != "" {
			where += ", field " + mismatch.Field
		}
		found, _, _ := strings.Cut(mismatch.Value, " ")
		if literal, ok := valueEndingAt(text, mismatch.Offset); ok {
			found += " " + literal
		}
		return AdminOperationError("Expected %s at %s, but found %s", jsonTypeName(mismatch.Type), where, found)
	default:
		return AdminOperationError("%s: %v", invalid, err)
	}
}

// valueEndingAt returns the string, number or boolean that ends at an offset of valid JSON.
func valueEndingAt(text []byte, offset int64) (literal string, ok bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	for {
		token, err := decoder.Token()
		if err != nil || decoder.InputOffset() > offset {
			return "", false
		}
		if _, composite := token.(json.Delim); decoder.InputOffset() == offset && !composite {
			if s, isString := token.(string); isString {
				return fmt.Sprintf("%.80q", s), true
			}
			return fmt.Sprintf("%.80s", fmt.Sprint(token)), true
		}
	}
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
