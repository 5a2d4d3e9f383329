package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/protocol/kafka"
)

// semaphore limits what runs at a time to its capacity.
type semaphore chan struct{}

func (s semaphore) take() (release func()) {
	s <- struct{}{}
	return func() { <-s }
}

// execution is the state of Plan.Execute.
type execution struct {
	*Plan
	// requests limits the copies of all topics, and loads the compacted partitions in memory.
	requests, loads semaphore
	copied          atomic.Int64
	total           int64
}

// Execute restores what the plan lists, and returns warnings. A topic that fails does not stop the
// others. A plan is executed once; after an error, a new one continues.
func (p *Plan) Execute(ctx context.Context) (warnings []string, err error) {
	if len(p.Problems) > 0 {
		return nil, errors.New("the plan has problems, so nothing was changed")
	}
	e := &execution{Plan: p, requests: make(semaphore, p.options.Parallelism), loads: make(semaphore, 2)}
	for _, t := range p.Topics {
		e.total += t.Bytes
	}
	if err := e.applyAccess(ctx); err != nil { // invariant 5
		return nil, err
	}
	failures := make([]error, len(p.Topics))
	workers.Each(len(p.Topics), topicsAtATime, func(i int) {
		if t := p.Topics[i]; t.Phase != generation.Done {
			failures[i] = e.restoreTopic(ctx, t)
		}
	})
	var restored []*Topic
	for i, t := range p.Topics {
		if failures[i] != nil {
			failures[i] = fmt.Errorf("topic %s: %w", t.Name, failures[i])
		} else if t.Phase != generation.Done {
			restored = append(restored, t)
		}
	}
	warnings, err = e.commitOffsets(ctx, restored)
	shareWarnings, shareErr := e.setShareOffsets(ctx, restored)
	warnings = append(warnings, shareWarnings...)
	err = errors.Join(err, shareErr)
	if err == nil {
		err = each(ctx, len(restored), p.options.Parallelism, func(ctx context.Context, i int) error { return e.enter(ctx, restored[i], generation.Done) })
	}
	return warnings, errors.Join(append(failures, err)...)
}

// enter stores a phase before its first effect.
func (e *execution) enter(ctx context.Context, t *Topic, phase generation.Phase) error {
	t.progress.Phase = phase
	return generation.WriteProgress(ctx, e.options.Target, t.Name, t.progress)
}

func (e *execution) restoreTopic(ctx context.Context, t *Topic) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if !t.exists {
		if err := e.prepare(ctx, t); err != nil {
			return err
		}
		if err := e.create(ctx, t); err != nil {
			return err
		}
	}
	if _, err := e.awaitTopic(ctx, t.Name); err != nil {
		return err
	}
	switch t.Kind {
	case generation.Tiered:
		return e.checkExtents(ctx, t)
	case generation.Copied:
		return e.loadRecords(ctx, t)
	}
	return nil
}

// prepare gives a topic its id, and the segments that it will start with.
func (e *execution) prepare(ctx context.Context, t *Topic) error {
	if kafka.UUID(t.progress.Target).IsZero() {
		if err := e.abandon(ctx, t); err != nil {
			return err
		}
		id, err := kafka.RandomUUID(rand.Reader)
		if err != nil {
			return err
		}
		t.progress.Target = generation.ID(id)
	}
	if t.Kind != generation.Tiered {
		return nil
	}
	if err := e.enter(ctx, t, t.progress.Phase); err != nil {
		return err
	}
	transfers := t.transfers()
	if err := e.copySegments(ctx, t, transfers); err != nil {
		return err
	}
	if t.progress.Phase == generation.Copying {
		t.progress.Registered = time.Now().UTC()
		if err := e.enter(ctx, t, generation.Registering); err != nil {
			return err
		}
	}
	e.options.Progress("recording the segments of %s", t.Name)
	return e.register(ctx, transfers)
}

func (e *execution) create(ctx context.Context, t *Topic) error {
	e.options.Progress("creating %s", t.Name)
	before := t.progress.Phase
	if err := e.enter(ctx, t, generation.Creating); err != nil {
		return err
	}
	err := e.options.Cluster.Admin.CreateTopics(ctx, t.request(t.loadingConfigs()))
	// After these refusals no topic has the id, so the next run can keep the copies.
	if errors.Is(err, kerr.InvalidReplicationFactor) || errors.Is(err, kerr.ThrottlingQuotaExceeded) {
		return errors.Join(err, e.enter(ctx, t, before))
	}
	return err
}
