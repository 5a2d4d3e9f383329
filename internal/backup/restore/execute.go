package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/tiered"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// execution is the state of Plan.Execute.
type execution struct {
	*Plan
	segments *tiered.Copier
	copied   atomic.Int64
	total    int64
	// failedGroups did not get their positions.
	failedGroups map[string]bool
}

// Execute restores what the plan lists, and returns warnings. A topic that fails does not stop the
// others, except that copied records are read in one pass. A plan is executed once; after an error, a
// new one continues.
func (p *Plan) Execute(ctx context.Context) (warnings []string, err error) {
	if len(p.Problems) > 0 {
		return nil, errors.New("the plan has problems, so nothing was changed")
	}
	e := &execution{Plan: p, failedGroups: map[string]bool{}}
	e.segments = tiered.NewCopier(p.options.Source, p.options.Target, p.options.Parallelism, e.reportBytes)
	for _, t := range p.Topics {
		e.total += t.Bytes
	}
	if err := e.applyAccess(ctx); err != nil { // invariant 5
		return nil, err
	}
	applyErr := e.applyRecords(ctx)
	warnings, releaseErr := e.release(ctx)
	failures := []error{applyErr, releaseErr}
	for _, t := range p.Topics {
		if t.failure != nil && !errors.Is(t.failure, errCommonStep) {
			failures = append(failures, fmt.Errorf("topic %s: %w", t.Name, t.failure))
		}
	}
	err = errors.Join(failures...)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return warnings, err
}

// applyRecords brings the topics to the point, and can be repeated. The failure of a single topic is kept in that topic.
func (e *execution) applyRecords(ctx context.Context) error {
	// The topics that get imported or produced records are created before the slow copy of segments. That keeps
	// clients from taking their names, and lets a run after an interruption find out from them which point was
	// used.
	e.eachTopic(ctx, e.remaining(byImport), e.createForImport)
	e.eachTopic(ctx, e.remaining(byProducer), e.createForProducer)
	e.eachTopic(ctx, e.remaining(bySegments), e.restoreSegments)
	importErr := runForAll(ctx, e.remaining(byImport), e.importRecords)
	produceErr := runForAll(ctx, e.remaining(byProducer), e.produceRecords)
	return errors.Join(importErr, produceErr)
}

// remaining returns the pending topics that use one of the methods, and have not failed in this run.
func (e *execution) remaining(methods ...method) []*Topic {
	return slices.DeleteFunc(slices.Clone(e.Topics), func(t *Topic) bool {
		return !t.pending() || t.failure != nil || !slices.Contains(methods, t.method)
	})
}

func (e *execution) eachTopic(ctx context.Context, topics []*Topic, step func(context.Context, *Topic) error) {
	workers.Each(len(topics), topicsAtATime, func(i int) {
		err := ctx.Err()
		if err == nil {
			err = step(ctx, topics[i])
		}
		topics[i].failure = err
	})
}

// errCommonStep is the failure of each topic of a failed runForAll. The cause is reported once, and not for each
// topic.
var errCommonStep = errors.New("its records were not written")

// runForAll runs one step that handles all the topics. If the step fails, all of them count as failed.
func runForAll(ctx context.Context, topics []*Topic, step func(context.Context, []*Topic) error) error {
	if len(topics) == 0 {
		return nil
	}
	err := step(ctx, topics)
	if err != nil {
		for _, t := range topics {
			t.failure = errCommonStep
		}
	}
	return err
}

// reportBytes adds to the bytes that are restored.
func (e *execution) reportBytes(n int) {
	copied := e.copied.Add(int64(n))
	e.options.Progress("restored %d of %d MB", copied/1e6, max(copied, e.total)/1e6)
}

// storePhase records in the target's bucket that a tiered topic enters a phase. It is called before the first
// effect of that phase, so that a later run knows what may have happened.
func (e *execution) storePhase(ctx context.Context, t *Topic, phase progress.Phase) error {
	t.progress.Phase = phase
	return progress.Write(ctx, e.options.Target, t.Name, t.progress)
}

func (e *execution) restoreSegments(ctx context.Context, t *Topic) error {
	if !t.createdEarlier {
		if err := e.prepare(ctx, t); err != nil {
			return err
		}
		if err := e.createTiered(ctx, t); err != nil {
			return err
		}
	}
	return e.checkExtents(ctx, t)
}

// prepare gives a tiered topic its id, and the segments that it will start with.
func (e *execution) prepare(ctx context.Context, t *Topic) error {
	if kafka.UUID(t.progress.Target).IsZero() {
		if err := e.abandon(ctx, t); err != nil {
			return err
		}
		id, err := kafka.RandomUUID(rand.Reader)
		if err != nil {
			return err
		}
		t.progress.Target = state.ID(id)
	}
	if err := e.storePhase(ctx, t, t.progress.Phase); err != nil {
		return err
	}
	transfers := t.transfers()
	if err := e.segments.Copy(ctx, t.Name, t.progress.Target, transfers); err != nil {
		return err
	}
	if t.progress.Phase == progress.Copying {
		t.progress.Registered = time.Now().UTC()
		if err := e.storePhase(ctx, t, progress.Registering); err != nil {
			return err
		}
	}
	e.options.Progress("recording the segments of %s", t.Name)
	return e.register(ctx, transfers)
}

func (e *execution) createTiered(ctx context.Context, t *Topic) error {
	before := t.progress.Phase
	if err := e.storePhase(ctx, t, progress.Creating); err != nil {
		return err
	}
	err := e.create(ctx, t.request(t.configs))
	// After these refusals no topic has the id, so the next run can keep the copies.
	if errors.Is(err, kerr.InvalidReplicationFactor) || errors.Is(err, kerr.ThrottlingQuotaExceeded) {
		return errors.Join(err, e.storePhase(ctx, t, before))
	}
	return err
}

func (e *execution) create(ctx context.Context, topic client.NewTopic) error {
	e.options.Progress("creating %s", topic.Name)
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := e.options.Cluster.Admin.CreateTopics(ctx, topic); err != nil {
		return err
	}
	_, err := e.awaitTopic(ctx, topic.Name)
	return err
}

// awaitTopic waits until a broker knows a topic that is being created.
func (e *execution) awaitTopic(ctx context.Context, name string) (topic inspect.Topic, err error) {
	err = e.await(ctx, func() error {
		topic, err = e.options.Cluster.Topic(ctx, name)
		return err
	})
	return topic, err
}

// errStale means that a broker does not know a change of a topic yet.
var errStale = errors.New("a broker still has its old configuration")

// await repeats a request while a broker does not know its topic, or its change, yet.
func (e *execution) await(ctx context.Context, request func() error) error {
	deadline := time.Now().Add(e.options.Cluster.Conn.Timeout)
	for {
		err := request()
		behind := errors.Is(err, client.ErrUnknownTopic) || errors.Is(err, errStale)
		if !behind || time.Now().After(deadline) || !retry.Sleep(ctx, adminconn.RetryPause) {
			return err
		}
	}
}

// resetKeys gives some keys of a topic their planned values, and waits until a broker shows them.
func (e *execution) resetKeys(ctx context.Context, t *Topic, keys ...string) error {
	var changes []client.ConfigChange
	for _, key := range keys {
		if value, set := t.configs[key]; set {
			changes = append(changes, client.Set(key, value))
		} else {
			changes = append(changes, client.Unset(key))
		}
	}
	if err := e.options.Cluster.Admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs(t.Name): changes}); err != nil {
		return err
	}
	return e.await(ctx, func() error {
		configs, err := e.options.Cluster.Configs(ctx, client.TopicConfigs, []string{t.Name})
		for _, key := range keys {
			_, has := configs[t.Name].Own[key]
			if _, planned := t.configs[key]; has && !planned {
				return errStale
			}
		}
		return err
	})
}
