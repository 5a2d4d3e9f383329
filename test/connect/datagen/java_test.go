package datagen

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"barnabas/test/kit"
)

var rewrite = flag.Bool("rewrite", false, "record the values of the Java library")

// The connector's own tests compare its records with the recording.
func TestRecordingIsThatOfJava(t *testing.T) {
	longForm(t)
	const dir = "../../../internal/connect/connectors/datagen/testdata/"
	jars, err := kit.InstallAvroRandomGenerator()
	check(t, err)
	var stderr bytes.Buffer
	java := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", filepath.Join(jars, "*"),
		"testdata/Generate.java", dir+"annotations.avsc", dir+"iterations.avsc")
	java.Stderr = &stderr
	got, err := java.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, &stderr)
	}
	if *rewrite {
		check(t, os.WriteFile(dir+"java.txt", got, 0o644))
	}
	recorded, err := os.ReadFile(dir + "java.txt")
	check(t, err)
	if !bytes.Equal(got, recorded) {
		t.Error("the Java library gives other values; run the test with -rewrite")
	}
}
