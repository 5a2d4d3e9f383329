package quickstart

import (
	"os"
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/datagen/generator"
	"barnabas/internal/formats/schemas/avro"
)

// shape returns the names and types in n.
func shape(n *avro.Node) string {
	parts := []string{n.Property("logicalType"), n.Property("precision"), n.Property("scale")}
	if n.Element != nil {
		parts = append(parts, shape(n.Element))
	}
	for _, f := range n.Fields {
		parts = append(parts, f.Name+":"+shape(f.Type))
	}
	if inner := strings.TrimSpace(strings.Join(parts, " ")); inner != "" {
		return n.Name + "(" + inner + ")"
	}
	return n.Name
}

// testdata/shapes.txt lists, for each quickstart of the Java connector, its name, resource, key field and types.
func TestShapesAreThoseOfTheJavaConnector(t *testing.T) {
	recorded, err := os.ReadFile("testdata/shapes.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(recorded)), "\n")
	if len(want) != len(all()) {
		t.Fatalf("there are %d quickstarts, want %d", len(all()), len(want))
	}
	for i, q := range all() {
		schema, err := generator.Parse(q.Schema())
		if err != nil {
			t.Fatalf("%s: %v", q.name, err)
		}
		if got := strings.Join([]string{q.name, q.file, q.KeyField, shape(schema.Root())}, " "); got != want[i] {
			t.Errorf(" got %s\nwant %s", got, want[i])
		}
	}
}
