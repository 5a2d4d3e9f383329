package loader

import (
	"context"
	"sync"

	"barnabas/internal/base/chans"
	"barnabas/internal/kraft/metadata/image"
)

// Start begins to publish and to write snapshots, on goroutines of its own, until
// Close. Who drives the loader step by step calls Publish and WriteSnapshot instead.
func (l *Loader) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	l.cancel = cancel
	l.tasks.Add(3)
	go l.run(ctx, l.controller.wake, func() bool { return l.controller.publish(l.opts.ControllerPublishers) != nil })
	go l.run(ctx, l.broker.wake, l.publishBroker)
	go l.run(ctx, l.wakeSnapshot, l.WriteSnapshot)
}

// Close ends publishing and waits for a publication or snapshot that is under way. It
// may be called again.
func (l *Loader) Close() {
	if l.cancel != nil {
		l.cancel()
	}
	l.tasks.Wait()
}

// run calls step after each wake-up as long as it finds something to do.
func (l *Loader) run(ctx context.Context, wake <-chan struct{}, step func() bool) {
	defer l.tasks.Done()
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		}
		for ctx.Err() == nil && step() {
		}
	}
}

// Publish gives the publishers what they were not given yet and says whether there was
// anything.
func (l *Loader) Publish() bool {
	published := l.controller.publish(l.opts.ControllerPublishers) != nil
	return l.publishBroker() || published
}

func (l *Loader) publishBroker() bool {
	d := l.broker.publish(l.opts.Publishers)
	if d == nil {
		return false
	}
	l.shown.Store(d.New)
	l.judge(d.New)
	return true
}

// lane holds the deltas that one list of publishers has not been given yet.
type lane struct {
	wake chan struct{}

	mu      sync.Mutex
	pending []*image.Delta // guarded by mu
}

func (l *lane) add(d *image.Delta) {
	l.mu.Lock()
	l.pending = append(l.pending, d)
	if len(l.pending) == maxPending {
		l.pending = []*image.Delta{image.Merge(l.pending...)}
	}
	l.mu.Unlock()
	chans.Wake(l.wake)
}

// publish gives the publishers all pending deltas as one, and returns it, or nil.
func (l *lane) publish(publishers []Publisher) *image.Delta {
	l.mu.Lock()
	pending := l.pending
	l.pending = nil
	l.mu.Unlock()
	if len(pending) == 0 {
		return nil
	}
	d := image.Merge(pending...)
	for _, p := range publishers {
		p.Publish(d)
	}
	return d
}
