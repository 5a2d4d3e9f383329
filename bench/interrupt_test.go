package main

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestAnInterruptEndsEveryProcessOfAWorkloadThatGoesOn(t *testing.T) {
	const variable = "BENCH_TEST_INTERRUPT"
	if os.Getenv(variable) != "" {
		interruptEndlessWork(t)
		return
	}
	program := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=1m")
	program.Env = append(os.Environ(), variable+"=1")
	// A process that survives keeps the output open, which is an error after this time.
	program.WaitDelay = 20 * time.Second
	out, err := program.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// interruptEndlessWork interrupts a workload that starts its server again whenever it ends.
func interruptEndlessWork(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	err := untilInterrupted(ctx, func() error {
		for {
			server := exec.Command("sh", "-c", "sleep 60 & echo started; wait")
			server.Stderr = os.Stderr
			out, err := server.StdoutPipe()
			if err != nil {
				return err
			}
			if err := server.Start(); err != nil {
				return err
			}
			bufio.NewScanner(out).Scan()
			interrupt()
			if server.Wait() == nil {
				return nil
			}
		}
	})
	if err == nil || !strings.HasPrefix(err.Error(), "interrupted") {
		t.Errorf("got %v", err)
	}
}
