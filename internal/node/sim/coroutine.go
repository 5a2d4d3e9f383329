package sim

import (
	"iter"
	"time"
)

// coroutine runs blocking code of a process as a series of events. Only one coroutine or event runs
// at a time, so a run stays deterministic. If the process dies, the coroutine never continues.
type coroutine struct {
	p     *process
	next  func() (struct{}, bool)
	stop  func()
	yield func(struct{}) bool
}

// unwind is the panic that ends the waiting coroutines after a run.
type unwind struct{}

// spawn runs f as a coroutine, soon.
func (p *process) spawn(f func()) {
	w := p.w
	w.after(w.delay(time.Millisecond), p, func() {
		c := &coroutine{p: p}
		c.next, c.stop = iter.Pull(func(yield func(struct{}) bool) {
			c.yield = yield
			f()
		})
		w.coroutines[c] = true
		c.resume()
	})
}

// resume continues the coroutine until it waits again or ends. It is called by an event of its process.
func (c *coroutine) resume() {
	w := c.p.w
	w.running = c
	_, waits := c.next()
	w.running = nil
	if !waits {
		delete(w.coroutines, c)
	}
}

// sleep lets the running coroutine wait.
func (w *world) sleep(d time.Duration) {
	w.suspend(func(resume func()) { w.after(d, w.running.p, resume) })
}

// suspend lets the running coroutine wait until a later event of its process calls the function
// that arrange is given.
func (w *world) suspend(arrange func(resume func())) {
	c := w.running
	if c == nil {
		panic(unwind{})
	}
	arrange(c.resume)
	if !c.yield(struct{}{}) {
		panic(unwind{})
	}
}

// endCoroutines frees the coroutines that still wait.
func (w *world) endCoroutines() {
	w.running = nil
	for c := range w.coroutines {
		func() {
			defer func() { _ = recover() }() // the run is over, so no panic of it matters
			c.stop()
		}()
	}
}
