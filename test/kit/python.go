package kit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// pythonInterpreter finds the Python that the tree's .python-version names. That is 3.14 as long as
// pyiceberg has no build for 3.15. The installers run outside the tree, where python3 can be another version.
func pythonInterpreter() (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	version, err := os.ReadFile(filepath.Join(root, ".python-version"))
	if err != nil {
		return "", err
	}
	name := "python" + strings.TrimSpace(string(version))
	// The name on PATH may be a script of a version manager, which chooses by the working directory.
	cmd := exec.Command(name, "-c", "import sys; print(sys.executable)")
	cmd.Dir = root
	path, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("the tests need %s, as .python-version says: %w", name, err)
	}
	return strings.TrimSpace(string(path)), nil
}

// installedWithPython is installed for a directory that install fills with that interpreter.
func installedWithPython(packages []string, install func(dir, python string) error, result string) (string, error) {
	python, err := pythonInterpreter()
	if err != nil {
		return "", err
	}
	return installed(append([]string{filepath.Base(python)}, packages...), func(dir string) error { return install(dir, python) }, result)
}

// installPython makes a virtual environment with these packages, and returns its interpreter.
func installPython(packages ...string) (string, error) {
	return installedWithPython(packages, func(dir, python string) error {
		return commands(dir,
			[]string{python, "-m", "venv", "."},
			append([]string{"bin/pip", "install", "-q", "--disable-pip-version-check"}, packages...))
	}, "bin/python")
}
