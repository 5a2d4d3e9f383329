package tool

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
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
	// Like Apache Kafka's tools, this accepts a repeated name. The errors of version 2 have the position and the value.
	err = jsonv2.Unmarshal(text, v, json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))
	if mismatch, ok := errors.AsType[*jsonv2.SemanticError](err); ok {
		return describeMismatch(text, mismatch)
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return AdminOperationError("%s: %s: %s", invalid, textPosition(text, syntax.ByteOffset), describeSyntax(text, syntax))
	}
	return err
}

func describeSyntax(text []byte, syntax *jsontext.SyntacticError) string {
	rest := text[syntax.ByteOffset:]
	next := bytes.TrimSpace(bytes.TrimPrefix(rest, []byte(",")))
	switch r, size := utf8.DecodeRune(rest); {
	case errors.Is(syntax, io.ErrUnexpectedEOF):
		return "unexpected end of JSON input"
	case r == ',' && bytes.IndexAny(next, "]}") == 0:
		return fmt.Sprintf("remove the comma before '%c'", next[0])
	case size > 1:
		// The code point tells a typographic quote or space from the one that it looks like.
		return fmt.Sprintf("invalid character %#U", r)
	}
	return syntax.Err.Error()
}

func describeMismatch(text []byte, mismatch *jsonv2.SemanticError) error {
	where := textPosition(text, mismatch.ByteOffset)
	if mismatch.JSONPointer != "" {
		where += ", field " + strings.Join(slices.Collect(mismatch.JSONPointer.Tokens()), ".")
	}
	return AdminOperationError("Expected %s at %s, but found %s", jsonTypeName(mismatch.GoType), where, describeValue(text[mismatch.ByteOffset:]))
}

// describeValue names the JSON value at the start of text.
func describeValue(text []byte) string {
	switch token, err := jsontext.NewDecoder(bytes.NewReader(text)).ReadToken(); {
	case err != nil:
		return "invalid JSON"
	case token.Kind() == '[':
		return "array"
	case token.Kind() == '{':
		return "object"
	case token.Kind() == '"':
		return fmt.Sprintf("string %.80q", token)
	case token.Kind() == '0':
		return fmt.Sprintf("number %.80s", token)
	default:
		return token.String()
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
