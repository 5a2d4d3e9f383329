package dumplog

import (
	"bytes"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/protocol/record"
)

func TestRemoteLogMetadataIsPrintedAsApacheKafkaPrintsIt(t *testing.T) {
	vectors, err := os.ReadFile("../../../remotelog/catalog/testdata/events.tsv")
	if err != nil {
		t.Fatal(err)
	}
	values := [][]byte{{1, 9, 0}}
	want := []string{"Error at offset 0, skipping. unknown record type 9"}
	for _, line := range strings.Split(strings.TrimSpace(string(vectors)), "\n")[1:] {
		fields := strings.Split(line, "\t")
		value, err := hex.DecodeString(fields[1])
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, value)
		want = append(want, fields[2])
	}
	builder := record.NewBuilder(record.BatchOptions{})
	for _, value := range values {
		builder.Append(record.Record{Value: value})
	}
	batch, err := builder.Build()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "00000000000000000000.log")
	if err := os.WriteFile(file, batch, 0o600); err != nil {
		t.Fatal(err)
	}
	var stdout, stderr bytes.Buffer
	if exit := Run(t.Context(), []string{"--files", file, "--remote-log-metadata-decoder"}, &stdout, &stderr, nobody); exit != 0 {
		t.Fatalf("exit code %d: %s", exit, &stderr)
	}
	for _, text := range want {
		if !strings.Contains(stdout.String(), "headerKeys: [] payload: "+text+"\n") {
			t.Errorf("the output lacks %s:\n%s", text, &stdout)
		}
	}
}
