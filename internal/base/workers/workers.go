// Package workers runs tasks on goroutines of their own, as many as there are tasks but no
// more than a limit. What queues is bounded by those who submit.
//
// Files:
//
//	workers.go  Pool
//	each.go     Each, a parallel loop
package workers

import "sync"

// Task is a piece of work. Submitting a pointer that implements it allocates nothing.
type Task interface{ Run() }

// Func makes a Task of a function.
type Func func()

// Run calls f.
func (f Func) Run() { f() }

// Pool runs tasks, later and not on the goroutine that submits them. All methods
// may be called from any goroutine.
type Pool struct {
	limit int

	mu      sync.Mutex
	queue   []Task // guarded by mu
	running int    // guarded by mu
	closed  bool   // guarded by mu
	wait    sync.WaitGroup
}

// New returns a pool of at most so many goroutines.
func New(limit int) *Pool { return &Pool{limit: limit} }

// Submit lets f run soon. After Close it does nothing.
func (w *Pool) Submit(f func()) { w.TrySubmit(Func(f)) }

// TrySubmit lets t run soon. After Close it returns false, and t does not run.
func (w *Pool) TrySubmit(t Task) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.closed:
		return false
	case w.running == w.limit:
		w.queue = append(w.queue, t)
	default:
		w.running++
		w.wait.Add(1)
		go w.work(t)
	}
	return true
}

func (w *Pool) work(t Task) {
	defer w.wait.Done()
	for t != nil {
		t.Run()
		t = w.take()
	}
}

// take gives the next task, or nil and this worker's place.
func (w *Pool) take() Task {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue) == 0 {
		w.queue = nil
		w.running--
		return nil
	}
	t := w.queue[0]
	w.queue[0] = nil
	w.queue = w.queue[1:]
	return t
}

// Close waits until everything that was submitted has run.
func (w *Pool) Close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.wait.Wait()
}
