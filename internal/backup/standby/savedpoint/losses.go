package savedpoint

import (
	"cmp"
	"fmt"
	"slices"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// maxNamed is how many partitions a loss names.
const maxNamed = 20

// Fit adapts the partitions to the standby's log ends, which an unfinished round has moved. A partition keeps all
// its records, because nothing could bring them back, and its earlier positions, with which no group skips any.
func (v *View) Fit(logEnds map[state.PartitionID]kafka.Offset) {
	for id, logEnd := range logEnds {
		p, known := v.partitions[id]
		l, lags := v.lags[id]
		l.Since = v.completeSince(id)
		_, isFrozen := v.frozen[id.Topic]
		mayHaveMoved := lags || (v.Importing && !isFrozen)
		switch {
		case !known:
		case logEnd < p.Progress.Copied:
			// It was emptied, or its topic was deleted and created again.
			p = endingAt(p, logEnd)
			p.Progress.Copied = logEnd
			v.partitions[id] = p
			v.lags[id] = lag{}
		case logEnd > max(p.Progress.Copied, p.Start) && mayHaveMoved:
			g := v.goalOf(id)
			// A tail of another history must not follow these records.
			if logEnd > p.End || lastCopy(p) != g.Copy {
				p.End = logEnd
			}
			p.Extents = []state.Extent{{Copy: g.Copy}}
			p.Progress.Copied = logEnd
			l.Imported = logEnd
			v.partitions[id] = p
			v.lags[id] = l
		}
	}
}

// FitBegun is Fit for a promotion that has begun with the backup, and so may have appended more than a cut tail has.
// What it has appended above a goal are not the source's records.
func (v *View) FitBegun(logEnds map[state.PartitionID]kafka.Offset) {
	for id, logEnd := range logEnds {
		_, lags := v.lags[id]
		if p := v.partitions[id]; lags && logEnd > p.End {
			p.End = max(p.End, min(logEnd, v.goalOf(id).End))
			v.partitions[id] = p
		}
	}
}

// IsLoaded reports whether the selected topics of a point have all records from before the time when it began.
func (v *View) IsLoaded(p state.Point) bool {
	for id, has := range p.Partitions {
		if v.isPromoted(p, id.Topic) && v.completeSince(id).IsZero() && max(has.Start, has.End) < v.goalOf(id).End {
			return false
		}
	}
	return true
}

// Losses says what the selected topics of a point lack, compared with that point in the backup (invariant 5).
func (v *View) Losses(p state.Point) (losses []string) {
	var recent, old, cut, replaced, ahead []string
	// isWhole stays set if all partitions are still at the point of the last finished round.
	isWhole := true
	for _, id := range sorting.KeysFunc(v.partitions, func(a, b state.PartitionID) int { return compareNames(p, a, b) }) {
		if !v.isPromoted(p, id.Topic) || p.Topics[id.Topic].Kind != state.Copied {
			continue
		}
		has := p.Partitions[id]
		g := v.goalOf(id)
		l, lags := v.lags[id]
		isWhole = isWhole && !lags
		name := kafka.TopicPartition{Topic: p.Topics[id.Topic].Name, Partition: id.Partition}.String()
		from := max(has.Start, has.End)
		if l.Imported > 0 {
			// Its tail lacks the transactions that have committed since.
			from = max(has.Start, l.Imported)
		}
		lacked := fmt.Sprintf("%d to %d of %s", from, g.End-1, name)
		switch {
		case lastCopy(has) != g.Copy && has.End > has.Start:
			replaced = append(replaced, name)
		case from >= g.End:
			if l.Imported > 0 && !l.Since.IsZero() {
				ahead = append(ahead, name)
			}
		case l.TailIsCut && l.Since.IsZero():
			cut = append(cut, lacked+" (which can be older than the window of loss)")
		case l.TailIsCut:
			cut = append(cut, lacked)
		case v.completeSince(id).IsZero():
			old = append(old, lacked)
		default:
			recent = append(recent, lacked)
		}
	}
	add := func(names []string, format string, args ...any) {
		if len(names) > 0 {
			losses = append(losses, fmt.Sprintf(format, slices.Concat([]any{phrase.FirstFew(names, maxNamed, ", "), p.Number}, args)...))
		}
	}
	const split = " A transaction with records there can be promoted in part, and groups that had read them continue after the last promoted record."
	if isWhole {
		add(recent, "The standby lacks the offsets %s, which restore point %d has in the backup. Its records and positions are all those of the point of %s.", archive.FormatTime(p.Began))
	} else {
		add(recent, "The follower did not finish restore point %[2]d, so the standby lacks records at the offsets %[1]s, which the backup has."+split)
	}
	add(old, "The follower had not loaded the offsets %s, which restore point %d has in the backup. They can be older than the window of loss."+split)
	add(cut, "The standby lacks the offsets %s, which restore point %d has in the backup. They follow an open transaction, "+
		"and are damaged or exceed the %d MiB that the standby keeps of such records for a partition, or %d MiB for all."+split, v.log.limits.partition>>20, v.log.limits.total>>20)
	add(replaced, "The logs of %s have changed at the source. The standby has their earlier records and positions, and not those of restore point %d.")
	add(ahead, "These partitions have the records of restore point %[2]d, but the positions of an earlier one, so exactly-once applications can repeat output: %[1]s.")
	return losses
}

func compareNames(p state.Point, a, b state.PartitionID) int {
	return cmp.Or(cmp.Compare(p.Topics[a.Topic].Name, p.Topics[b.Topic].Name), a.Compare(b))
}
