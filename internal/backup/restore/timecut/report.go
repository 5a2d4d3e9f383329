package timecut

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

// describeOutage says what the cut by time has added, and what it could not add or decide.
func (p *cutter) describeOutage(o *outage, uncertainProducers int) {
	var added int64
	var staysAtBase []string
	p.Missing = map[state.ID]int64{}
	for _, t := range o.topics {
		for _, c := range t.cuts {
			added += c.added()
		}
		if t.staysAtBase {
			staysAtBase = append(staysAtBase, t.later.Name)
		}
		p.describeOutageOf(o, t)
	}
	if o.damageErr != nil {
		p.Lose("Records and all transactions between %s and the requested time are missing, because the search for them has ended at a damaged object: %v. "+
			"--generation %d with --topic, --as and --allow-gaps restores the intact ones, together with later records.", archive.FormatTime(o.since), o.damageErr, o.later.Number)
	} else if o.isUnfinished() {
		p.Lose("The backup has not caught up since restore point %d, so records and all transactions between %s and the requested time are missing. "+
			"If the cluster still has them, run the backup until a point is complete, and restore again.", o.base.Number, archive.FormatTime(o.since))
	}
	if len(p.Cuts) == 0 {
		return
	}
	p.Warn("The backup has no complete restore point between %s and the requested time. The topics get %d more offsets from point %d, chosen by their timestamps up to %s. "+
		"A producer that backdates its records can defeat that, so check the last ones. Positions and settings are those of point %d, so groups read the added records again.",
		archive.FormatTime(o.since), added, o.later.Number, archive.FormatExactTime(o.at.Truncate(time.Millisecond)), o.base.Number)
	if len(staysAtBase) > 0 {
		p.note("These topics stay as in point %d, because they must match the positions, and their applications write the rest again: %s.", o.base.Number, strings.Join(staysAtBase, ", "))
	}
	if uncertainProducers > 0 {
		p.Lose("A transaction can be restored in part, because producers with transactions of version 1 (%d) may have been committing at the requested time. "+
			"Choose a slightly different time, or use --generation %d.", uncertainProducers, o.base.Number)
	}
	p.describeRepeats(o)
	p.describeLateSchemas(o)
}

func (p *cutter) describeOutageOf(o *outage, t *outageTopic) {
	name := t.later.Name
	ambiguous, removed := t.countMissing()
	p.Missing[t.id] = ambiguous + removed + t.uncut
	remedy := fmt.Sprintf("--generation %d with --topic and --as restores all that the backup has of them, together with later records.", t.source.Number)
	if ambiguous > 0 {
		p.Lose("Topic %s lacks %d records that may be from before the requested time, because their timestamps do not show when they were written. %s", name, ambiguous, remedy)
	}
	if t.uncut > 0 {
		p.Lose("Topic %s lacks %d offsets that were written between %s and %s, because they cannot be cut by time: %s. %s",
			name, t.uncut, archive.FormatTime(o.since), archive.FormatTime(t.source.Ended), whyUncut, remedy)
	}
	if removed > 0 {
		p.Lose("Topic %s lacks %d offsets that may be from before the requested time, because retention or compaction removed them before they were copied. "+
			"--generation %d and --generation %d restore the topic as it was before and after the outage.", name, removed, o.base.Number, t.source.Number)
	}
	switch endsEarly := o.at.Sub(t.source.Began) > archive.AllowedLagOf(o.base); {
	case t.staysAtBase || t.later.Kind == state.Unprotected:
	case t.deleted && (endsEarly || t.behind):
		// The points of 0.4 do not show whether the cluster was only idle until the deletion.
		report := p.Lose
		if o.base.Cluster.IntervalMs == 0 && !t.behind {
			report = p.Warn
		}
		report("Topic %s was deleted after restore point %d of %s. What was written to it after that point is not in the backup.", name, t.source.Number, archive.FormatTime(t.source.Began))
	case t.behind && o.isEndedBy(o.later.Header):
		p.Lose("Topic %s can lack records from before the requested time, because the backup could not read it for restore point %d either. Check its permissions.", name, t.source.Number)
	case t.created && !t.isExtended():
		p.note("Topic %s is not restored: it is newer than point %d, and has no record that is known to be from before the requested time.", name, o.base.Number)
	}
}

// countMissing returns the sums of the fields ambiguous and removed of the partitions, without the removals that
// lose nothing.
func (t *outageTopic) countMissing() (ambiguous, removed int64) {
	policy := cmp.Or(t.later.Configs["cleanup.policy"], t.later.Inherited["cleanup.policy"])
	for _, c := range t.cuts {
		ambiguous += c.ambiguous
		// A record that compaction has removed is no loss if the cut has the record that replaced it. That is
		// certain if the cut has all records of the later point, and the log start has not moved.
		hasReplacements := c.end == c.laterEnd && len(c.leftOut()) == 0 && c.saved.Start == t.source.Partitions[c.id].Start
		if policy != "compact" || !hasReplacements {
			removed += c.removed
		}
	}
	return ambiguous, removed
}

// whyUncut is the reason for which a partition cannot be cut by time.
const whyUncut = "the log was truncated, or the backup copied it again from its start"

// describeRepeats reports that exactly-once applications write the added transactions again, and
// that those can lack a part.
func (p *cutter) describeRepeats(o *outage) {
	hasNew := func(t *outageTopic) bool { return slices.ContainsFunc(t.cuts, (*partitionCut).hasNewTransactions) }
	if !slices.ContainsFunc(o.topics, hasNew) {
		return
	}
	if slices.ContainsFunc(o.topics, func(t *outageTopic) bool { return t.uncut > 0 || t.behind }) {
		p.Warn("A transaction from after restore point %d is restored in part if it also wrote to a partition that lacks its later records.", o.base.Number)
	}
	readers := map[string]bool{}
	for key, position := range archive.UserPositions(o.later.Point) {
		moved := o.base.Positions[key].Offset != position.Offset
		isRestored := !p.SkipOffsets && p.Selects(o.later.Topics[key.Topic].Name)
		if moved && !key.Share && isRestored {
			readers["group "+key.Group] = true
		}
	}
	for id, later := range o.later.Partitions {
		t := o.later.Topics[id.Topic]
		if t.Role == state.ConnectOffsets && p.Selects(t.Name) && later.End != o.base.Partitions[id].End {
			readers["the source connectors of "+t.Name] = true
		}
	}
	if len(readers) > 0 {
		p.Lose("Transactions from after restore point %d are restored without the positions that they committed. If one of these is an exactly-once application, it repeats its output: %s. "+
			"--generation %[1]d restores positions and transactions of one moment, without the later records.", o.base.Number, strings.Join(sorting.Keys(readers), ", "))
	}
}

// describeLateSchemas warns if the registry has changed so soon after the time that an added record may need the change.
func (p *cutter) describeLateSchemas(o *outage) {
	for _, t := range o.topics {
		changedSoon := func(c *partitionCut) bool { return c.firstLater > 0 && c.firstLater <= c.bounds.at+skewMs }
		if t.later.Role == state.Schemas && len(o.topics) > 1 && slices.ContainsFunc(t.cuts, changedSoon) {
			p.Warn("The schemas in topic %s changed within %d seconds after the requested time, and that change is not restored. "+
				"If a producer's clock was behind, its last records can need it; then restore that topic to a later time.", t.later.Name, skewMs/1000)
		}
	}
}
