package datagen

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"barnabas/internal/formats/schemas/limits"
)

const maxFileSize = limits.SchemaBytes

// readFile reads a regular file, and does not block on a pipe. Its errors omit the path, which may
// itself come from a file (invariant 5).
func readFile(path string) (data []byte, err error) {
	defer func() {
		if withPath := new(fs.PathError); errors.As(err, &withPath) {
			err = withPath.Err
		}
	}()
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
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
