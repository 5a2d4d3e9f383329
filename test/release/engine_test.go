package release

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestProgramsThatUseTheConsumersEngine runs testdata/RELEASE/engine, a program that is written
// against that release, and compares its output with what it printed there. Engine has not
// changed since 0.2.
func TestProgramsThatUseTheConsumersEngine(t *testing.T) {
	t.Parallel()
	eachReleaseInParallel(t, []release{numbered("0.1"), numbered("0.2")}, func(t *testing.T, r release) {
		engine := program(t, "engine-"+r.number, r.file(filepath.Join("engine", "main.go")))
		node := startNewNode(t, binary(t))
		output := strings.Split(strings.TrimSpace(execute(t, t.TempDir(), engine, node.Address())), "\n")
		if recording() {
			writeLines(t, r.file("engine.txt"), output)
		}
		expectLines(t, output, readLines(t, r.file("engine.txt")))
	})
}
