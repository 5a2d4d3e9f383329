// Package mutation plants faults for mutation tests without writing into the source tree:
// the compiler is given changed files in the place of the real ones (go help build, -overlay).
package mutation

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Overlay holds the changed files by absolute path.
type Overlay map[string]string

// Replace changes a text that occurs exactly once in a file, as earlier calls have left it.
func (o Overlay) Replace(file, is, becomes string) error {
	path, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	source, changed := o[path]
	if !changed {
		raw, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		source = string(raw)
	}
	if n := strings.Count(source, is); n != 1 {
		return fmt.Errorf("%s has this %d times, not once:\n%s", file, n, is)
	}
	o[path] = strings.Replace(source, is, becomes, 1)
	return nil
}

// Write stores the files in dir and returns the argument of the go command's -overlay flag.
func (o Overlay) Write(dir string) (string, error) {
	copies := map[string]string{}
	for path, source := range o {
		copies[path] = filepath.Join(dir, fmt.Sprintf("mutated%d.go", len(copies)))
		if err := os.WriteFile(copies[path], []byte(source), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": copies})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o600)
}
