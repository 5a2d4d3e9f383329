package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/workload"
)

const partitions = workload.Partitions

// world is a pipeline whose clients run for a test.
type world struct {
	*workload.Pipeline
	t *testing.T

	ctx     context.Context // of all clients; stop ends it
	stop    context.CancelCauseFunc
	clients sync.WaitGroup
}

// newWorld makes the topics and runs all clients but the transformers. They end with the test.
func newWorld(t *testing.T, address string) *world {
	t.Helper()
	w := emptyWorld(t, address, "")
	createTopics(t, address, partitions, w.Inputs, w.Outputs)
	w.run("feeder", func(ctx context.Context) error { return w.Feed(ctx, 2000, 0) })
	w.watch()
	return w
}

// emptyWorld has no topics and no clients yet. Its names start with prefix.
func emptyWorld(t *testing.T, address, prefix string) *world {
	w := &world{t: t, Pipeline: workload.NewPipeline(address, prefix, t.Logf)}
	w.ctx, w.stop = context.WithCancelCause(context.Background())
	t.Cleanup(w.end)
	return w
}

// watch runs the clients that read the group's offsets and the outputs.
func (w *world) watch() {
	w.run("observer", func(ctx context.Context) error { return w.Observe(ctx, 50*time.Millisecond) })
	w.run("reader", w.Follow)
}

// transform runs a transformer of franz-go.
func (w *world) transform(id string) {
	w.run(id, func(ctx context.Context) error { return w.Transform(ctx, id, 0) })
}

// run has a client work until all end. One that fails ends the others.
func (w *world) run(what string, do func(context.Context) error) {
	w.clients.Go(func() {
		if err := do(w.ctx); err != nil {
			w.t.Errorf("%s: %s: %v", w.Group, what, err)
			w.stop(workload.ErrAbandoned)
		}
	})
}

func (w *world) end() {
	if w.t.Failed() {
		w.stop(workload.ErrAbandoned)
	}
	w.stop(nil)
	w.clients.Wait()
}

// waitForMoment waits for a number of transactions, and then for up to half a second.
func (w *world) waitForMoment(rng *rand.Rand, transactions int64) {
	w.t.Helper()
	w.waitForTransactions(transactions)
	workload.Sleep(w.ctx, time.Duration(rng.IntN(500))*time.Millisecond)
}

func (w *world) waitForTransactions(n int64) {
	w.t.Helper()
	waitFor(w.t, w.ctx, fmt.Sprintf("%d transactions", n), func() bool { return w.Committed.Load() >= n })
}

// conclude ends the clients when they have committed so many transactions, and checks
// what they saw and what is there.
func (w *world) conclude(transactions int64) {
	w.t.Helper()
	w.waitForTransactions(transactions)
	w.stopWhenRead()
	w.verify()
}

// stopWhenRead asks the clients to end once the reader has what is committed now.
func (w *world) stopWhenRead() {
	w.t.Helper()
	made := w.Consumed.Load()
	waitFor(w.t, w.ctx, fmt.Sprintf("%d outputs to be read", made), func() bool { return w.Read.Load() >= made })
	w.stop(nil)
}

// verify waits for the clients to end, reads the topics and checks the history.
func (w *world) verify() {
	w.t.Helper()
	w.end()
	auditing := testwait.Context(w.t)
	if err := w.Audit(auditing); err != nil {
		w.t.Fatal(err)
	}
	w.t.Logf("%s: %d transactions committed, %d aborted, %d ended unknown; %d inputs, %d consumed", w.Group, w.Committed.Load(), w.Aborted.Load(), w.Unknown.Load(), w.Sent.Load(), w.Consumed.Load())
	report(w.t, w.History)
}
