package restore

import (
	"cmp"
	"maps"
	"slices"

	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/protocol/kafka"
)

// selectTopics pairs the topics of the backup with those that have segments.
func (p *Plan) selectTopics(found map[string][]*storedTopic) {
	saved := map[string]*generation.Topic{}
	names := slices.Collect(maps.Keys(found))
	for i, t := range p.index.Topics {
		saved[t.Name] = &p.index.Topics[i]
		names = append(names, t.Name)
	}
	for _, name := range p.options.Topics {
		if !slices.Contains(names, name) {
			p.problem("Topic %s is not in the backup and has no segment.", name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if !p.options.selects(name) {
			continue
		}
		if t := p.selectTopic(name, saved[name], found[name]); t != nil {
			p.Topics = append(p.Topics, t)
		}
	}
}

// selectTopic chooses among the topics that have had one name. It returns nil to restore none.
func (p *Plan) selectTopic(name string, saved *generation.Topic, found []*storedTopic) *Topic {
	slices.SortFunc(found, func(a, b *storedTopic) int { return cmp.Compare(b.lastUpload, a.lastUpload) })
	var chosen *storedTopic
	if saved != nil {
		if i := slices.IndexFunc(found, func(t *storedTopic) bool { return t.id == kafka.UUID(saved.ID) }); i >= 0 {
			chosen = found[i]
		}
	}
	switch {
	case saved == nil && len(p.options.Topics) == 0 && len(p.index.Lacks) == 0 && !p.afterBackup(found[0]):
		p.warn("Topic %s is not restored: it was deleted before the backup. --topic restores what remains of it.", name)
		return nil
	case saved == nil:
		chosen = found[0]
	case len(found) == 0 || found[0] == chosen || !p.afterBackup(found[0]) || p.options.History == BackupHistory:
	case p.options.History == NewestHistory:
		saved = nil
		chosen = found[0]
	default:
		p.problem("Topic %s was deleted and created again after the backup: its id is %s in the backup, and %s in newer segments. Choose with --history backup or --history newest.",
			name, saved.ID, found[0].id)
	}
	for _, t := range found {
		if t != chosen {
			p.warn("The segments of another topic named %s, with the id %s, are not restored.", name, t.id)
		}
	}
	return p.newTopic(name, saved, chosen)
}

// afterBackup reports whether a topic has uploaded since the backup, or may have.
func (p *Plan) afterBackup(t *storedTopic) bool {
	return p.Generation == 0 || t.lastUpload == 0 || t.lastUpload >= p.Time.UnixMilli()
}

func (p *Plan) newTopic(name string, saved *generation.Topic, found *storedTopic) *Topic {
	t := &Topic{Source: name, Name: cmp.Or(p.options.As, name), found: found, configs: map[string]string{}}
	if saved == nil {
		// Unlimited retention deletes nothing that the unknown configuration would have kept.
		t.saved = generation.Topic{Name: name, ID: generation.ID(found.id), Kind: generation.Tiered, Configs: map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}}
		t.warn("Topic %s is not in the backup, and is restored from its manifests. These are unknown: its configuration (retention is set to unlimited), "+
			"replication factor, log start, ACLs and committed offsets, and any partition after the last one that has uploaded a segment.", name)
	} else {
		t.saved = *saved
		t.inBackup = true
	}
	maps.Copy(t.configs, t.saved.Configs)
	t.Kind = t.saved.Kind
	t.Partitions = len(t.saved.Partitions)
	if found != nil && t.Kind != generation.Tiered && p.afterBackup(found) {
		t.warn("Topic %s became tiered after the backup, and is restored from its segments.", name)
		t.Kind = generation.Tiered
		t.saved.Partitions = nil
		t.configs["cleanup.policy"] = "delete"
	}
	if t.Kind == generation.Tiered {
		t.configs["remote.storage.enable"] = "true"
	}
	if t.Kind == generation.Tiered && found != nil {
		t.Partitions = max(t.Partitions, int(slices.Max(slices.Collect(maps.Keys(found.partitions))))+1)
	}
	return t
}
