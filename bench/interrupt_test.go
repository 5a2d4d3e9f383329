package main

import (
	"bufio"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestASignalEndsEveryProcessOfAWorkloadThatGoesOn(t *testing.T) {
	const variable = "BENCH_TEST_INTERRUPT"
	signals := map[string]syscall.Signal{"INT": syscall.SIGINT, "TERM": syscall.SIGTERM, "HUP": syscall.SIGHUP}
	if name := os.Getenv(variable); name != "" {
		interruptEndlessWork(t, signals[name])
		return
	}
	// A program inherits no ignored SIGHUP from one that handles it, so this also works under nohup.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	for name := range signals {
		program := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=1m")
		program.Env = append(os.Environ(), variable+"="+name)
		// A process that survives keeps the output open, which is an error after this time.
		program.WaitDelay = 20 * time.Second
		out, err := program.CombinedOutput()
		if err != nil {
			t.Errorf("SIG%s: %v\n%s", name, err, out)
		}
	}
}

// interruptEndlessWork interrupts a workload that starts its server again whenever it ends.
func interruptEndlessWork(t *testing.T, interrupt syscall.Signal) {
	ctx, stop := notifyInterrupts()
	defer stop()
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
			if err := syscall.Kill(os.Getpid(), interrupt); err != nil {
				return err
			}
			if server.Wait() == nil {
				return nil
			}
		}
	})
	if err == nil || !strings.HasPrefix(err.Error(), "interrupted") {
		t.Errorf("got %v", err)
	}
}
