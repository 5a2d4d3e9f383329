package restore

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// origin is the restore point and the topic that a topic of the target was restored from.
type origin struct {
	Point int64 `json:"point"`
	// Topic is the fingerprint of the topic's id.
	Topic uint32 `json:"source"`
	timeCut
}

func fingerprint(id state.ID) uint32 { return crc32.ChecksumIEEE(id[:]) }

// The id of an imported topic has 4 random bytes, the point in 5, the fingerprint in 4, and the low
// 3 bytes of a CRC of those.
const (
	idPoint = 4
	idTopic = 9
	idCheck = 13
)

// newID returns a topic id that encodes an origin.
func (o origin) newID() (kafka.UUID, error) {
	id, err := kafka.RandomUUID(rand.Reader)
	number := o.Point
	if o.At != 0 {
		number = o.bits()
	}
	copy(id[idPoint:idTopic], binary.BigEndian.AppendUint64(nil, uint64(number))[3:])
	binary.BigEndian.PutUint32(id[idTopic:], o.Topic)
	return withCheck(id), err
}

func withCheck(id kafka.UUID) kafka.UUID {
	copy(id[idCheck:], binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(id[:idCheck]))[1:])
	return id
}

// originOf decodes a topic id. It reports false for all but one in 2^24 of the ids that no restore chose.
func originOf(id kafka.UUID) (origin, bool) {
	number := binary.BigEndian.Uint64(append(make([]byte, 3, 8), id[idPoint:idTopic]...))
	from := origin{Point: int64(number), Topic: binary.BigEndian.Uint32(id[idTopic:])}
	if number&cutFlag != 0 {
		from.timeCut = cutOf(from.Point, time.Now())
		from.Point = 0
	}
	return from, id == withCheck(id)
}

// progressGroup is the consumer group that records how far a restore at new offsets has come. Such a restore
// cannot choose the id of a topic, so the id cannot encode the origin. Instead the group commits an offset in
// partition 0 of the topic, with a produceProgress as its metadata. The target deletes that offset together with
// the topic.
const progressGroup = "barnabas-restore"

// produceProgress identifies a topic that is restored at new offsets. ID is its id in the target.
type produceProgress struct {
	origin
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
	origin
	method   method
	finished bool
}

// findEarlierRuns recognizes the topics of the target that this restore could have created.
func (p *Plan) findEarlierRuns(ctx context.Context) error {
	p.earlier = map[string]earlierRun{}
	if err := p.readSegmentProgress(ctx); err != nil {
		return fmt.Errorf("--storage-config: %w", err)
	}
	if err := p.readProduceProgress(ctx); err != nil {
		return err
	}
	var imported []string
	for name, topic := range p.existing {
		_, known := p.earlier[name]
		if from, ok := originOf(topic.ID); ok && !known && p.options.creates(name) {
			p.earlier[name] = earlierRun{origin: from, method: byImport}
			imported = append(imported, name)
		}
	}
	configs, err := p.options.Cluster.Configs(ctx, client.TopicConfigs, imported)
	if err != nil {
		return fmt.Errorf("read the configurations of the target's topics: %w", err)
	}
	for _, name := range imported {
		run := p.earlier[name]
		run.finished = !inspect.IsTrue(configs[name].Own[importer.TopicKey])
		p.earlier[name] = run
	}
	return nil
}

func (p *Plan) readSegmentProgress(ctx context.Context) error {
	if p.options.Target == nil {
		return nil
	}
	names, err := progress.List(ctx, p.options.Target)
	if err != nil {
		return err
	}
	p.segmentProgress = map[string]progress.Topic{}
	for _, name := range names {
		if !p.options.creates(name) {
			continue
		}
		stored, err := progress.Read(ctx, p.options.Target, name)
		if err != nil {
			return err
		}
		p.segmentProgress[name] = stored
		if topic, exists := p.existing[name]; exists && state.ID(topic.ID) == stored.Target {
			from := origin{Point: stored.Generation, Topic: fingerprint(stored.Source)}
			p.earlier[name] = earlierRun{origin: from, method: bySegments, finished: stored.Phase == progress.Done}
		}
	}
	return nil
}

func (p *Plan) readProduceProgress(ctx context.Context) error {
	// The request would make a new cluster create its topic of offsets.
	if !p.NewOffsets || len(p.existing) == 0 {
		return nil
	}
	offsets, err := p.options.Cluster.Admin.ListConsumerGroupOffsets(ctx, progressGroup)
	if err != nil {
		return fmt.Errorf("read the offsets of group %s, which hold the progress of a restore: %w", progressGroup, err)
	}
	for partition, offset := range offsets {
		var r produceProgress
		topic, exists := p.existing[partition.Topic]
		isSelected := exists && p.options.creates(topic.Name)
		if isSelected && json.Unmarshal([]byte(offset.Metadata), &r) == nil && r.ID == state.ID(topic.ID) {
			p.earlier[topic.Name] = earlierRun{origin: r.origin, method: byProducer, finished: r.Finished}
		}
	}
	return nil
}

func (e *execution) writeProduceProgress(ctx context.Context, t *Topic, phase progress.Phase) error {
	topic, err := e.awaitTopic(ctx, t.Name)
	if err != nil {
		return err
	}
	text, err := json.Marshal(produceProgress{origin: e.plannedOrigin(t), ID: state.ID(topic.ID), Finished: phase == progress.Done})
	if err != nil {
		return err
	}
	return e.await(ctx, func() error {
		return e.options.Cluster.Admin.AlterConsumerGroupOffsets(ctx, progressGroup, client.Offsets{{Topic: t.Name}: {Metadata: string(text)}})
	})
}

// plannedOrigin returns the origin that this plan gives a topic.
func (p *Plan) plannedOrigin(t *Topic) origin {
	return origin{Point: p.Generation, Topic: fingerprint(t.id), timeCut: p.cuts[t.id]}
}

// findHeld counts the held topics of the rules as those of an earlier run from the requested point.
func (p *Plan) findHeld(ctx context.Context) error {
	if len(p.options.Rules.held) == 0 {
		return nil
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(p.options.Rules.held)), func(name string) bool {
		_, exists := p.existing[name]
		return !exists
	})
	configs, err := p.options.Cluster.Configs(ctx, client.TopicConfigs, names)
	if err != nil {
		return fmt.Errorf("read the configurations of the standby's topics: %w", err)
	}
	for _, name := range names {
		p.earlier[name] = earlierRun{
			Point: p.options.Generation, Topic: fingerprint(p.options.Rules.held[name]),
			method:   byImport,
			finished: !inspect.IsTrue(configs[name].Own[importer.TopicKey]),
		}
	}
	return nil
}
