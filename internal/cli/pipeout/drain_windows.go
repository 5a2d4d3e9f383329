package pipeout

import (
	"context"
	"io/fs"
)

// pipe is the part of the result of posix.Output that drain needs.
type pipe interface {
	Stat() (fs.FileInfo, error)
	Sync() error
}

// drain blocks until the reader has emptied the pipe, which is what FlushFileBuffers does. That call cannot be
// canceled, so after an interrupt its goroutine ends with the process.
func drain(ctx context.Context, p pipe) error {
	done := make(chan error, 1)
	go func() { done <- p.Sync() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// probe finds nothing, so a reader that has left is noticed at the next write.
func probe(pipe) error { return nil }
