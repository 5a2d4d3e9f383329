package deadletters

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
)

// rowKey is a decoded key. It is empty for a record without a key.
type rowKey struct {
	// text is the same for equal keys with different schemas.
	text string
	// shape is the same for two keys if different texts mean different rows.
	shape string
}

// identity returns a key without its schema id, which changes when the schema does.
func identity(key []byte, headers []client.Header) []byte {
	if claim, ok := lookup.Peek(registryclient.Place{Key: true, Headers: headers}, key); ok && !claim.Doubtful {
		return claim.Payload
	}
	return key
}

func readKey(ctx context.Context, decoder *recordtext.Decoder, r *client.Record) rowKey {
	if r.Key == nil {
		return rowKey{}
	}
	var schemaID string
	text := r.Key
	if claim, ok := lookup.Peek(registryclient.Place{Key: true, Headers: r.Headers}, r.Key); ok {
		decoded := decoder.Key(ctx, r)
		if decoded.Codec != nil {
			text = decoded.Text
		}
		_, valueHasSchema := lookup.Peek(registryclient.Place{Headers: r.Headers}, r.Value)
		if decoded.Codec != nil || !claim.Doubtful || valueHasSchema {
			schemaID = fmt.Sprint(claim.Ref)
		}
	}
	schema, payload := unwrap(text)
	value, isJSON := parseJSON(payload)
	_, hasColumns := value.(map[string]any)
	if !isJSON || (!hasColumns && schema == nil && schemaID == "") { // plain text may happen to be a number
		return rowKey{text: string(identity(r.Key, r.Headers)), shape: "bytes" + schemaID}
	}
	return rowKey{text: canonical(value), shape: shapeOf(value, schemaID) + logicalTypes(schema)}
}

// unwrap splits what JsonConverter writes with schemas.enable=true. Other data is all payload.
func unwrap(text []byte) (schema, payload []byte) {
	var wrapped struct {
		Schema  json.RawMessage `json:"schema"`
		Payload json.RawMessage `json:"payload"`
	}
	if json.Unmarshal(text, &wrapped) != nil || wrapped.Schema == nil || wrapped.Payload == nil {
		return nil, text
	}
	return wrapped.Schema, wrapped.Payload
}

// parseJSON keeps the digits of numbers.
func parseJSON(text []byte) (value any, ok bool) {
	if !json.Valid(text) {
		return nil, false
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&value)
	return value, err == nil
}

// canonical writes a result of parseJSON with sorted members and without white space.
func canonical(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // what was parsed can be encoded
	return strings.TrimSuffix(text.String(), "\n")
}

// shapeOf names the columns of a key and their kinds. An integer is the same in each width, but another schema may
// write any other value differently.
func shapeOf(value any, schemaID string) string {
	switch v := value.(type) {
	case map[string]any:
		var columns []string
		for _, name := range sorting.Keys(v) {
			columns = append(columns, name, shapeOf(v[name], schemaID))
		}
		return fmt.Sprintf("%q", columns)
	case json.Number:
		if !strings.ContainsAny(string(v), ".eE") {
			return "integer"
		}
	}
	return fmt.Sprintf("%T%s", value, schemaID)
}

// logicalTypes returns what gives the fields of a JsonConverter schema their units, such as the scale of a decimal.
func logicalTypes(schema []byte) string {
	var parsed struct {
		Fields []struct {
			Name       string `json:"name"`
			Parameters struct {
				Scale string `json:"scale"`
			} `json:"parameters"`
		} `json:"fields"`
	}
	if json.Unmarshal(schema, &parsed) != nil {
		return string(schema)
	}
	var types strings.Builder
	for _, field := range parsed.Fields {
		types.WriteString(field.Name + field.Parameters.Scale)
	}
	return types.String()
}
