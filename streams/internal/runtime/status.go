package runtime

import (
	"context"
	"time"

	"barnabas/internal/base/chans"
)

// watchReady passes each change of Ready to the user's listener, from a goroutine of its own, so that the
// listener blocks no task. stop ends that goroutine; its last call of the listener has false.
func (in *Instance) watchReady(ctx context.Context) (stop func()) {
	if in.config.ReadyChanged == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		reported := false
		for ended := false; !ended; {
			select {
			case <-in.readyCheck:
			case <-ctx.Done():
				ended = true
			}
			if ready := in.Ready() && !ended; ready != reported {
				reported = ready
				in.config.ReadyChanged(ready)
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// checkReady is called after each change that Ready depends on.
func (in *Instance) checkReady() { chans.Wake(in.readyCheck) }

// Pause makes the threads commit and then process nothing until Resume.
func (in *Instance) Pause() { in.paused.Store(true) }

// Resume ends a pause.
func (in *Instance) Resume() { in.paused.Store(false) }

// Paused reports whether Pause was called after the last Resume.
func (in *Instance) Paused() bool { return in.paused.Load() }

// rest is a round of a paused thread.
func (t *thread) rest() error {
	if !t.current.rebalancing && t.needsCommit() {
		if err := t.commit(); err != nil {
			return err
		}
	}
	_, err := t.waker.poll(t.running, nil, min(t.config.Poll, time.Second))
	for _, a := range t.tasks {
		a.ResetIdle() // input may have arrived that the thread has not seen
	}
	return err
}
