package main

import (
	"context"
	"errors"
	"os"
	"syscall"

	"barnabas/bench/proc"
)

// untilInterrupted runs work. If ctx ends first, it kills all servers and clients, and the program can
// start no more. It then does not wait for work, because a load may retry for minutes.
func untilInterrupted(ctx context.Context, work func() error) error {
	result := make(chan error, 1)
	go func() { result <- work() }()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
	}
	if ctx.Err() == nil {
		return err
	}
	syscall.ForkLock.Lock() // held until the program ends
	return errors.Join(errors.New("interrupted"), err, proc.KillDescendants(os.Getpid()))
}
