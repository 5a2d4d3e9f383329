package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/tiered"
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
func (r *resolution) selectTopics(ctx context.Context) error {
	saved := map[string]state.ID{}
	for id, t := range r.point.Topics {
		if t.Kind != state.Followed && r.options.selects(t.Name) {
			saved[t.Name] = id
		}
	}
	found, err := r.findSegments(ctx, saved)
	if r.Generation == 0 && errors.Is(err, objectstore.ErrDenied) { // A backup's policy allows nothing outside _backup/.
		return fmt.Errorf("--from: no restore point was found or chosen under that prefix, and remote segments cannot be read: %w", err)
	}
	if err != nil {
		return archive.SourceError(err)
	}
	if len(found) == 0 && r.Generation == 0 {
		return errors.New("--from: the store has no backup and no segment to restore under that prefix")
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(found)), maps.Keys(saved))
	for _, name := range r.options.Topics {
		if !slices.Contains(names, name) {
			r.refuseUnknown(name)
		}
	}
	sorting.Sort(names)
	for _, name := range slices.Compact(names) {
		if t := r.selectTopic(name, saved[name], found[name]); t != nil {
			r.Topics = append(r.Topics, t)
		}
	}
	if r.options.Target != nil && slices.ContainsFunc(r.Topics, func(t *Topic) bool { return t.Kind == state.Tiered }) {
		return r.checkSeparate(ctx)
	}
	return nil
}

func (r *resolution) refuseUnknown(name string) {
	if r.options.Generation > 0 || !r.options.At.IsZero() {
		r.Problem("Topic %s is not in the backup at restore point %d. Without --generation and --at, the newest point that has it is used.", name, r.Generation)
	} else {
		r.Problem("Topic %s is not in the backup. Check its name; a plan without --topic lists the topics of the newest restore point.", name)
	}
}

// findSegments reads the manifests of the point's tiered topics. Where remote segments are the only
// protection, and no time is given, it also looks for topics that have uploaded since the point.
func (r *resolution) findSegments(ctx context.Context, saved map[string]state.ID) (found map[string][]*tiered.Topic, err error) {
	wanted := r.options.selects
	if r.point.IsOfContinuousBackup() || !r.options.At.IsZero() {
		wanted = func(name string) bool { return r.point.Topics[saved[name]].Kind == state.Tiered }
		if !slices.ContainsFunc(slices.Collect(maps.Keys(saved)), wanted) {
			return nil, nil
		}
	}
	o := r.options
	found, r.logsWithoutManifest, err = tiered.ReadSource(ctx, tiered.Options{Source: o.Source, Topics: o.Topics, Parallelism: o.Parallelism, Progress: o.Progress}, wanted)
	return found, err
}

// selectTopic chooses among the topics that have had one name. The id is zero if the point has none.
// It returns nil to restore none.
func (r *resolution) selectTopic(name string, id state.ID, found []*tiered.Topic) *Topic {
	sorting.SortFunc(found, func(a, b *tiered.Topic) int { return cmp.Compare(b.LastUpload, a.LastUpload) })
	var chosen *tiered.Topic
	if i := slices.IndexFunc(found, func(t *tiered.Topic) bool { return t.ID == kafka.UUID(id) }); i >= 0 {
		chosen = found[i]
	}
	_, saved := r.point.Topics[id]
	restoresAllOfCompletePoint := len(r.options.Topics) == 0 && len(r.point.Lacks) == 0
	hasNewerTopic := len(found) > 0 && found[0] != chosen && r.afterBackup(found[0])
	switch {
	case !saved && restoresAllOfCompletePoint && !r.afterBackup(found[0]):
		r.Warn("Topic %s is not restored: it was deleted before the backup. --topic restores what remains of it.", name)
		return nil
	case !saved:
		chosen = found[0]
	case !hasNewerTopic || r.options.History == tiered.BackupHistory:
	case r.options.History == tiered.NewestHistory:
		chosen = found[0]
	case r.options.At.IsZero():
		r.Problem("Topic %s was deleted and created again after the backup: its id is %s in the backup, and %s in newer segments. Choose with --history backup or --history newest.",
			name, id, found[0].ID)
	}
	for _, t := range found {
		if t != chosen {
			r.Warn("The segments of another topic named %s, with the id %s, are not restored.", name, t.ID)
		}
	}
	if chosen != nil {
		id = state.ID(chosen.ID)
	}
	return r.newTopic(name, id, chosen)
}

// afterBackup reports whether a topic has uploaded since the backup, or may have.
func (r *resolution) afterBackup(t *tiered.Topic) bool {
	return r.Generation == 0 || t.LastUpload == 0 || t.LastUpload >= r.Time.UnixMilli()
}

func (r *resolution) newTopic(name string, id state.ID, found *tiered.Topic) *Topic {
	t := &Topic{Source: name, Name: r.options.nameOf(name), id: id, found: found, configs: map[string]string{}, issued: map[int32]kafka.Offset{}}
	saved, inPoint := r.point.Topics[id]
	if !inPoint {
		// Unlimited retention deletes nothing that the unknown configuration would have kept.
		saved = state.Topic{Name: name, Kind: state.Tiered, Configs: map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}}
		t.Warn("Topic %s is not in the backup, and is restored from its manifests. These are unknown: its configuration (retention is set to unlimited), "+
			"replication factor, log start, ACLs and committed offsets, and any partition after the last one that has uploaded a segment.", name)
	}
	t.saved = saved
	copySettings(t.configs, saved)
	t.Kind = saved.Kind
	t.Partitions = int(saved.Partitions)
	if found != nil && t.Kind != state.Tiered && r.afterBackup(found) {
		t.Warn("Topic %s became tiered after the backup, and is restored from its segments.", name)
		t.Kind = state.Tiered
		t.configs["cleanup.policy"] = "delete"
	}
	switch {
	case t.Kind == state.Tiered:
		t.method = bySegments
		t.configs[remoteStorageKey] = "true"
	case r.NewOffsets:
		t.method = byProducer
	default:
		t.method = byImport
	}
	if t.Kind == state.Tiered && found != nil && r.options.At.IsZero() {
		t.Partitions = max(t.Partitions, int(slices.Max(slices.Collect(maps.Keys(found.Partitions))))+1)
	}
	return t
}
