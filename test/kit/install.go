package kit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// exclusively runs work with a path in the user's cache. Other callers with that name wait meanwhile, also in other processes.
func exclusively(name string, work func(path string) error) (err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	path := filepath.Join(cache, "barnabas-test", name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	lock, err := os.Create(path + ".lock")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	return work(path)
}

// cached returns a directory of the user's cache that fill has filled. Other processes wait meanwhile.
func cached(name string, fill func(dir string) error) (filled string, err error) {
	err = exclusively(name, func(dir string) error {
		filled = dir
		mark := filepath.Join(dir, "complete")
		if _, err := os.Stat(mark); err == nil {
			return nil
		}
		if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
			return err
		}
		if err := fill(dir); err != nil {
			return fmt.Errorf("prepare %s: %w", name, err)
		}
		return os.WriteFile(mark, nil, 0o644)
	})
	return filled, err
}

// runInstaller runs a command line in dir. Maven runs in one process at a time, because it does not lock its local repository.
func runInstaller(dir string, line []string) error {
	run := func(string) error {
		cmd := exec.Command(line[0], line[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(line, " "), err, out)
		}
		return nil
	}
	if line[0] == "mvn" {
		return exclusively("maven", run)
	}
	return run("")
}

// withApt runs one user of apt at a time, because apt-get update fails instead of waiting for another.
func withApt(work func() error) error {
	return exclusively("apt", func(string) error { return work() })
}

// installDebian installs packages unless all files exist. It starts no service.
func installDebian(files []string, packages ...string) error {
	return withApt(func() error {
		for _, file := range files {
			if _, err := os.Stat(file); err == nil {
				continue
			}
			if os.Geteuid() != 0 {
				return fmt.Errorf("%s is missing: install the Debian packages %s", file, strings.Join(packages, " "))
			}
			apt := []string{"env", "DEBIAN_FRONTEND=noninteractive", "RUNLEVEL=1", "apt-get", "-qq", "-o", "DPkg::Lock::Timeout=300"}
			return commands("/", append(apt[:len(apt):len(apt)], "update"),
				append(append(apt, "install", "-y", "--no-install-recommends"), packages...))
		}
		return nil
	})
}
