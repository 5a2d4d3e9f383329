package source

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/connect/convert/extjson"
)

const startAtKey = "startup.mode.timestamp.start.at.operation.time"

// parseSetting reads JSON as the Java connector does: text after the value is ignored if it only
// closes brackets, and a text that is invalid is read again with its backslashes as literals,
// because users write regular expressions that way.
func parseSetting(key, text string, want bson.Type) (bson.Raw, error) {
	value, rest, err := extjson.ParsePrefix(nil, text)
	if err != nil {
		var again error
		value, rest, again = extjson.ParsePrefix(nil, strings.ReplaceAll(text, `\`, `\\`))
		if again != nil {
			return nil, connect.Invalid(key, "%v", err)
		}
	}
	if value.Type != want || strings.Trim(rest, "}], \t\r\n") != "" {
		return nil, connect.Invalid(key, "it must be one JSON %s", strings.TrimPrefix(want.String(), "embedded "))
	}
	return value.Value, nil
}

func parsePipeline(key, text string) (stages []bson.Raw, err error) {
	if text == "" {
		return nil, nil
	}
	array, err := parseSetting(key, text, bson.TypeArray)
	if err != nil {
		return nil, err
	}
	for _, stage := range elements(array) {
		if stage.Type != bson.TypeEmbeddedDocument {
			return nil, connect.Invalid(key, "each stage must be a JSON document")
		}
		stages = append(stages, stage.Value)
	}
	return stages, nil
}

func parseCollation(text string) (*options.Collation, error) {
	if text == "" {
		return nil, nil
	}
	document, err := parseSetting("collation", text, bson.TypeEmbeddedDocument)
	if err != nil {
		return nil, err
	}
	collation := new(options.Collation)
	if err := bson.NewDecoder(bson.NewDocumentReader(bytes.NewReader(document))).Decode(collation); err != nil { // names match in any case
		return nil, connect.Invalid("collation", "%v", err)
	}
	if *collation == (options.Collation{}) {
		return nil, nil
	}
	return collation, nil
}

// parseTime returns zero only for an empty text.
func parseTime(text string) (bson.Timestamp, error) {
	if text == "" {
		return bson.Timestamp{}, nil
	}
	var at bson.Timestamp
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		at.T = uint32(seconds)
	} else if instant, err := time.Parse(time.RFC3339, text); err == nil && instant.Unix() >= 0 && instant.Unix() <= math.MaxUint32 {
		at.T = uint32(instant.Unix())
	} else if value, err := extjson.ParseValue(nil, text); err == nil && value.Type == bson.TypeTimestamp {
		at.T, at.I = value.Timestamp()
	} else {
		return at, connect.Invalid(startAtKey, `it must be seconds since 1970, a time such as 2026-01-31T12:00:00Z, or {"$timestamp": {"t": 30, "i": 0}}`)
	}
	if at.IsZero() {
		at.I = 1 // zero would mean the present
	}
	return at, nil
}

// compileSearch returns an expression that matches the texts in which expr occurs, or nil if expr is empty.
func compileSearch(expr string) (*javaregex.Regexp, error) {
	if expr == "" {
		return nil, nil
	}
	if _, err := javaregex.Compile(expr); err != nil {
		return nil, err
	}
	return javaregex.Compile("(?s:.*)(?:" + expr + ")(?s:.*)")
}
