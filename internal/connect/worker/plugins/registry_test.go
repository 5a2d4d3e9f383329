package plugins

import (
	"testing"

	"barnabas/internal/connect/connectors/jdbc"
	"barnabas/internal/connect/convert"
)

func TestShortNamesOfTheJDBCSinks(t *testing.T) {
	const confluent, debezium = "io.confluent.connect.jdbc.JdbcSinkConnector", "io.debezium.connector.jdbc.JdbcSinkConnector"
	r, err := New(jdbc.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"JdbcSink": confluent, "JdbcSinkConnector": confluent, debezium: debezium} {
		if e, err := r.Find(name); err != nil || e.Name != want {
			t.Errorf("%s selects %q, %v", name, e.Name, err)
		}
	}
}

func TestShortNamesOfConverters(t *testing.T) {
	const confluent, apicurio = "io.confluent.connect.avro.", "io.apicurio.registry.utils.converter."
	r, err := New(convert.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"Avro": confluent + "AvroConverter", "AvroConverter": confluent + "AvroConverter",
		"ExtJson": apicurio + "ExtJsonConverter", apicurio + "AvroConverter": apicurio + "AvroConverter"} {
		if e, err := r.Find(name, Converter); err != nil || e.Name != want {
			t.Errorf("%s selects %q, %v", name, e.Name, err)
		}
	}
}
