package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
)

// selects reports whether a topic of the source is restored.
func (o Options) selects(topic string) bool {
	return (len(o.Topics) == 0 || slices.Contains(o.Topics, topic)) && !slices.Contains(o.Exclude, topic)
}

// nameOf returns the name in the target of a selected topic.
func (o Options) nameOf(topic string) string { return cmp.Or(o.As, topic) }

// creates reports whether a name in the target can be that of a selected topic.
func (o Options) creates(name string) bool {
	if o.As != "" {
		return name == o.As
	}
	return o.selects(name)
}

// selectTopics pairs the topics of the restore point with those that have segments.
func (p *Plan) selectTopics(ctx context.Context) error {
	saved := map[string]state.ID{}
	for id, t := range p.point.Topics {
		if t.Kind != state.Followed && p.options.selects(t.Name) {
			saved[t.Name] = id
		}
	}
	found, err := p.findSegments(ctx, saved)
	if p.Generation == 0 && errors.Is(err, objectstore.ErrDenied) { // A backup's policy allows nothing outside _backup/.
		return fmt.Errorf("--from: no restore point was found or chosen under that prefix, and remote segments cannot be read: %w", err)
	}
	if err != nil {
		return sourceError(err)
	}
	if len(found) == 0 && p.Generation == 0 {
		return errors.New("--from: the store has no backup and no segment to restore under that prefix")
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(found)), maps.Keys(saved))
	for _, name := range p.options.Topics {
		if !slices.Contains(names, name) {
			p.refuseUnknown(name)
		}
	}
	sorting.Sort(names)
	for _, name := range slices.Compact(names) {
		if t := p.selectTopic(name, saved[name], found[name]); t != nil {
			p.Topics = append(p.Topics, t)
		}
	}
	if p.options.Target != nil && slices.ContainsFunc(p.Topics, func(t *Topic) bool { return t.Kind == state.Tiered }) {
		return p.checkSeparate(ctx)
	}
	return nil
}

func (p *Plan) refuseUnknown(name string) {
	if p.options.Generation > 0 || !p.options.At.IsZero() {
		p.problem("Topic %s is not in the backup at restore point %d. Without --generation and --at, the newest point that has it is used.", name, p.Generation)
	} else {
		p.problem("Topic %s is not in the backup. Check its name; a plan without --topic lists the topics of the newest restore point.", name)
	}
}

// findSegments reads the manifests of the point's tiered topics. Where remote segments are the only
// protection, and no time is given, it also looks for topics that have uploaded since the point.
func (p *Plan) findSegments(ctx context.Context, saved map[string]state.ID) (found map[string][]*tieredTopic, err error) {
	wanted := p.options.selects
	if p.point.isOfContinuousBackup() || !p.options.At.IsZero() {
		wanted = func(name string) bool { return p.point.Topics[saved[name]].Kind == state.Tiered }
		if !slices.ContainsFunc(slices.Collect(maps.Keys(saved)), wanted) {
			return nil, nil
		}
	}
	found, p.logsWithoutManifest, err = readSource(ctx, p.options, wanted)
	return found, err
}

// selectTopic chooses among the topics that have had one name. The id is zero if the point has none.
// It returns nil to restore none.
func (p *Plan) selectTopic(name string, id state.ID, found []*tieredTopic) *Topic {
	sorting.SortFunc(found, func(a, b *tieredTopic) int { return cmp.Compare(b.lastUpload, a.lastUpload) })
	var chosen *tieredTopic
	if i := slices.IndexFunc(found, func(t *tieredTopic) bool { return t.id == kafka.UUID(id) }); i >= 0 {
		chosen = found[i]
	}
	_, saved := p.point.Topics[id]
	restoresAllOfCompletePoint := len(p.options.Topics) == 0 && len(p.point.Lacks) == 0
	hasNewerTopic := len(found) > 0 && found[0] != chosen && p.afterBackup(found[0])
	switch {
	case !saved && restoresAllOfCompletePoint && !p.afterBackup(found[0]):
		p.warn("Topic %s is not restored: it was deleted before the backup. --topic restores what remains of it.", name)
		return nil
	case !saved:
		chosen = found[0]
	case !hasNewerTopic || p.options.History == BackupHistory:
	case p.options.History == NewestHistory:
		chosen = found[0]
	case p.options.At.IsZero():
		p.problem("Topic %s was deleted and created again after the backup: its id is %s in the backup, and %s in newer segments. Choose with --history backup or --history newest.",
			name, id, found[0].id)
	}
	for _, t := range found {
		if t != chosen {
			p.warn("The segments of another topic named %s, with the id %s, are not restored.", name, t.id)
		}
	}
	if chosen != nil {
		id = state.ID(chosen.id)
	}
	return p.newTopic(name, id, chosen)
}

// afterBackup reports whether a topic has uploaded since the backup, or may have.
func (p *Plan) afterBackup(t *tieredTopic) bool {
	return p.Generation == 0 || t.lastUpload == 0 || t.lastUpload >= p.Time.UnixMilli()
}

func (p *Plan) newTopic(name string, id state.ID, found *tieredTopic) *Topic {
	t := &Topic{Source: name, Name: p.options.nameOf(name), id: id, found: found, configs: map[string]string{}, issued: map[int32]kafka.Offset{}}
	saved, inPoint := p.point.Topics[id]
	if !inPoint {
		// Unlimited retention deletes nothing that the unknown configuration would have kept.
		saved = state.Topic{Name: name, Kind: state.Tiered, Configs: map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}}
		t.warn("Topic %s is not in the backup, and is restored from its manifests. These are unknown: its configuration (retention is set to unlimited), "+
			"replication factor, log start, ACLs and committed offsets, and any partition after the last one that has uploaded a segment.", name)
	}
	t.saved = saved
	maps.Copy(t.configs, saved.Configs)
	delete(t.configs, kafka.RestoreGapsKey) // storeUnusedOffsets sets it for the new topic
	t.Kind = saved.Kind
	t.Partitions = int(saved.Partitions)
	if found != nil && t.Kind != state.Tiered && p.afterBackup(found) {
		t.warn("Topic %s became tiered after the backup, and is restored from its segments.", name)
		t.Kind = state.Tiered
		t.configs["cleanup.policy"] = "delete"
	}
	switch {
	case t.Kind == state.Tiered:
		t.method = bySegments
		t.configs[remoteStorageKey] = "true"
	case p.NewOffsets:
		t.method = byProducer
	default:
		t.method = byImport
	}
	if t.Kind == state.Tiered && found != nil && p.options.At.IsZero() {
		t.Partitions = max(t.Partitions, int(slices.Max(slices.Collect(maps.Keys(found.partitions))))+1)
	}
	return t
}
