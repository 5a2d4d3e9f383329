package restore

import (
	"context"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/progress"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

// reviewFinished compares the topics that an earlier run has finished with what this run asks for.
func (p *Plan) reviewFinished(ctx context.Context) error {
	p.reviewConfigs(ctx)
	wantsMargin := p.options.OffsetMargin != nil && *p.options.OffsetMargin != 0
	if wantsMargin {
		p.refuseMargin(p.tieredWithoutMargin())
	}
	finished := slices.DeleteFunc(slices.Clone(p.Topics), func(t *Topic) bool { return t.Phase != progress.Done || t.method != byImport })
	if len(finished) == 0 || (!wantsMargin && !p.isRenamed()) {
		return nil
	}
	var names, withoutMargin []string
	for _, t := range finished {
		names = append(names, t.Name)
	}
	texts, err := adminops.DescribeGaps(ctx, p.options.Cluster.Conn.Any, names)
	if err != nil {
		p.Warn("Cannot check the margins and offsets of the topics that an earlier run has restored: %v", err)
		return nil
	}
	takesMargin := p.takesMargin()
	for _, t := range finished {
		recorded := offsetgap.Decode(p.existing[t.Name].ID, texts[t.Name])
		keepsOffsets := recorded.Source == kafka.UUID(t.id)
		if keepsOffsets && p.isRenamed() && p.earlier[t.Name].Point == p.Generation {
			// A group that had members during the earlier run got no offsets in the copy. Its user stops the group
			// and repeats the restore. A group that has offsets in the copy keeps them (invariant 7).
			p.planOffsets(t)
		}
		needsMargin := wantsMargin && takesMargin(t)
		if needsMargin && !t.hasMarginIn(recorded.Gaps, *p.options.OffsetMargin) {
			withoutMargin = append(withoutMargin, t.Name)
		}
	}
	p.refuseMargin(withoutMargin)
	return nil
}

// tieredWithoutMargin returns the tiered topics that an earlier run has created with less than the requested margin.
// Any margin will do for EstimatedMargin.
func (r *resolution) tieredWithoutMargin() (names []string) {
	takesMargin := r.takesMargin()
	for _, t := range r.Topics {
		isFinal := t.method == bySegments && t.createdEarlier
		if isFinal && takesMargin(t) && t.Margin < max(*r.options.OffsetMargin, 1) {
			names = append(names, t.Name)
		}
	}
	return names
}

func (r *resolution) refuseMargin(withoutMargin []string) {
	if len(withoutMargin) > 0 {
		r.Problem("An earlier run has restored these topics without a sufficient offset margin, which cannot be added: %s. "+
			"If they have no new records that you need, delete them and restore again. Otherwise set the offsets that readers have stored back to the end of the restored records.", listNames(withoutMargin))
	}
}

// reviewConfigs reports the values of Options.Configs that a topic of an earlier run lacks. A restore changes no
// existing topic (invariant 7), so they are not applied. That is a loss and not only a warning, because the value
// may be a retention that was meant to keep the restored records.
func (p *Plan) reviewConfigs(ctx context.Context) {
	var names []string
	for _, t := range p.Topics {
		// A topic that is being produced to has other values until it is finished.
		if t.createdEarlier && (t.Phase == progress.Done || t.method != byProducer) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 || len(p.options.Configs) == 0 {
		return
	}
	configs, err := p.options.Cluster.Configs(ctx, client.TopicConfigs, names)
	if err != nil {
		p.Warn("Cannot check the configurations of the topics that an earlier run has created: %v", err)
	}
	for _, key := range sorting.Keys(p.options.Configs) {
		lacking := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			config, described := configs[name]
			value, own := config.Own[key]
			return !described || (own && value == p.options.Configs[key])
		})
		if len(lacking) > 0 {
			p.Lose("--config %s is not applied to these topics, because an earlier run has created them: %s. Set it with barnabas configs --alter.", key, listNames(lacking))
		}
	}
}

// hasMarginIn reports whether the restored records of each partition are followed by a gap that has at least
// margin offsets, and that contains the first offset which the backup has not seen issued.
func (t *Topic) hasMarginIn(gaps offsetgap.Topic, margin int64) bool {
	for number, extent := range t.extents {
		last := gaps[int32(number)].From(extent.RecordsEnd)
		issued := t.issued[int32(number)]
		if last.Size() < margin || last.Count(issued, issued+1) > 0 {
			return false
		}
	}
	return true
}

// finishedWithOffsets returns the finished topics in which groups get offsets.
func (e *execution) finishedWithOffsets() []*Topic {
	return slices.DeleteFunc(slices.Clone(e.Topics), func(t *Topic) bool { return t.Phase != progress.Done || len(t.groups()) == 0 })
}
