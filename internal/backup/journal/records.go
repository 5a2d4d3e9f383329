package journal

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Records is whole batches of one partition, in ascending order. There is at least one.
type Records struct {
	Partition state.PartitionID
	Batches   []byte
}

// Read yields the data batches of a point for the given partitions, from the given offsets or their
// starts on. It leaves out markers, aborted transactions and those that are not in the point. A batch is
// yielded whole, so the first one may begin before the offset.
//
// Each partition comes in the order of its offsets, and can occur several times in one slice. The bytes
// are checked, may be changed by the caller, and are valid until the next iteration. Read holds up to five
// packs, and a patch. An error ends the sequence; it is an ErrNoPoint if the point expires meanwhile.
func (r *Reader) Read(ctx context.Context, p state.Point, from map[state.PartitionID]kafka.Offset) iter.Seq2[[]Records, error] {
	return r.ReadAround(ctx, p, from, failOnLoss)
}

// failOnLoss ends a read at its first loss.
func failOnLoss(l Loss) error { return fmt.Errorf("%w; it held the %s", l.Cause, l.Piece) }

// ReadAround is Read for a backup that may be damaged. It calls onLoss for the offsets that no intact object
// has, before it yields a later batch of their partition, and goes on unless onLoss returns an error. It may
// report offsets twice. A failure of the store is an error, and never a loss.
func (r *Reader) ReadAround(ctx context.Context, p state.Point, from map[state.PartitionID]kafka.Offset, onLoss func(Loss) error) iter.Seq2[[]Records, error] {
	return func(yield func([]Records, error) bool) {
		read := reading{reader: r, objects: r.objects, point: p, next: maps.Clone(from), leftOut: leftOutOf(p), yield: yield, onLoss: onLoss}
		read.run(ctx, read.readAll)
	}
}

var errStopped = errors.New("the caller has stopped reading")

// leftOutOf returns, for each producer and partition with a transaction that a point does not include, the first
// offset of the earliest such transaction. A read leaves out the producer's transactional batches from there on.
func leftOutOf(p state.Point) map[producerKey]kafka.Offset {
	leftOut := map[producerKey]kafka.Offset{}
	for id, partition := range p.Partitions {
		for _, t := range partition.Transactions {
			key := producerKey{partition: id, producer: t.Producer}
			if first, found := leftOut[key]; !t.Included && (!found || t.First < first) {
				leftOut[key] = t.First
			}
		}
	}
	return leftOut
}

// reading is one call of Read.
type reading struct {
	reader  *Reader
	objects *objects
	point   state.Point
	leftOut map[producerKey]kafka.Offset
	yield   func([]Records, error) bool
	onLoss  func(Loss) error
	// uncommitted is set if no batch is left out.
	uncommitted bool
	// next is the offset at which each partition continues. It outlasts a change of the view, so a read that starts
	// again after upkeep yields no batch twice.
	next map[state.PartitionID]kafka.Offset
	// until is nil, except in ReadRecent. firstSpan is then the First of the oldest span that is needed.
	until     map[state.PartitionID]kafka.Offset
	firstSpan int64
	// buffers has one for each download, and one for the pack that the caller has.
	buffers [packRequests + 1][]byte
}

// pass reads one piece of each partition.
type pass struct {
	*reading
	view *view
	plan *readPlan
	// pieces and topics do not change, because the downloads read them.
	pieces map[state.CopyID]state.Piece
	topics topicFilter
	// unfinished counts the pieces that have offsets left.
	unfinished int
	// spanAborts has the aborted transactions whose markers are in the span.
	spanAborts aborts
	// damage is what has been found in the span.
	damage spanDamage
}

// run calls read with a view of the journal, and yields its error unless the caller has stopped.
func (r *reading) run(ctx context.Context, read func(context.Context, *view) error) {
	err := r.reader.withView(ctx, func(v *view) error { return read(ctx, v) })
	if err != nil && !errors.Is(err, errStopped) {
		r.yield(nil, err)
	}
}

func (r *reading) readAll(ctx context.Context, v *view) error {
	plan, err := r.objects.planReadFrom(ctx, v, r.point, r.next, r.firstSpan)
	if err != nil {
		return err
	}
	if err := r.reader.confirmDamagedSpans(ctx, v, plan); err != nil {
		return err
	}
	// The losses of damaged spans are reported before any batch. Such a span also listed aborted transactions, so the
	// caller must know in advance that earlier batches may be yielded although they were aborted.
	for _, l := range plan.losses() {
		if err := r.onLoss(l); err != nil {
			return err
		}
	}
	for number, spans := range plan.passes {
		p := pass{reading: r, view: v, plan: plan, pieces: map[state.CopyID]state.Piece{}}
		for id, pieces := range plan.pieces {
			if number < len(pieces) && !r.limit(pieces[number].Piece).Empty() {
				p.pieces[pieces[number].CopyID] = r.limit(pieces[number].Piece)
				p.topics.add(id.Topic)
				p.unfinished++
				r.next[id] = pieces[number].From
			}
		}
		if err := p.readSpans(ctx, spans); err != nil {
			return err
		}
	}
	return nil
}

// limit returns the part of a piece that the caller wants.
func (r *reading) limit(piece state.Piece) state.Piece {
	if r.until == nil {
		return piece
	}
	return piece.Within(piece.From, r.until[piece.PartitionID])
}

func (p *pass) readSpans(ctx context.Context, spans []Span) error {
	for _, span := range spans {
		c, err := p.objects.contentsOf(ctx, span)
		if err != nil {
			return err
		}
		if err := p.readSpan(ctx, c); err != nil {
			return err
		}
	}
	for _, piece := range p.pieces {
		if err := p.patchOrSkip(ctx, piece.CopyID, piece.To); err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) readSpan(ctx context.Context, c *contents) error {
	p.spanAborts = aborts{}
	for _, a := range c.Aborted {
		if p.plan.pieceOf(a) != nil {
			p.spanAborts.add(a)
		}
	}
	p.spanAborts.sort()
	packs := slices.DeleteFunc(slices.Clone(c.Packs), func(candidate pack) bool { return !candidate.Topics.meets(p.topics) })
	if p.until != nil {
		recent, err := p.recentPacks(ctx, c, packs)
		if err != nil {
			return err
		}
		packs = recent
	}
	wanted := func(piece state.Piece) bool { return !state.Needs(p.pieces).Of(piece).Empty() }
	download := func(ctx context.Context, i int) (salvaged, error) {
		return p.objects.salvage(ctx, packs[i], wanted, &p.buffers[i%len(p.buffers)])
	}
	p.damage = spanDamage{patches: c.Patches, countAtAdvance: map[state.PartitionID]int{}}
	for s, err := range parallelInOrder(ctx, len(packs), len(p.buffers), download) {
		if err == nil {
			p.damage.note(s)
			err = p.deliver(ctx, s)
		}
		if err != nil || p.unfinished == 0 {
			return err
		}
	}
	for _, r := range c.Ranges {
		if err := p.patchOrSkip(ctx, r.CopyID, r.To); err != nil {
			return err
		}
	}
	return nil
}

// deliver yields the intact runs of a pack. If a hole comes before a run, it first patches or skips that hole.
func (p *pass) deliver(ctx context.Context, s salvaged) error {
	for runs := s.intact; ; {
		taken, err := p.yieldConsecutive(s.Name, runs)
		if err != nil || taken == len(runs) {
			return err
		}
		runs = runs[taken:]
		if err := p.patchOrSkip(ctx, runs[0].CopyID, runs[0].From); err != nil {
			return err
		}
	}
}

// yieldConsecutive yields runs up to the first one that follows a hole, and returns their number. If a run cannot be
// parsed, it still yields the runs before that one: p.next has moved past them, so a read that starts again would
// skip them.
func (p *pass) yieldConsecutive(name string, runs []run) (taken int, failure error) {
	var all []Records
	for _, r := range runs {
		part := p.unread(r.Piece)
		if !part.Empty() && part.From != p.next[r.PartitionID] {
			break
		}
		batches, err := r.filter(func(h record.Header) bool { return part.Has(h.LastOffset()) && p.includesBatch(r.PartitionID, h) })
		if err != nil {
			failure = p.objects.damaged(name, err)
			break
		}
		p.advance(part)
		taken++
		if len(batches) > 0 {
			all = append(all, Records{Partition: r.PartitionID, Batches: batches})
		}
	}
	if len(all) > 0 && !p.yield(all, nil) {
		return taken, errStopped
	}
	return taken, failure
}

// unread returns the part of a piece that the pass has yet to read.
func (p *pass) unread(piece state.Piece) state.Piece {
	return piece.Within(p.next[piece.PartitionID], p.pieces[piece.CopyID].To)
}

// advance moves a partition past a part that unread has returned.
func (p *pass) advance(part state.Piece) {
	if part.Empty() {
		return
	}
	p.next[part.PartitionID] = part.To
	if len(p.damage.packs) > 0 {
		p.damage.countAtAdvance[part.PartitionID] = len(p.damage.packs)
	}
	if part.To == p.pieces[part.CopyID].To {
		p.unfinished--
	}
}

// includesBatch reports whether the read yields a batch. Unless it is uncommitted, it leaves out markers, aborted
// transactions, and the transactions that the point does not include.
func (p *pass) includesBatch(id state.PartitionID, h record.Header) bool {
	if p.uncommitted {
		return true
	}
	if h.Attributes.IsControl() {
		return false
	}
	if !h.Attributes.IsTransactional() {
		return true
	}
	key := producerKey{partition: id, producer: h.ProducerID}
	offset := h.LastOffset()
	if first, found := p.leftOut[key]; found && offset >= first {
		return false
	}
	return !p.spanAborts.has(key, offset) && !p.plan.crossingAborts.has(key, offset)
}
