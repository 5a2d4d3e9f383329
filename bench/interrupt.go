package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"barnabas/bench/proc"
)

// windDown is how long an interrupted workload gets to finish the files that it is writing, before
// they are removed.
const windDown = time.Second

// notifyInterrupts returns a context that ends at Ctrl-C, at SIGTERM, and when the terminal closes.
func notifyInterrupts() (context.Context, context.CancelFunc) {
	// A closed pipe on the standard output must not end the program before it has cleaned up.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	return signal.NotifyContext(context.Background(), signals...)
}

// untilInterrupted runs work. If ctx ends first, it kills all servers and clients, and the program can
// start no more. It then waits only briefly for work, because a load may retry for minutes.
func untilInterrupted(ctx context.Context, work func() error) error {
	result := make(chan error, 1)
	go func() {
		result <- work()
		close(result)
	}()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
	}
	if ctx.Err() == nil {
		return err
	}
	syscall.ForkLock.Lock() // held until the program ends
	err = errors.Join(errors.New("interrupted"), err, proc.KillDescendants(os.Getpid()))
	select {
	case last := <-result:
		return errors.Join(err, last)
	case <-time.After(windDown):
		return err
	}
}
