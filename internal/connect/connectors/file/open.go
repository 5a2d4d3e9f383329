package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"

	"barnabas/internal/connect/localfs"
)

// openRegular opens a file for reading. It refuses, without blocking, what has no positions.
func openRegular(access localfs.Access, path string) (*os.File, fs.FileInfo, error) {
	file, err := access.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", path)
	}
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return file, info, nil
}

// backgroundReader reads an input that may block. Its Read returns no bytes and no error
// after a short wait, also at the end of the input.
type backgroundReader struct {
	chunks chan chunk
	rest   []byte
}

type chunk struct {
	data []byte
	err  error
}

// readInBackground reads until the context ends. A read of standard input cannot be
// interrupted, so the goroutine ends only with its next result.
func readInBackground(ctx context.Context, input io.Reader) *backgroundReader {
	r := &backgroundReader{chunks: make(chan chunk)}
	go func() {
		// The channel has no buffer, so one half is free when the other has been received.
		halves := [2][]byte{make([]byte, readSize), make([]byte, readSize)}
		for i, err := 0, error(nil); err == nil; i ^= 1 {
			var n int
			n, err = input.Read(halves[i])
			select {
			case r.chunks <- chunk{data: halves[i][:n], err: err}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return r
}

func (r *backgroundReader) Read(b []byte) (n int, err error) {
	if len(r.rest) == 0 {
		select {
		case c := <-r.chunks:
			r.rest = c.data
			err = c.err
		case <-time.After(streamIdleWait):
		}
	}
	n = copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, err
}
