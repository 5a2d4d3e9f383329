package pipeout

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
)

func newPipe(t *testing.T) (reader, writer *os.File) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(reader.Close(), writer.Close()) })
	return reader, writer
}

func TestOutputIsConfirmedOnlyIfTheReaderAsksForAllOfIt(t *testing.T) {
	for script, want := range map[string]error{
		"cat":                          nil,
		"while read line; do :; done":  nil,
		"true":                         syscall.EPIPE,
		"read line":                    syscall.EPIPE,
		"head -1":                      syscall.EPIPE,
		"head -99":                     syscall.EPIPE,
		"head -1; sleep 0.2":           syscall.EPIPE,
		"read line; sleep 0.2; cat -u": nil,
	} {
		reader, writer := newPipe(t)
		command := exec.CommandContext(t.Context(), "sh", "-c", script)
		command.Stdin = reader
		if err := errors.Join(command.Start(), reader.Close()); err != nil {
			t.Fatal(err)
		}
		w := New(writer)
		_, _ = io.WriteString(w, strings.Repeat("line\n", 100)) // Confirm repeats a failure
		if err := w.Confirm(testwait.Context(t)); !errors.Is(err, want) {
			t.Errorf("%s: %v", script, err)
		}
		if err := errors.Join(writer.Close(), command.Wait()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnInterruptLeavesWholeLinesAndConfirmsOnlyWhatIsRead(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	reader, writer := newPipe(t)
	w := New(writer)
	write := func(lines ...string) {
		for _, line := range lines {
			if _, err := io.WriteString(w, line); err != nil {
				t.Fatal(err)
			}
		}
	}
	read := make(chan string, 1)
	readFour := func() {
		data, _ := io.ReadAll(io.LimitReader(reader, 4))
		read <- string(data)
	}
	write("a\n", "b\n")
	go readFour()
	if err := w.Confirm(ctx); err != nil || testwait.Receive(t, "the lines", read) != "a\nb\n" {
		t.Errorf("with a reader that keeps up: %v", err)
	}
	write("c\n", "d\n")
	err := w.Confirm(ctx)
	go readFour()
	if !errors.Is(err, context.Canceled) || testwait.Receive(t, "the lines", read) != "c\nd\n" {
		t.Errorf("with a reader that waits: %v", err)
	}
}
