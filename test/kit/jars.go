package kit

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

// InstallJars fetches the dependencies of a Maven project, once per user and pom, and returns their directory.
func InstallJars(name string, pom []byte) (string, error) {
	return Derive(name, pom, func(dir string) error {
		if err := os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o644); err != nil {
			return err
		}
		return commands(dir, []string{"mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=."})
	})
}

// Derive returns a directory of the user's cache that fill has filled, once per name and input.
func Derive(name string, input []byte, fill func(dir string) error) (string, error) {
	return cached(fmt.Sprintf("%s-%.6x", name, sha256.Sum256(input)), fill)
}
