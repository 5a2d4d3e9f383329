package herder

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/connect/worker/store"
)

// maxFencingBackoff is the back-off at which a task stops asking for a round of fencing, and
// reports the failure in its status.
const maxFencingBackoff = time.Second

// awaitFencing returns when the config topic shows that the earlier generations of the job's
// connector are fenced (invariant 6).
func (j *job) awaitFencing(ctx context.Context) error {
	name := j.id.Connector
	var failure error
	for backoff := firstPublishBackoff; ; backoff *= 2 {
		// A task of an old generation must not go on, because its producer would fence its successor's.
		if err := j.checkCurrent(ctx); err != nil {
			return err
		}
		if c := j.w.configs.Snapshot().Connectors[name]; c != nil && c.Fenced() {
			return nil
		}
		if backoff > maxFencingBackoff {
			return fmt.Errorf("the leader has not fenced the earlier tasks of connector %s: %v", name, failure)
		}
		failure = j.w.onLeader(ctx, func() error { return j.w.fence(ctx, name) }, peerRequest{method: http.MethodPut, connector: name, operation: "fence"})
		if failure != nil && !retry.Sleep(ctx, backoff) {
			return ctx.Err()
		}
	}
}

// checkCurrent fails if the config topic has a later generation of the job's task.
func (j *job) checkCurrent(ctx context.Context) error {
	if err := j.w.configLog.ReadToEnd(ctx); err != nil {
		return err
	}
	if c := j.w.configs.Snapshot().Connectors[j.id.Connector]; c == nil || c.TasksVersion != j.version || j.ctx.Err() != nil {
		return errors.New("the task has been replaced or moved to another worker")
	}
	return nil
}

// fence runs a round of zombie fencing on the leader.
func (w *worker) fence(ctx context.Context, name string) error {
	unlock, err := w.lockConnector(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()
	c, err := w.readAsLeader(ctx, name)
	if err != nil {
		return err
	}
	return w.fenceLocked(ctx, c)
}

// fenceLocked needs the connector's lock. A second round at the same time could fence the
// producers that the first has just allowed.
func (w *worker) fenceLocked(ctx context.Context, c *store.Connector) error {
	if c.Fenced() {
		return nil
	}
	// A single task fences its predecessor itself, because they have the same transactional id.
	if c.FencedCount > 1 || (c.FencedCount == 1 && len(c.Tasks) != 1) {
		if err := w.Runner.FenceTasks(ctx, c.Config, c.FencedCount); err != nil {
			return serverError(err)
		}
	}
	return w.write(ctx, func(s *store.Snapshot) ([]store.Record, error) {
		if now := s.Connectors[c.Name]; now == nil || now.TasksVersion != c.TasksVersion {
			return nil, conflict("The tasks of connector %s were replaced during a round of zombie fencing", c.Name)
		}
		return []store.Record{store.FencingRecord(c.Name, len(c.Tasks))}, nil
	})
}

// readAsLeader returns a connector as of the end of the config topic.
func (w *worker) readAsLeader(ctx context.Context, name string) (*store.Connector, error) {
	s, _, err := w.readAllAsLeader(ctx)
	if err != nil {
		return nil, err
	}
	if !w.sees(s.Connectors[name]) {
		return nil, unknownConnector(name)
	}
	return s.Connectors[name], nil
}

// readAllAsLeader returns the whole config topic, and the leader's term in which it was read.
func (w *worker) readAllAsLeader(ctx context.Context) (read *store.Snapshot, term int, err error) {
	err = w.write(ctx, func(s *store.Snapshot) ([]store.Record, error) {
		read = s
		term = w.claimedTerm
		return nil, nil
	})
	return read, term, err
}
