package console

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/cli/tool"
)

func TestFlagsOverridePropertiesWhichOverrideTheFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "consumer.properties")
	if err := os.WriteFile(file, []byte("isolation.level=read_committed\nenable.auto.commit=true\nauto.offset.reset=none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	withFile := "--command-config " + file
	for line, want := range map[string]string{
		"":                                 "read_uncommitted latest false",
		"--group g --from-beginning":       "read_uncommitted earliest ",
		"--isolation-level read_committed": "read_committed latest false",
		withFile:                           "read_committed none true",
		withFile + " --isolation-level read_uncommitted":                    "read_uncommitted none true",
		withFile + " --command-property auto.offset.reset=earliest":         "read_committed earliest true",
		withFile + " --group g --command-property enable.auto.commit=false": "read_committed none false",
	} {
		set := ConsumerOptions()
		if done, _ := tool.Parse(set, strings.Fields("--topic t "+line), tool.IO{Stdout: t.Output(), Stderr: t.Output()}); done {
			t.Fatal(line)
		}
		props, err := consumerProperties(set)
		if got := props["isolation.level"] + " " + props["auto.offset.reset"] + " " + props["enable.auto.commit"]; err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", line, got, err, want)
		}
	}
}
