package task

import (
	"context"
	"errors"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/connect/worker/offsets"
)

// sourceOffsets is where a source's offsets are stored. A connector has a topic of its own if
// it names one, or if it writes transactions to another cluster. The worker's store then
// supplies the offsets that the own topic lacks, and gets a copy of each change (KIP-618).
type sourceOffsets struct {
	runner *Runner
	name   string
	topic  string         // what a transaction writes to
	own    *offsets.Topic // may be nil
}

func (r *Runner) openSourceOffsets(ctx context.Context, c connector) (*sourceOffsets, error) {
	s := &sourceOffsets{runner: r, name: c.Name, topic: r.OffsetsTopic}
	producer := r.producerProperties(&c.Settings, "connector-offsets-"+c.Name)
	elsewhere := producer["bootstrap.servers"] != r.Connection["bootstrap.servers"]
	if c.OffsetsTopic != "" {
		s.topic = c.OffsetsTopic
	}
	hasOwn := s.topic != r.OffsetsTopic || (elsewhere && (r.requiresTransactions(&c.Settings) || c.OffsetsTopic != ""))
	if r.OffsetsTopic == "" || !hasOwn {
		return s, nil
	}
	if err := requireForOffsets(ctx, c, r.onOwnOffsets(&c.Settings)); err != nil {
		return nil, err
	}
	r.mu.Lock()
	topic := client.NewTopic{Name: s.topic, Partitions: r.offsetPartitions, ReplicationFactor: r.offsetReplicas, Configs: map[string]string{"cleanup.policy": "compact"}}
	r.mu.Unlock()
	err := r.ensureTopic(ctx, &c.Settings, topic)
	if err == nil {
		delete(producer, "transactional.id")
		s.own, err = offsets.NewTopic(s.topic, producer, r.consumerProperties(&c.Settings, producer["client.id"]), r.Log)
	}
	return s, err
}

func (s *sourceOffsets) load(ctx context.Context) (offsets.Set, error) {
	set, err := s.runner.offsets.Load(ctx, s.name)
	if err != nil || s.own == nil {
		return set, classify(err)
	}
	own, err := s.own.Load(ctx, s.name)
	maps.Copy(set, own)
	return set, classify(err)
}

// write stores changes. If commit is not nil, it writes them to s.topic in a transaction.
func (s *sourceOffsets) write(ctx context.Context, changes []offsets.Change, commit func() error) error {
	primary := s.runner.offsets
	if s.own != nil {
		primary = s.own
		// An offset that stayed in the worker's store would come back in place of a deleted one.
		deletions := slices.DeleteFunc(slices.Clone(changes), func(c offsets.Change) bool { return c.Value != nil })
		if err := s.runner.offsets.Write(ctx, deletions); err != nil {
			return classify(err)
		}
	}
	if commit == nil {
		commit = func() error { return primary.Write(ctx, changes) }
	}
	if err := commit(); err != nil || s.own == nil {
		return classify(err)
	}
	if err := s.runner.offsets.Write(ctx, changes); err != nil && !errors.Is(err, context.Canceled) {
		s.runner.Log.Warn("the copy of a connector's offsets in the worker's topic is out of date", "connector", s.name, "error", err)
	}
	return nil
}

func (s *sourceOffsets) Close() error {
	if s.own == nil {
		return nil
	}
	return s.own.Close()
}
