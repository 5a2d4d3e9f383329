package release

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestProgramsThatUseTheConsumersEngine runs testdata/COMMIT/engine, a program that is written
// against that release, and compares its output with what it printed there.
func TestProgramsThatUseTheConsumersEngine(t *testing.T) {
	eachRelease(t, []release{"9564dad", "e911f70"}, func(t *testing.T, r release) {
		program := filepath.Join(t.TempDir(), "engine")
		execute(t, tree(t), "go", "build", "-trimpath", "-o", program, r.file(filepath.Join("engine", "main.go")))
		node := startNewNode(t, binary(t))
		output := strings.Split(strings.TrimSpace(execute(t, t.TempDir(), program, node.Address())), "\n")
		if recording() {
			writeLines(t, r.file("engine.txt"), output)
		}
		expectLines(t, output, readLines(t, r.file("engine.txt")))
	})
}
