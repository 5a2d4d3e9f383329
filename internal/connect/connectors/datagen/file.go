package datagen

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/formats/schemas/limits"
)

const maxFileSize = limits.SchemaBytes

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) {
	c.limits = limits
	c.access = limits.Files
}

// UseFiles implements localfs.User. It checks no path, because one that does not exist can name a quickstart.
func (c *connector) UseFiles(access localfs.Access) (key string, err error) {
	c.access = access
	return "", nil
}

// readFile reads a regular file, and does not block on a pipe. Its errors omit the path, which may
// itself come from a file (invariant 5).
func (c *connector) readFile(path string) (data []byte, err error) {
	defer func() {
		if withPath := new(fs.PathError); errors.As(err, &withPath) {
			err = withPath.Err
		}
	}()
	// A schema can name further files, and an owner must not learn which of the worker's exist.
	if c.limits != nil {
		path, err = c.access.Path(path)
		if err != nil {
			return nil, err
		}
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	file, err := c.access.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	data, err = io.ReadAll(io.LimitReader(file, maxFileSize+1))
	if len(data) > maxFileSize {
		return nil, fmt.Errorf("larger than %d MiB", maxFileSize>>20)
	}
	return data, err
}
