package produce

import (
	"context"
	"time"

	"barnabas/internal/cli/pipeout"
)

// interruptible is a reader that fails when its context ends. A read of a terminal or a pipe cannot be canceled,
// so it is left behind, with a buffer of its own.
type interruptible struct {
	ctx    context.Context
	source *pipeout.Reader
	paused func()       // called by a Read that has waited for maxInputPause
	settle func() error // called before a Read that lets the writer commit, which its failure prevents
	buffer [64 << 10]byte
}

func (r *interruptible) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	if r.source.Confirms() {
		if err := r.settle(); err != nil {
			return 0, err
		}
	}
	var n int
	var err error
	done := make(chan struct{})
	own := r.buffer[:min(len(p), len(r.buffer))]
	go func() {
		defer close(done)
		n, err = r.source.Read(own)
	}()
	for pause := time.After(maxInputPause); ; {
		select {
		case <-done:
			return copy(p, own[:n]), err
		case <-pause:
			r.paused()
		case <-r.ctx.Done():
			return 0, r.ctx.Err()
		}
	}
}
