package restore

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
)

// produceProgress identifies a topic that is restored at new offsets. ID is its id in the target.
type produceProgress struct {
	archive.Origin
	ID       state.ID `json:"id"`
	Finished bool     `json:"finished"`
}

// method is the way in which a topic gets its records.
type method int

const (
	// bySegments copies the remote segments of a tiered topic to the target's bucket.
	bySegments method = iota
	// byImport appends the batches of the backup to a held topic, at their original offsets.
	byImport
	// byProducer writes the records with an ordinary producer, so that they get new offsets.
	byProducer
)

// earlierRun describes a topic of the target that a restore has created.
type earlierRun struct {
	archive.Origin
	method   method
	finished bool
}

// findEarlierRuns recognizes the topics of the target that this restore could have created.
func (r *resolution) findEarlierRuns(ctx context.Context) error {
	r.earlier = map[string]earlierRun{}
	if err := r.readSegmentProgress(ctx); err != nil {
		return fmt.Errorf("--storage-config: %w", err)
	}
	if err := r.readProduceProgress(ctx); err != nil {
		return err
	}
	var imported []string
	for name, topic := range r.existing {
		_, known := r.earlier[name]
		if from, ok := archive.OriginOf(topic.ID); ok && !known && r.options.creates(name) {
			r.earlier[name] = earlierRun{Origin: from, method: byImport}
			imported = append(imported, name)
		}
	}
	configs, err := r.options.Cluster.Configs(ctx, client.TopicConfigs, imported)
	if err != nil {
		return fmt.Errorf("read the configurations of the target's topics: %w", err)
	}
	for _, name := range imported {
		run := r.earlier[name]
		run.finished = !inspect.IsTrue(configs[name].Own[importer.TopicKey])
		r.earlier[name] = run
	}
	return nil
}

func (r *resolution) readSegmentProgress(ctx context.Context) error {
	if r.options.Target == nil {
		return nil
	}
	names, err := progress.List(ctx, r.options.Target)
	if err != nil {
		return err
	}
	r.segmentProgress = map[string]progress.Topic{}
	for _, name := range names {
		if !r.options.creates(name) {
			continue
		}
		stored, err := progress.Read(ctx, r.options.Target, name)
		if err != nil {
			return err
		}
		r.segmentProgress[name] = stored
		if topic, exists := r.existing[name]; exists && state.ID(topic.ID) == stored.Target {
			from := archive.Origin{Point: stored.Generation, Topic: archive.Fingerprint(stored.Source)}
			r.earlier[name] = earlierRun{Origin: from, method: bySegments, finished: stored.Phase == progress.Done}
		}
	}
	return nil
}

func (r *resolution) readProduceProgress(ctx context.Context) error {
	// The request would make a new cluster create its topic of offsets.
	if !r.NewOffsets || len(r.existing) == 0 {
		return nil
	}
	offsets, err := r.options.Cluster.Admin.ListConsumerGroupOffsets(ctx, archive.ProgressGroup)
	if err != nil {
		return fmt.Errorf("read the offsets of group %s, which hold the progress of a restore: %w", archive.ProgressGroup, err)
	}
	for partition, offset := range offsets {
		var stored produceProgress
		topic, exists := r.existing[partition.Topic]
		isSelected := exists && r.options.creates(topic.Name)
		if isSelected && json.Unmarshal([]byte(offset.Metadata), &stored) == nil && stored.ID == state.ID(topic.ID) {
			r.earlier[topic.Name] = earlierRun{Origin: stored.Origin, method: byProducer, finished: stored.Finished}
		}
	}
	return nil
}

func (e *execution) writeProduceProgress(ctx context.Context, t *Topic, phase progress.Phase) error {
	topic, err := e.awaitTopic(ctx, t.Name)
	if err != nil {
		return err
	}
	text, err := json.Marshal(produceProgress{Origin: e.plannedOrigin(t), ID: state.ID(topic.ID), Finished: phase == progress.Done})
	if err != nil {
		return err
	}
	return e.await(ctx, func() error {
		return e.options.Cluster.Admin.AlterConsumerGroupOffsets(ctx, archive.ProgressGroup, client.Offsets{{Topic: t.Name}: {Metadata: string(text)}})
	})
}

// plannedOrigin returns the origin that this plan gives a topic.
func (r *resolution) plannedOrigin(t *Topic) archive.Origin {
	return archive.Origin{Point: r.Generation, Topic: archive.Fingerprint(t.id), TimeCut: r.cuts[t.id]}
}

// findHeld counts the held topics of the rules as those of an earlier run from the requested point.
func (r *resolution) findHeld(ctx context.Context) error {
	if len(r.options.Rules.held) == 0 {
		return nil
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(r.options.Rules.held)), func(name string) bool {
		_, exists := r.existing[name]
		return !exists
	})
	configs, err := r.options.Cluster.Configs(ctx, client.TopicConfigs, names)
	if err != nil {
		return fmt.Errorf("read the configurations of the standby's topics: %w", err)
	}
	for _, name := range names {
		r.earlier[name] = earlierRun{
			Point: r.options.Generation, Topic: archive.Fingerprint(r.options.Rules.held[name]),
			method:   byImport,
			finished: !inspect.IsTrue(configs[name].Own[importer.TopicKey]),
		}
	}
	return nil
}
