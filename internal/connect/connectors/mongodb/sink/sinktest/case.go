package sinktest

import (
	"regexp"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/convert"
	"barnabas/internal/connect/convert/extjson"
	"barnabas/serde"
)

// Topic is the topic of all records. Their partition is 3, and their offsets count from 0.
const Topic = "events"

// Format says how the text of a key or value is converted.
type Format string

// The formats.
const (
	Text   Format = ""       // StringConverter
	JSON   Format = "json"   // JsonConverter without schemas
	Schema Format = "schema" // JsonConverter with schemas
	BSON   Format = "bson"   // ByteArrayConverter, after the text has been parsed as Extended JSON
)

// Case is a configuration with its input.
type Case struct {
	Name string
	// Settings are "key=value". In a value, "~" stands for "com.mongodb.kafka.connect.sink.".
	Settings     []string
	Keys, Values Format
	// Records are "KEY | VALUE" or "VALUE". An empty text is null.
	Records []string
}

// Config returns the connector's properties, without connection.uri.
func (c Case) Config(database string) map[string]string {
	config := map[string]string{"database": database}
	for _, setting := range c.Settings {
		key, value, _ := strings.Cut(setting, "=")
		config[key] = strings.ReplaceAll(value, "~", "com.mongodb.kafka.connect.sink.")
	}
	return config
}

// Bytes returns the key and the value of each record as they are in Kafka.
func (c Case) Bytes(t testing.TB) (records [][2][]byte) {
	t.Helper()
	for _, record := range c.Records {
		key, value, keyed := strings.Cut(record, " | ")
		if !keyed {
			key = ""
			value = record
		}
		records = append(records, [2][]byte{c.Keys.encode(t, key), c.Values.encode(t, value)})
	}
	return records
}

// Converted returns the records as the sink receives them.
func (c Case) Converted(t testing.TB) (records []connect.Record) {
	t.Helper()
	for i, record := range c.Bytes(t) {
		records = append(records, connectortest.Record(Topic, 3, int64(i), c.Keys.decode(t, record[0]), c.Values.decode(t, record[1])))
	}
	return records
}

func (f Format) encode(t testing.TB, text string) []byte {
	t.Helper()
	if text == "" {
		return nil
	}
	if f != BSON {
		return []byte(text)
	}
	raw, err := extjson.ParseDocument(nil, text)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func (f Format) decode(t testing.TB, b []byte) connect.Value {
	t.Helper()
	class := map[Format]string{Text: "StringConverter", JSON: "JsonConverter", Schema: "JsonConverter", BSON: "ByteArrayConverter"}[f]
	properties := map[string]string{}
	if f == JSON {
		properties["schemas.enable"] = "false"
	}
	v, err := connectortest.New[connect.Converter](t, convert.Plugins(), class, properties).Decode(&serde.Site{Topic: Topic}, b)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// Normalize hides what differs between runs in canonical Extended JSON: the times of writes, and the
// object ids that were generated. Those in the cases begin with 5f.
func Normalize(text string) string {
	text = regexp.MustCompile(`"\$oid": "[6-9a-f][0-9a-f]{23}"`).ReplaceAllLiteralString(text, `"$oid": "generated"`)
	return regexp.MustCompile(`TS": \{"\$date": \{"\$numberLong": "\d+"\}\}`).ReplaceAllLiteralString(text, `TS": "now"`)
}

// Expected returns what Barnabas must write where the Java connector writes java. They differ in one
// respect: in four cases, Java's projector leaves a hidden field in an array within an array.
func (c Case) Expected(java string) string {
	switch c.Name {
	case "block_1", "block_7", "allow_2", "allow_4":
		return strings.ReplaceAll(java, `[{"sku": "deep"}]`, `[{}]`)
	}
	return java
}
