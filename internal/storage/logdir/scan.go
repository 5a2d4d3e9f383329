package logdir

import (
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// remoteIndexCache is the folder of tiered storage's index cache.
const remoteIndexCache = "remote-log-index-cache"

// Folder is a replica's folder in a log directory.
type Folder struct {
	Name           string
	Kind           Kind
	TopicPartition kafka.TopicPartition
}

// Scan lists the replica directories of a log directory in order of names, following symbolic
// links. It skips files and the directories that file systems create. Any other directory gives a
// *NameError. A link that has a replica's name and leads to no directory is an error too: its disk
// may not be mounted, and an empty log must not take its place.
func Scan(fsys vfs.FS, dir string) ([]Folder, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var out []Folder
	for _, e := range entries {
		if !e.Dir && !e.Link {
			continue
		}
		tp, kind, ok := ParseName(e.Name)
		switch {
		case !ok && (e.Link || isForeign(e.Name)):
		case !ok:
			return nil, &NameError{Dir: dir, Name: e.Name}
		case e.Dir || kind == Deleted:
			out = append(out, Folder{e.Name, kind, tp})
		case kind == Live || kind == Metadata:
			return nil, &fs.PathError{Op: "open", Path: filepath.Join(dir, e.Name), Err: errBrokenLink}
		}
	}
	return out, nil
}

var errBrokenLink = errors.New("symbolic link does not lead to a directory; mount its target or remove the link")

// isForeign reports whether a directory that is no replica's is expected in a log directory:
// lost+found at the root of a volume, and hidden ones such as .snapshot and .zfs.
func isForeign(name string) bool {
	return name == remoteIndexCache || name == "lost+found" || strings.HasPrefix(name, ".")
}

// logFile matches the names of the files that a replica's log consists of.
var logFile = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(\d{20}\.|leader-epoch-checkpoint|partition\.metadata)`)
})

// RemoveReplica removes a replica's directory. If that is a symbolic link, it removes the log's
// files and the link. The target and anything else in it stay, since an operator put them there.
func RemoveReplica(fsys vfs.FS, path string) error {
	entries, err := fsys.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
		return err
	}
	for _, e := range entries {
		if e.Dir || !logFile().MatchString(e.Name) {
			continue
		}
		if err := fsys.Remove(filepath.Join(path, e.Name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return vfs.RemoveAll(fsys, path)
}
