package mutants

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/base/mutation"
)

var (
	plant  = flag.Bool("plant", false, "plant the faults and run the simulation")
	search = flag.Int("search", 2000, "how many seeds to try for a fault that its recorded seed no longer finds")
)

// mutant is a fault: in a file under internal, a text that occurs once becomes another, in
// which PLANTED is true only while this fault is switched on.
type mutant struct {
	name string
	// seed found the fault when it was last recorded. Any change to the simulated code can
	// shift the runs, so it only saves the search.
	seed              int
	file, is, becomes string
}

const (
	switchVariable = "BARNABAS_PLANTED_FAULT"
	switchSource   = "package %s\n\nimport \"os\"\n\nvar plantedFault = os.Getenv(%q)\n"
)

func plantAll(t *testing.T) mutation.Overlay {
	files := mutation.Overlay{}
	for _, m := range mutants {
		path, err := filepath.Abs(filepath.Join("..", "..", filepath.FromSlash(m.file)))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(m.becomes, "PLANTED") {
			t.Errorf("%s: the fault has no switch", m.name)
		}
		if err := files.Replace(path, m.is, strings.ReplaceAll(m.becomes, "PLANTED", fmt.Sprintf("(plantedFault == %q)", m.name))); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
		dir := filepath.Dir(path)
		files[filepath.Join(dir, "planted_fault.go")] = fmt.Sprintf(switchSource, filepath.Base(dir), switchVariable)
	}
	if t.Failed() {
		t.FailNow()
	}
	return files
}

func TestFaultsCanBePlanted(t *testing.T) { plantAll(t) }

func TestPlantedFaultsAreFound(t *testing.T) {
	if !*plant {
		t.Skip("takes minutes; -plant runs it")
	}
	dir := t.TempDir()
	overlay, err := plantAll(t).Write(dir)
	if err != nil {
		t.Fatal(err)
	}
	simulation := filepath.Join(dir, "sim.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", simulation, "..").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, m := range mutants {
		t.Run(filepath.Dir(m.file)+"/"+m.name, func(t *testing.T) {
			t.Parallel()
			seed, violation := firstViolation(t, simulation, m.name, m.seed, 1)
			if violation == "" {
				seed, violation = firstViolation(t, simulation, m.name, 1, *search)
			}
			if violation == "" {
				t.Fatalf("%d seeds do not find it:\n- %s\n+ %s", *search, m.is, m.becomes)
			}
			if _, without := firstViolation(t, simulation, "", seed, 1); without != "" {
				t.Fatalf("seed %d fails without the fault too: %s", seed, without)
			}
			t.Logf("%s: seed %d: %.200s", m.name, seed, violation)
		})
	}
}

var violationLine = regexp.MustCompile(`seed (\d+): (".*" is violated.*)`)

// firstViolation runs seeds with a fault switched on, or with none.
func firstViolation(t *testing.T, simulation, fault string, first, count int) (seed int, violation string) {
	command := exec.Command(simulation, "-test.run=^TestSeeds$", "-test.timeout=20m", fmt.Sprint("-seed=", first), fmt.Sprint("-seeds=", count))
	command.Env = append(os.Environ(), switchVariable+"="+fault)
	out, err := command.CombinedOutput()
	if err == nil {
		return 0, ""
	}
	found := violationLine.FindSubmatch(out)
	if found == nil {
		t.Fatalf("the simulation did not run: %v\n%.3000s", err, out)
	}
	if seed, err = strconv.Atoi(string(found[1])); err != nil {
		t.Fatal(err)
	}
	return seed, string(found[2])
}
