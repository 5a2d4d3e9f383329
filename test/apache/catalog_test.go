package apache

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/test/kit"
)

// class is a test class of Apache Kafka, with methods that use a cluster.
type class struct {
	name    string
	methods []string
	// sharesSetup means that the methods run together, and only once in a JVM: their cluster cannot start again.
	sharesSetup bool
}

// catalog returns every class of the test jars that has such methods, with all of them.
func (s *shim) catalog() ([]class, error) {
	dir, err := kit.Derive("apache-catalog", []byte(s.classes), s.writeCatalog)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(dir, "classes.txt"))
	if err != nil {
		return nil, err
	}
	var classes []class
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		classes = append(classes, class{name: words[0], sharesSetup: words[1] == "class", methods: words[2:]})
	}
	return classes, nil
}

func (s *shim) writeCatalog(dir string) error {
	jars, err := filepath.Glob(filepath.Join(s.jars, "*-test.jar"))
	if err != nil {
		return err
	}
	args := slices.Concat(jvmFlags(), []string{"-cp", s.classes + ":" + s.libraries, "barnabas.runner.Catalog"}, jars)
	out, err := kit.Run(exec.Command("java", args...))
	if err != nil {
		return err
	}
	if out.Exit != 0 {
		return fmt.Errorf("listing the tests: exit %d: %s", out.Exit, out.Stderr)
	}
	return os.WriteFile(filepath.Join(dir, "classes.txt"), []byte(out.Stdout), 0o644)
}
