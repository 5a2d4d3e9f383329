package pipeout

import (
	"errors"
	"io"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
)

// A process that is killed only closes its end of the pipe.
func TestAReaderThatEndsAfterTheLastLineHasConfirmedNothing(t *testing.T) {
	reader, writer := newPipe(t)
	r := NewReader(reader)
	w := New(writer)
	confirmed := make(chan error, 1)
	go func() {
		_, _ = io.WriteString(w, "a\nb\n") // Confirm repeats a failure
		confirmed <- w.Confirm(testwait.Context(t))
	}()
	lines := make([]byte, 4)
	if _, err := io.ReadFull(r, lines); err != nil || string(lines) != "a\nb\n" || !r.Confirms() {
		t.Errorf("read %q, %v; the next read confirms: %t", lines, err, r.Confirms())
	}
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	if err := testwait.Receive(t, "the confirmation", confirmed); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("got %v", err)
	}
}

func TestAnotherWriterIsNotWaitedFor(t *testing.T) {
	reader, writer := newPipe(t)
	r := NewReader(reader)
	if _, err := io.WriteString(writer, "a\n"); err != nil {
		t.Fatal(err)
	}
	if n, err := r.Read(make([]byte, 9)); n != 2 || err != nil || r.Confirms() {
		t.Errorf("read %d bytes, %v; the next read confirms: %t", n, err, r.Confirms())
	}
}
