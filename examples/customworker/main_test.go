package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/kafkatest"
)

// asWorker, in the environment, makes the test binary run main. That saves linking the program twice.
const asWorker = "CUSTOMWORKER_RUN_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(asWorker) != "" {
		main()
	}
	os.Exit(m.Run())
}

// TestCounterResumesAfterRestart runs the program twice, the second time with a higher limit. A built-in
// sink copies the numbers to a file.
func TestCounterResumesAfterRestart(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	worker := write("worker.properties", "bootstrap.servers="+kafkatest.Start(t).Addr()+"\nlisteners=http://127.0.0.1:0\n"+
		"key.converter=StringConverter\nvalue.converter=JsonConverter\noffset.storage.file.filename=offsets\noffset.flush.interval.ms=50")
	sink := write("sink.properties", "name=sink\nconnector.class=FileStreamSink\ntopics=numbers\nfile=out")
	for _, limit := range []int{700, 1200} {
		source := write("counter.json", fmt.Sprintf(`{"name":"counter","connector.class":"CounterSource","topic":"numbers","limit":%d}`, limit))
		stop := start(t, dir, "connect-standalone", worker, source, sink)
		var want strings.Builder
		for n := range limit {
			fmt.Fprintln(&want, n+1)
		}
		var got []byte
		testwait.Until(t, fmt.Sprint("the numbers up to ", limit), func() bool {
			got, _ = os.ReadFile(filepath.Join(dir, "out")) // it may not exist yet
			return len(got) >= want.Len()
		})
		stop()
		if string(got) != want.String() {
			t.Fatalf("the file does not hold the numbers up to %d once each, but %d lines", limit, strings.Count(string(got), "\n"))
		}
	}
}

// start runs the program until it is ready, and returns a function that interrupts it.
func start(t *testing.T, dir string, args ...string) (stop func()) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), asWorker+"=1")
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(stdout).ReadString('\n'); !strings.Contains(line, "connect-standalone is ready at http://127.0.0.1:") {
		t.Fatalf("the program prints %q (%v, %v)", line, err, cmd.Wait())
	}
	return func() {
		if err := errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait()); err != nil {
			t.Error(err)
		}
	}
}
