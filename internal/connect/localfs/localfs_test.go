package localfs

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"barnabas/connect"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// layOut makes a new working directory with files and links in the directories a, b and ab.
func layOut(t *testing.T) (dir string) {
	dir = t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"a", "b", "ab"} {
		must(t, os.Mkdir(name, 0o700))
		must(t, os.WriteFile(name+"/file", []byte(name), 0o600))
	}
	for link, target := range map[string]string{"a/to-b": dir + "/b/file", "a/to-ab": "../ab/file", "a/dir": dir + "/ab", "a/dangling": "../ab/new", "alias": "b"} {
		must(t, os.Symlink(target, link))
	}
	return dir
}

func TestOnlyFilesWithinTheDirectoriesAreOpened(t *testing.T) {
	dir := layOut(t)
	access := Within([]string{"missing", dir + "/a", "alias"})
	for path, allowed := range map[string]bool{
		"a/file": true, dir + "/a/new": true, "a/to-b": true, "b/file": true, "ab/../a/file": true,
		"ab/file": false, "a/../ab/file": false, "a/to-ab": false, "a/dir/file": false, "a/dir/new": false, "new": false,
	} {
		file, err := access.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err == nil {
			must(t, file.Close())
		}
		isRefused := errors.Is(err, ErrNotAllowed) && connect.IsFatal(err)
		if (err == nil) != allowed || isRefused == allowed || (access.Check(path) == nil) != allowed {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := access.OpenFile("a/dangling", os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
		t.Error("a link to a missing file was followed")
	}
	if _, err := os.Stat("ab/new"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file was created outside (%v)", err)
	}
	if _, err := access.OpenFile("missing/file", os.O_RDONLY, 0); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file in a directory that does not exist yet: %v", err)
	}
}

func TestStatRefusesOnlyALinkToAFileOutside(t *testing.T) {
	layOut(t)
	for path, want := range map[string]error{"a/file": nil, "a/dir": nil, "a/to-b": nil, "a/to-ab": ErrNotAllowed, "a/dangling": fs.ErrNotExist} {
		if _, err := Within([]string{"a", "b"}).Stat(path); !errors.Is(err, want) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestNoDirectoryAllowsNothingAndTheZeroValueAll(t *testing.T) {
	layOut(t)
	if Within(nil).Check("a/file") == nil || (Access{}).Check("a/file") != nil || Within([]string{"/"}).Check("a/file") != nil {
		t.Error("an access allows or refuses the wrong files")
	}
}

func TestHomeIsCreatedByTheFirstWrite(t *testing.T) {
	home := t.TempDir() + "/owners/pay"
	access := Home(home, nil)
	must(t, access.Check("out.txt"))
	_, readErr := access.OpenFile("out.txt", os.O_RDONLY, 0)
	_, outsideErr := access.OpenFile("../out.txt", os.O_WRONLY|os.O_CREATE, 0o600)
	if _, err := os.Stat(home); !errors.Is(err, fs.ErrNotExist) || !errors.Is(readErr, fs.ErrNotExist) || !errors.Is(outsideErr, ErrNotAllowed) {
		t.Fatalf("before a write: %v, %v, %v", err, readErr, outsideErr)
	}
	for _, name := range []string{"out.txt", "out.txt", "days/1/out.txt"} {
		file, err := access.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o600)
		must(t, err)
		must(t, file.Close())
	}
	info, err := os.Stat(home)
	must(t, err)
	if info.Mode().Perm() != 0o700 {
		t.Errorf("the mode is %v", info.Mode())
	}
}
