package registry_test

import (
	"strings"
	"testing"

	"barnabas/kafkatest/registrytest"
	"barnabas/serde/registry"
)

const allowTrailing = "avro.allow.trailing.bytes"

// The producer has put a quantity of 3 before the amount of 500, but still writes the old schema's id.
func TestAvroRefusesBytesAfterARecordUnlessTheyAreAllowed(t *testing.T) {
	url := registrytest.Start(t)
	written := `{"type":"record","name":"Order","fields":[{"name":"at","type":` + logical("long.timestamp-millis") + `},{"name":"amount","type":"long"}]}`
	prefix := string(registerAvro(t, url, "orders", written))
	correct := []byte(prefix + varint(7) + varint(500))
	extended := []byte(prefix + varint(7) + varint(3) + varint(500))
	for name, schema := range map[string]string{
		"the writer's schema": written,
		"no schema":           "",
		"another field":       strings.Replace(written, `]}`, `,{"name":"note","type":"string","default":""}]}`, 1),
		"another unit":        strings.Replace(written, "millis", "micros", 1),
	} {
		t.Run(name, func(t *testing.T) {
			strict := must(registry.Avro[object](t.Context(), clientOf(t, url), schema))
			wantEqual(t, must(strict.Decode(site("orders"), correct))["amount"], any(int64(500)))
			got, err := strict.Decode(site("orders"), extended)
			wantError(t, err, "2 bytes follow the end of the record", false)
			wantError(t, err, allowTrailing+"=true", false)
			wantEqual(t, got, nil)

			lenient := must(registry.Avro[object](t.Context(), clientOf(t, url, allowTrailing+"=true"), schema))
			wantEqual(t, must(lenient.Decode(site("orders"), extended))["amount"], any(int64(3)))
		})
	}
}

func TestAllowingTrailingBytesTakesABoolean(t *testing.T) {
	_, err := registry.NewClient(properties("http://localhost:1", allowTrailing+"=yes"))
	wantError(t, err, allowTrailing+" must be true or false", false)
}

// A record whose schema has a type without bytes is measured before it is decoded.
func TestMeasuredAvroRecordsFollowTheSameRule(t *testing.T) {
	url := registrytest.Start(t)
	const schema = `{"type":"record","name":"R","fields":[{"name":"none","type":"null"},{"name":"n","type":"long"}]}`
	padded := append(registerAvro(t, url, "a", schema), varint(7)+"\x00"...)
	_, err := must(registry.Avro[object](t.Context(), clientOf(t, url), schema)).Decode(site("a"), padded)
	wantError(t, err, allowTrailing+"=true", false)

	lenient := must(registry.Avro[object](t.Context(), clientOf(t, url, allowTrailing+"=true"), schema))
	wantEqual(t, must(lenient.Decode(site("a"), padded))["n"], any(int64(7)))
	var fields object
	wantEqual(t, must(registry.GenericAvro(clientOf(t, url)).Decode(site("a"), padded)).Decode(&fields), nil)
	wantEqual(t, fields["n"], any(int64(7)))
}
