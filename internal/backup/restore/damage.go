package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// allowGapsAdvice ends the refusal of a damaged backup.
const allowGapsAdvice = "Put the object back from the bucket's versions, or add --allow-gaps to restore everything else"

// damage is the offsets that a topic lacks because objects of the backup are missing or damaged.
type damage struct {
	// lost has the ranges of each partition, in ascending order.
	lost map[int32][]lostRange
	// reported has the losses and warnings that name them.
	reported []string
}

// lostRange is the offsets from From to To, which is exclusive. Its JSON is stored as a part of skippedRanges.
type lostRange struct {
	From kafka.Offset `json:"from"`
	To   kafka.Offset `json:"to"`
	// AbortsUnknown is set if it is unknown which transactions were aborted in the range.
	AbortsUnknown bool `json:"abortsUnknown,omitempty"`
	// objects is empty if an earlier run has left the range out.
	objects []string
}

func (r lostRange) has(offset kafka.Offset) bool { return r.From <= offset && offset < r.To }

func (r lostRange) covers(l journal.Loss) bool { return r.From <= l.From && l.To <= r.To }

// add records a loss, and joins it with the ranges that it touches.
func (d *damage) add(l journal.Loss) {
	added := lostRange{From: l.From, To: l.To, AbortsUnknown: l.AbortsUnknown, objects: l.Objects}
	var others []lostRange
	for _, r := range d.lost[l.Partition] {
		if r.To < l.From || l.To < r.From {
			others = append(others, r)
		} else {
			added = added.join(r)
		}
	}
	others = append(others, added)
	sorting.SortFunc(others, func(a, b lostRange) int { return cmp.Compare(a.From, b.From) })
	d.set(l.Partition, others)
}

func (d *damage) set(partition int32, ranges []lostRange) {
	if d.lost == nil {
		d.lost = map[int32][]lostRange{}
	}
	d.lost[partition] = ranges
}

// join returns the range from the first to the last offset of two.
func (r lostRange) join(other lostRange) lostRange {
	return lostRange{From: min(r.From, other.From), To: max(r.To, other.To), AbortsUnknown: r.AbortsUnknown || other.AbortsUnknown,
		objects: slices.Compact(sorting.Sorted(slices.Values(slices.Concat(r.objects, other.objects))))}
}

// offsets counts the lost offsets.
func (d *damage) offsets() (n int64) {
	for _, ranges := range d.lost {
		for _, r := range ranges {
			n += int64(r.To - r.From)
		}
	}
	return n
}

// noteInto returns a function for Archive.Skipping that only records the losses.
func noteInto(d *damage) func(journal.Loss) error {
	return func(l journal.Loss) error {
		d.add(l)
		return nil
	}
}

// findDamage finds the lost offsets that show without reading the records, such as those of a missing object.
//
// It does not search the backup for a topic that an earlier run has created, because that run may have restored
// records whose object has been lost since. The lost offsets of such a topic are the ones that the earlier run
// recorded as skipped.
func (p *Plan) findDamage(ctx context.Context) error {
	if p.Generation == 0 || p.point.IsGeneration() {
		return nil
	}
	if err := p.readSkippedRanges(ctx); err != nil {
		return err
	}
	topics := map[state.ID]*Topic{}
	from := map[state.PartitionID]kafka.Offset{}
	for _, t := range p.Topics {
		if t.Kind != state.Copied || t.createdEarlier {
			continue
		}
		topics[t.id] = t
		for _, id := range t.filledPartitions() {
			from[id] = t.extents[id.Partition].LogStart
		}
	}
	if len(from) == 0 {
		return nil
	}
	p.options.Progress("looking for missing objects")
	losses, err := p.archive.FindLosses(ctx, p.point, from)
	for _, l := range losses {
		topics[l.Topic].damage.add(l)
	}
	return archive.SourceError(err)
}

// planDamage reports the lost offsets of a topic. They are problems unless the operator accepts them with AllowGaps,
// which makes them losses (invariant 3).
//
// For a topic of an earlier run they are losses even without AllowGaps. That run has already skipped them with the
// operator's consent, and only deleting the topic and restoring it again can bring them back.
func (p *Plan) planDamage(t *Topic) {
	if p.options.AllowGaps || t.createdEarlier {
		t.Missing += t.damage.offsets()
		t.damage.reported = p.describeDamage(t)
		for _, text := range t.damage.reported {
			t.Lose("%s", text)
		}
		return
	}
	for _, partition := range sorting.Keys(t.damage.lost) {
		t.Problem("Topic %s lacks %s. %s.", t.Source, describeRanges(partition, t.damage.lost[partition]), allowGapsAdvice)
	}
}

// describeDamage returns a text for each partition with lost offsets.
func (p *Plan) describeDamage(t *Topic) (texts []string) {
	for _, partition := range sorting.Keys(t.damage.lost) {
		ranges := t.damage.lost[partition]
		text := fmt.Sprintf("Topic %s lacks %s. A transaction with records there is restored in part.", t.Source, describeRanges(partition, ranges))
		if slices.ContainsFunc(ranges, func(r lostRange) bool { return r.AbortsUnknown }) {
			text += " If one was aborted there, its earlier records are restored as if it had committed."
		}
		switch policy := t.cleanupPolicy(p.defaults); {
		case t.saved.Role == state.Schemas:
			text += " Schemas that were registered there are missing, so their records cannot be decoded, and schemas that were deleted there are back."
		case strings.Contains(policy, "compact"):
			text += " A key that was last written there has an older value or none, and a key that was deleted there is back."
		}
		texts = append(texts, text)
	}
	return texts
}

// maxNamedObjects limits the objects that the text of one partition names.
const maxNamedObjects = 3

func describeRanges(partition int32, ranges []lostRange) string {
	var offsets, objects []string
	for _, r := range ranges {
		offsets = append(offsets, fmt.Sprintf("%d to %d", r.From, r.To-1))
		objects = append(objects, r.objects...)
	}
	objects = slices.Compact(sorting.Sorted(slices.Values(objects)))
	text := fmt.Sprintf("the offsets %s of partition %d", strings.Join(offsets, ", "), partition)
	switch {
	case len(objects) == 0:
		return text + ", which an earlier run has left out because the backup was damaged"
	case len(objects) == 1:
		return fmt.Sprintf("%s, because the object %s is missing or damaged", text, objects[0])
	case len(objects) > maxNamedObjects:
		objects = append(objects[:maxNamedObjects], "others")
	}
	return fmt.Sprintf("%s, because these objects are missing or damaged: %s", text, strings.Join(objects, ", "))
}

// readCopied is Archive.Read for the records that an execution writes. Unless checkLoss is nil, it is asked about
// each new loss, and can refuse it with an error.
//
// A continued restore does not read again the records that the target has, so it would not meet a damaged object
// that an interrupted run has skipped, and would report success. Each loss is therefore recorded in the target
// before any later batch is written (invariant 9).
//
// Offsets that an earlier run has skipped stay out, even if their object has been put back. Otherwise the recorded
// ranges would be wrong, and a restore at new offsets would number the later records differently from the earlier
// run.
func (e *execution) readCopied(ctx context.Context, topics []*Topic, from map[state.PartitionID]kafka.Offset,
	checkLoss func(state.PartitionID) error, take func(state.PartitionID, []byte) error) error {
	byID := map[state.ID]*Topic{}
	for _, t := range topics {
		byID[t.id] = t
	}
	defer e.updateLosses(topics)
	onLoss := func(l journal.Loss) error {
		t := byID[l.Topic]
		if slices.ContainsFunc(t.skipped.lost[l.Partition], func(r lostRange) bool { return r.covers(l) }) {
			return nil
		}
		if !e.options.AllowGaps {
			return fmt.Errorf("%w; it held the %s. %s", l.Cause, e.point.Describe(l.Piece), allowGapsAdvice)
		}
		if checkLoss != nil {
			if err := checkLoss(l.PartitionID); err != nil {
				return fmt.Errorf("%w; it held the %s, and %w", l.Cause, e.point.Describe(l.Piece), err)
			}
		}
		t.skipped.add(l)
		return e.writeSkippedRanges(ctx, t, l.Partition)
	}
	return e.archive.Skipping(onLoss).Read(ctx, e.point, from, func(id state.PartitionID, batches []byte) error {
		batches, err := dropBatches(batches, byID[id.Topic].skipped.lost[id.Partition])
		if err != nil || len(batches) == 0 {
			return err
		}
		return take(id, batches)
	})
}

// dropBatches removes the batches whose last offsets are in some ranges. It moves the others to the front.
func dropBatches(batches []byte, ranges []lostRange) ([]byte, error) {
	if len(ranges) == 0 {
		return batches, nil
	}
	kept := batches[:0]
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(ranges, func(r lostRange) bool { return r.has(h.LastOffset()) }) {
			kept = append(kept, batches[:h.Size]...)
		}
		batches = batches[h.Size:]
	}
	return kept, nil
}

// updateLosses replaces what the plan has expected the topics to lack by what the execution has left out.
func (e *execution) updateLosses(topics []*Topic) {
	for _, t := range topics {
		planned := t.damage.reported
		wasPlanned := func(text string) bool { return slices.Contains(planned, text) }
		e.Losses = slices.DeleteFunc(e.Losses, wasPlanned)
		e.Warnings = slices.DeleteFunc(e.Warnings, wasPlanned)
		t.Missing += t.skipped.offsets() - t.damage.offsets()
		t.damage = t.skipped
		for _, text := range e.describeDamage(t) {
			e.Lose("%s", text)
		}
	}
}
