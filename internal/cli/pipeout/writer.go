package pipeout

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"time"
)

// interruptGrace is how long a reader may still take after an interrupt. One that keeps up gets no record twice.
const interruptGrace = time.Second

// MaxPollIntervalMs is the max.poll.interval.ms for a consumer that waits for its reader between polls. With the usual
// five minutes, a reader that needs a second for each record would lose the group, and get the same records for ever.
const MaxPollIntervalMs = "3600000"

// errOpenLine is the failure for output that a Reader's command cannot store before more of it arrives.
var errOpenLine = errors.New("the output does not end a line, so produce cannot store it before the group commits; use -o json")

// Writer is the output of a consumer that commits. It passes on unchanged what does not go to a pipe. It is not
// safe for concurrent use.
type Writer struct {
	out  io.Writer
	pipe pipe   // nil unless out is one
	held []byte // the last byte of the output, until Confirm writes it
	err  error  // the first failure of the pipe
}

// New returns a Writer to out. Its output is complete only after Confirm.
func New(out io.Writer) *Writer {
	w := &Writer{out: out}
	if p, ok := asPipe(out); ok {
		w.pipe = p
		_ = announce(p, committingWriter) // it fails if the system has no such locks, or another writer has this one
	}
	return w
}

// IsPipe reports whether a Writer to out waits for its reader.
func IsPipe(out io.Writer) bool {
	_, ok := asPipe(out)
	return ok
}

// CheckReader returns syscall.EPIPE if out is a pipe whose reader has left. It writes nothing and does not block. On
// Windows it never fails.
func CheckReader(out io.Writer) error {
	p, ok := asPipe(out)
	if !ok {
		return nil
	}
	return probe(p)
}

func asPipe(stream any) (pipe, bool) {
	p, ok := stream.(pipe)
	if !ok {
		return nil, false
	}
	info, err := p.Stat()
	return p, err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (int, error) {
	if w.pipe == nil {
		return w.out.Write(p)
	}
	if len(p) == 0 || w.release() != nil {
		return 0, w.err
	}
	last := len(p) - 1
	n, err := w.out.Write(p[:last])
	if err != nil {
		w.err = err
		return n, err
	}
	w.held = append(w.held, p[last])
	return len(p), nil
}

// release writes the byte that was kept back.
func (w *Writer) release() error {
	if w.err == nil && len(w.held) > 0 {
		_, w.err = w.out.Write(w.held)
	}
	w.held = w.held[:0]
	return w.err
}

// Confirm completes the output, and blocks until the reader has taken all of it. It fails with syscall.EPIPE if the
// reader has left, and with the context's error shortly after that ends. Nothing that was written since the last
// success may then be committed, and all later calls fail too.
func (w *Writer) Confirm(ctx context.Context) error {
	if w.err != nil || len(w.held) == 0 {
		return w.err
	}
	err := w.awaitReader(ctx)
	if err == nil && w.held[0] != '\n' && isAnnounced(w.pipe, storingReader) {
		err = errOpenLine
	}
	err = cmp.Or(err, w.release()) // also after an interrupt, so that the last line is whole
	if err == nil {
		err = w.awaitReader(ctx)
	}
	w.err = err
	return err
}

func (w *Writer) awaitReader(ctx context.Context) error {
	err := drain(ctx, w.pipe)
	if err == nil || !errors.Is(err, ctx.Err()) {
		return err
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), interruptGrace)
	defer cancel()
	if drain(grace, w.pipe) == nil {
		return nil
	}
	return err
}
