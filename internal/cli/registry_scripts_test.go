package cli

import (
	"strings"
	"testing"
)

func TestTheNameOfARegistryScriptSelectsItsReader(t *testing.T) {
	var out strings.Builder
	// Without a schema the tool ends before it connects.
	argv := []string{"/bin/kafka-protobuf-console-producer", "--bootstrap-server", "broker.invalid:1", "--topic", "t", "--reader-property", "schema.registry.url=http://registry.invalid"}
	if exit := Main(t.Context(), argv, Streams{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out}); exit != 1 || !strings.Contains(out.String(), "value.schema.file") {
		t.Errorf("exit %d\n%s", exit, out.String())
	}
}
