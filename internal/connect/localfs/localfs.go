// Package localfs opens the files that a connector's configuration names.
//
// Whoever may call the REST API of a distributed worker could otherwise copy any of the worker's files
// into a topic, such as its properties with their passwords, or append lines to one.
package localfs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"barnabas/connect"
	"barnabas/internal/base/posix"
)

// Key is the worker's property that lists the directories.
const Key = "barnabas.file.allowed.directories"

// ErrNotAllowed is the error, within a Fatal *fs.PathError, for a path outside the allowed directories.
var ErrNotAllowed = errors.New("it is outside the directories that the worker's " + Key + " lists; " +
	"barnabas dev allows only its working directory (barnabas manual connect/files#allowed-directories)")

// Access says which files may be opened. The zero value allows all.
type Access struct {
	confined    bool
	directories []string
	// home is the base of relative paths, in place of the working directory.
	home string
	// refusal replaces ErrNotAllowed.
	refusal error
}

// Within returns the Access to directories and all below them. They need not exist yet.
func Within(directories []string) Access {
	// os.Root cannot follow the links of /proc, such as that of /dev/stdout.
	return Access{confined: !slices.Contains(directories, "/"), directories: directories}
}

// Home returns the Access to one directory, which is also the base of relative paths. An empty name allows
// nothing. Other paths get the error refusal.
func Home(directory string, refusal error) Access {
	a := Access{confined: true, home: directory, refusal: refusal}
	if directory != "" {
		a.directories = []string{directory}
	}
	return a
}

// User is a connector that opens files by a path in its configuration.
type User interface {
	// UseFiles is called after the connector is configured, and before it is opened. It returns a key whose
	// path the access does not allow, with the error of Check. A connector that may never open its files
	// returns no error.
	UseFiles(access Access) (key string, err error)
}

// Check fails if a path, with its symbolic links followed, is not allowed. The path need not exist.
func (a Access) Check(path string) error {
	if !a.confined {
		return nil
	}
	_, _, err := a.locate(path)
	return err
}

// Path returns the name under which code that does not use the Access may open a path that Check allows.
// It has no links, unless one is dangling, which makes it fail.
func (a Access) Path(path string) (string, error) {
	if !a.confined {
		return path, nil
	}
	directory, name, err := a.locate(path)
	if err != nil {
		return "", err
	}
	for part := name; part != "."; part = filepath.Dir(part) {
		if info, err := os.Lstat(filepath.Join(directory, part)); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return "", a.refuse(path)
		}
	}
	return filepath.Join(directory, name), nil
}

// Absolute joins a relative path to the directory of Home. It checks nothing, and follows no link.
func (a Access) Absolute(path string) string {
	if a.home == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(a.home, path)
}

// MakeHome creates the directory of Home unless it exists. Only code that is about to write there calls it, because
// the parent can be read-only.
func (a Access) MakeHome() error {
	if a.home == "" {
		return nil
	}
	if _, err := os.Stat(a.home); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.MkdirAll(a.home, 0o700); err != nil {
		return fmt.Errorf("creating the directory of the connector's owner: %w", err)
	}
	return posix.SyncDir(filepath.Dir(a.home))
}

// OpenFile is os.OpenFile for a path that Check allows. With os.O_CREATE it also creates the directory of Home,
// and those between it and the file.
func (a Access) OpenFile(path string, flag int, permissions fs.FileMode) (*os.File, error) {
	if !a.confined {
		return os.OpenFile(path, flag, permissions)
	}
	directory, name, err := a.locate(path)
	if err != nil {
		return nil, err
	}
	if flag&os.O_CREATE != 0 {
		if err := a.MakeHome(); err != nil {
			return nil, err
		}
	}
	// The root refuses a link that locate could not follow, or that has been made since.
	root, err := os.OpenRoot(directory)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }() // nothing was written to it
	if flag&os.O_CREATE != 0 && a.home != "" {
		if err := makeParents(root, name); err != nil {
			return nil, err
		}
	}
	file, err := root.OpenFile(name, flag, permissions)
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		failure.Path = path
	}
	return file, err
}

// makeParents creates the directories above a name, since an owner has no other way to do so.
func makeParents(root *os.Root, name string) error {
	parent := filepath.Dir(name)
	if _, err := root.Stat(parent); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeParents(root, parent); err != nil {
		return err
	}
	if err := root.MkdirAll(parent, 0o700); err != nil { // another task may have been first
		return err
	}
	return posix.SyncDir(filepath.Join(root.Name(), filepath.Dir(parent)))
}

// Stat is os.Stat for an entry of a directory that has been opened. It fails for a link to a regular
// file that is not allowed.
func (a Access) Stat(path string) (fs.FileInfo, error) {
	path = a.Absolute(path)
	info, err := os.Lstat(path)
	if err != nil || info.Mode()&fs.ModeSymlink == 0 {
		return info, err
	}
	info, err = os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return info, err
	}
	return info, a.Check(path)
}

// locate returns the allowed directory that has a path, and the path's name within it. It follows links
// itself, because os.Root refuses absolute ones, and those from one allowed directory into another.
func (a Access) locate(path string) (directory, name string, err error) {
	target, err := resolve(a.Absolute(path))
	if err != nil {
		return "", "", err
	}
	for _, allowed := range a.directories {
		directory, err = resolve(allowed)
		if err != nil {
			return "", "", err
		}
		name, err = filepath.Rel(directory, target)
		if err == nil && filepath.IsLocal(name) {
			return directory, name, nil
		}
	}
	return "", "", a.refuse(path)
}

func (a Access) refuse(path string) error {
	return connect.Fatal(&fs.PathError{Op: "open", Path: path, Err: cmp.Or(a.refusal, ErrNotAllowed)})
}

// resolve returns an absolute path, without links as far as they can be followed.
func resolve(path string) (string, error) {
	known, err := filepath.Abs(path)
	if err != nil {
		return "", fmt.Errorf("finding the working directory: %w", err)
	}
	rest := ""
	for {
		if followed, err := filepath.EvalSymlinks(known); err == nil {
			return filepath.Join(followed, rest), nil
		}
		parent := filepath.Dir(known)
		if parent == known {
			return filepath.Join(known, rest), nil
		}
		rest = filepath.Join(filepath.Base(known), rest)
		known = parent
	}
}
