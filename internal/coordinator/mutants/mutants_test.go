package mutants

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var plant = flag.Bool("plant", false, "plant the faults and run the models")

// mutant is a fault: in a file of internal/coordinator one text, which stands there once,
// is another one.
type mutant struct{ name, file, is, becomes string }

// model is a seeded test that has to see the faults planted in front of it.
type model struct {
	name    string
	command []string // of go test
	mutants []mutant
}

var models = []model{
	{"groups", []string{"-run", "^TestConsumerModel$", "../group"}, groupMutants},
	{"migration", []string{"-run", "^TestMigrationModel$", "../group"}, migrationMutants},
	{"transactions", []string{"-run", "^TestModel$", "../txn", "-rapid.seed=1", "-rapid.checks=1000", "-rapid.nofailfile", "-rapid.shrinktime=0s"}, transactionMutants},
}

// mutate gives the file with the fault.
func (m *mutant) mutate(t *testing.T) (path string, text []byte) {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("..", filepath.FromSlash(m.file)))
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(source), m.is); n != 1 {
		t.Fatalf("%s has this %d times, not once:\n%s", m.file, n, m.is)
	}
	return path, []byte(strings.Replace(string(source), m.is, m.becomes, 1))
}

func TestFaultsCanBePlanted(t *testing.T) {
	for _, of := range models {
		for _, m := range of.mutants {
			t.Run(of.name+"/"+m.name, func(t *testing.T) { m.mutate(t) })
		}
	}
}

func TestPlantedFaultsAreFound(t *testing.T) {
	if !*plant {
		t.Skip("takes minutes; -plant runs it")
	}
	for _, of := range models {
		for _, m := range of.mutants {
			t.Run(of.name+"/"+m.name, func(t *testing.T) { of.find(t, &m) })
		}
	}
}

// find runs the model with the fault.
func (of *model) find(t *testing.T, m *mutant) {
	path, text := m.mutate(t)
	dir := t.TempDir()
	mutated, overlay := filepath.Join(dir, "mutated.go"), filepath.Join(dir, "overlay.json")
	list, err := json.Marshal(map[string]map[string]string{"Replace": {path: mutated}})
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{mutated: text, overlay: list} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	command := exec.Command("go", slices.Concat([]string{"test", "-count=1", "-vet=off", "-timeout=5m", "-overlay", overlay}, of.command)...)
	out, err := command.CombinedOutput()
	switch {
	case err == nil:
		t.Errorf("the model does not see it:\n- %s\n+ %s", m.is, m.becomes)
	case !strings.Contains(string(out), "--- FAIL: Test"):
		t.Errorf("the model did not run: %v\n%s", err, out)
	default:
		t.Logf("%.1500s", out)
	}
}
