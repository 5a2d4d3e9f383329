package mongodb

import (
	"errors"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/internal/connect/convert/extjson"
)

// appendDocumentText appends a document in the form of before and after.
func appendDocumentText(dst, document []byte) ([]byte, error) {
	return extjson.Format{Mode: extjson.Strict, Compact: true}.AppendDocument(dst, document)
}

// appendKeyText appends an _id in the form of the record key.
func appendKeyText(dst []byte, id bsoncore.Value) ([]byte, error) {
	return extjson.Format{Mode: extjson.Relaxed, Compact: true}.AppendValue(dst, bson.Type(id.Type), id.Data)
}

// appendRelaxedText appends a document in the form of updatedFields.
func appendRelaxedText(dst, document []byte) ([]byte, error) {
	return extjson.Format{Mode: extjson.Relaxed}.AppendDocument(dst, document)
}

// signalText returns a string as it is, and any other value as JSON. A missing or malformed one is empty.
func signalText(v bsoncore.Value) string {
	if text := textOf(v); text != nil || v.Type == 0 {
		return string(text)
	}
	text, _ := appendKeyText(nil, v) // the signal is then reported as not valid
	return string(text)
}

// parseFilter returns nil for an empty text. Debezium's offsets have a filter in parentheses.
func parseFilter(text string) (bson.Raw, error) {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "(") && strings.HasSuffix(text, ")") {
		text = text[1 : len(text)-1]
	}
	if text == "" {
		return nil, nil
	}
	return extjson.ParseDocument(nil, text)
}

func parseStages(text string) (stages []bson.Raw, err error) {
	if text == "" {
		return nil, nil
	}
	array, err := extjson.ParseArray(nil, text)
	if err != nil {
		return nil, err
	}
	for e := elementsOf(array); e.next(); {
		if documentOf(e.value) == nil {
			return nil, errors.New("each stage must be a document")
		}
		stages = append(stages, e.value.Data)
	}
	return stages, nil
}
