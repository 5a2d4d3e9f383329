package tooltest

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
)

// PipeTo returns a pipe to a shell command. printed closes the pipe, waits for the command and returns its output.
func PipeTo(t *testing.T, script string) (pipe *os.File, printed func() string) {
	t.Helper()
	reader, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	command := exec.Command("sh", "-c", script)
	command.Stdin = reader
	command.Stdout = &output
	if err := errors.Join(command.Start(), reader.Close()); err != nil {
		t.Fatal(err)
	}
	printed = sync.OnceValue(func() string {
		if err := errors.Join(pipe.Close(), command.Wait()); err != nil {
			t.Errorf("%s: %v", script, err)
		}
		return output.String()
	})
	t.Cleanup(func() { printed() })
	return pipe, printed
}
