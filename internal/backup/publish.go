package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/cut"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/instant"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// publish moves the ends as far as the attempt allows, and writes the restore point.
func (r *round) publish(ctx context.Context) (Result, error) {
	if r.isCut() {
		r.advanceToCut()
	} else {
		r.advanceWithoutCut()
	}
	r.publishPositions()
	r.collectDiagnostics()
	r.noteDropped()
	header := state.Header{Began: r.began, Ended: r.now(), Lacks: r.lacks, Notes: r.notes}
	header.IdleUntil = r.idleUntil()
	next := r.nextState()
	r.addFirstEnds(ctx, next)
	header, written, err := r.writer.Commit(ctx, header, next)
	if err != nil {
		r.broken = true
		return Result{}, err
	}
	r.notes = nil
	r.lastBegan = r.began
	r.last = state.Point{Header: header, State: next}
	return Result{Point: r.last, Written: written, Unprotected: r.exposures(), Warnings: r.warnings}, nil
}

// advanceToCut chooses the transactions of the cut, and moves the start and end of each partition that was read.
func (r *round) advanceToCut() {
	logs := map[kafka.TopicPartition]*cut.Log{}
	for p := range r.partitionsToFetch {
		if p.err == nil && !p.log.Empty() {
			p.log.FirstEnd = p.firstEnd
			p.log.LaterEnds = p.laterEnds
			p.log.End = p.end
			p.log.HoldsPositions = p.topic.holdsPositions()
			logs[kafka.TopicPartition{Topic: p.topic.Name, Partition: p.id.Partition}] = &p.log
		}
	}
	unmatched := r.topicsWithUnknownPositions(logs)
	undecided := cut.Choose(logs, r.idle)
	r.adjustReadings(undecided)
	for _, name := range unmatched {
		undecided.AddTopic(name)
	}
	r.cluster.Undecided = &undecided
	for p := range r.partitionsToFetch {
		if p.err == nil {
			p.moveStart()
			p.advance()
			r.updateRecopy(p)
		}
	}
}

// topicsWithUnknownPositions returns the topics with newly committed transactions, if the groups' offsets were read
// with OffsetFetch. Its response does not show which transaction committed an offset, so the point may have a
// transaction without its offsets. The caller names these topics as undecided.
func (r *round) topicsWithUnknownPositions(logs map[kafka.TopicPartition]*cut.Log) (names []string) {
	if r.committed == nil || len(r.committed.commits) == 0 {
		return nil
	}
	for id, l := range logs {
		if _, committed := l.FirstCommitted(); committed {
			names = append(names, id.Topic)
		}
	}
	return names
}

// advanceWithoutCut moves those ends that can move after an attempt that is no cut (invariant 4).
//
// Suppose that one partition has no leader. The point keeps the log starts, positions and transactions of the last
// cut, but it can add the records that were written outside transactions: a restored application may then repeat
// output, but skips no input. The new ends also pass the batches of newer transactions. The point lists those as not
// included, so a restore leaves them out.
//
// A partition keeps its old end if it holds positions, if DeleteRecords has removed records above that end, or if it
// may lack the records that replace compacted ones. Any other end moves as far as the batches are stored, even if the
// partition has failed.
//
// No end moves if a topic that may hold schemas is behind, or if a role has just been recognized. A new record could
// otherwise refer to a schema that the point lacks.
func (r *round) advanceWithoutCut() {
	if r.learnedRole {
		return
	}
	for p := range r.partitionsToFetch {
		if p.mayHoldSchemas() && !p.isDenied() && p.mayLackRecords() {
			return
		}
	}
	for p := range r.partitionsToFetch {
		if !p.topic.holdsPositions() && !p.Progress.Purged && p.hasReplacingRecords() {
			p.advance()
		}
	}
}

// mayHoldSchemas reports whether the partition is known to hold schemas, or may turn out to. A role is recognized from
// records, so a compacted topic with one partition counts while it may have records and none has been fetched.
func (p *partition) mayHoldSchemas() bool {
	unseen := p.Progress.LastSize == 0 && (p.Progress.Fresh || p.Wanted > p.Progress.Copied)
	t := p.topic
	looksLikeRegistry := t.Kind == state.Copied && t.Partitions == 1 && t.isCompacted()
	return t.Role == state.Schemas || (unseen && looksLikeRegistry)
}

// mayLackRecords reports whether the attempt has failed to read the partition to its end, or compaction has
// removed records whose replacements may be missing from the copy.
func (p *partition) mayLackRecords() bool { return p.err != nil || !p.hasReplacingRecords() }

// hasReplacingRecords reports whether the copy has the records that replace those that compaction has removed from it
// (invariant 6). That is trivially true if no fetch above the point's end was sparse, as in a topic without compaction.
//
// Suppose that an attempt reads the end 100, a key gets a new value at 105, and the cleaner removes its old value at
// 95 before that is fetched. A point that ends at 100 would lack the key. So after a sparse fetch the end may move
// only when a later attempt has read to its own end without meeting another gap. No committed transaction may be left
// out either, because the new value may be in it.
func (p *partition) hasReplacingRecords() bool {
	_, leftOut := p.log.FirstCommitted()
	readToEndWithoutGaps := p.err == nil && !p.sparse
	return !p.Progress.Sparse || (readToEndWithoutGaps && !leftOut)
}

// collectDiagnostics collects what the point lacks (invariant 2), and the warnings.
func (r *round) collectDiagnostics() {
	if !r.isCut() {
		r.lack(state.LacksCut, cmp.Or(r.blockedBy, r.retryReason))
	}
	for _, other := range []diagnostics{r.openDiagnostics, r.settings.diagnostics, r.shareOffsets.diagnostics} {
		r.addAll(other)
	}
	if r.committed != nil {
		r.addAll(r.committed.diagnostics)
	}
	if r.cluster.MayRepeat {
		r.warn("Exactly-once applications may repeat records after a restore, because the backup cannot read %s. %s", kafka.ConsumerOffsetsTopic, r.followAdvice())
	}
	for _, text := range sorting.Keys(r.Expected) {
		if !slices.ContainsFunc(r.topics, func(t *topic) bool { return r.Expected[text].MatchString(t.Name) }) {
			r.warn("The backup has no topic that matches %q in its list of topics. Check the spelling, and DESCRIBE on the topic.", text)
		}
	}
	for _, t := range r.topics {
		r.diagnoseTopic(t)
	}
}

func (r *round) diagnoseTopic(t *topic) {
	switch secrets := secretsOf(t.Role); {
	case secrets != "" && t.Kind == state.Copied:
		r.warn("The backup has the records of %s: %s, with any passwords in them.", t.Name, secrets)
	case t.Kind == state.Unprotected:
		r.warn("The records of %s are not protected: %s.", t.Name, t.Reason)
	}
	if t.metadataErr != nil {
		r.lack("the changes of topic "+t.Name, t.metadataErr)
	} else if t.configErr != nil {
		r.lack("the configuration of topic "+t.Name, t.configErr)
	}
	for i := 0; t.Kind == state.Copied && i < len(t.partitions); i++ {
		p := t.partitions[i]
		r.setOldestMissing(p)
		if p.isDenied() && t.metadataErr == nil {
			r.lack(state.LacksRecords+t.Name, p.err)
		} else if p.err != nil && t.metadataErr == nil {
			r.lack("the newest records of partition "+p.String(), p.err)
		}
	}
}

// noteDropped notes the topics that have lost their protection since the last point.
func (r *round) noteDropped() {
	hadRecords := func(p *partition) bool { return r.last.Partitions[p.id].End > r.last.Partitions[p.id].Start }
	for _, t := range r.topics {
		if t.Kind == state.Unprotected && slices.ContainsFunc(t.partitions, hadRecords) {
			r.note("The records of %s are no longer protected: %s. Restore point %d has them.", t.Name, t.Reason, r.last.Number)
		}
	}
}

// protectedEnd is the offset below which the point has all records that were acknowledged before the round. If the
// attempt is no cut, that ends at the first committed transaction that the point leaves out.
func (r *round) protectedEnd(p *partition) kafka.Offset {
	end := max(p.Start, p.End)
	if first, leftOut := p.log.FirstCommitted(); leftOut && !r.isCut() {
		return min(end, max(p.Start, first))
	}
	return end
}

// setOldestMissing estimates the time of the oldest record that the point lacks in a copied partition. That record has
// not been read, so the estimate is the newest copied timestamp, or the beginning of the last round.
func (r *round) setOldestMissing(p *partition) {
	switch {
	case p.err == nil && r.protectedEnd(p) >= p.Wanted:
		p.Oldest = time.Time{}
	case p.gotBatches && p.Progress.Newest > 0 && r.protectedEnd(p) == p.Progress.Copied:
		p.Oldest = instant.Sooner(time.UnixMilli(p.Progress.Newest).UTC(), r.began)
	case p.Oldest.IsZero():
		p.Oldest = cmp.Or(r.lastBegan, r.began)
	}
}

func (r *round) nextState() *state.State {
	next := state.New()
	next.Cluster = r.cluster
	next.Cluster.Defaults = r.settings.defaults
	next.Cluster.Withheld = r.settings.withheld
	next.Cluster.Brokers = r.settings.brokers
	next.Access = r.settings.access
	next.Positions = r.positions
	maps.Copy(next.Groups, r.settings.groups)
	horizon := r.writer.Horizon()
	maps.DeleteFunc(r.deleted, func(_ state.ID, d state.Deleted) bool { return d.LastPoint < horizon })
	maps.Copy(next.Deleted, r.deleted)
	r.saveLost(next)
	for _, t := range r.topics {
		next.Topics[t.id] = t.Topic
		for _, p := range t.partitions {
			next.Partitions[p.id] = p.save(r.began)
		}
	}
	for number, p := range r.savedOffsetsTopic.partitions {
		next.Topics[r.savedOffsetsTopic.id] = r.savedOffsetsTopic.topic
		next.Partitions[state.PartitionID{Topic: r.savedOffsetsTopic.id, Partition: int32(number)}] = p
	}
	return next
}

// exposures returns how many offsets of each copied topic are unprotected, and the time of the oldest of them in any
// partition.
func (r *round) exposures() map[state.ID]Exposure {
	exposures := map[state.ID]Exposure{}
	for _, t := range r.topics {
		var exposure Exposure
		for _, p := range t.partitions {
			exposure.Offsets += int64(max(0, p.Wanted-r.protectedEnd(p)))
			exposure.Oldest = instant.Sooner(exposure.Oldest, p.Oldest)
		}
		if exposure != (Exposure{}) && t.Kind == state.Copied {
			exposures[t.id] = exposure
		}
	}
	return exposures
}

// report adds a successful round to the status.
func (s *session) report(result Result, status *Status) {
	status.ClusterID = s.cluster.ID
	status.advance(result.Point.Header, s.lastBegan)
	status.Warnings = result.Warnings
	status.CopiedBytes += s.counts.bytes
	status.Lost += s.counts.lost
	status.Truncations += s.counts.truncations
	s.counts = counts{}
	if result.Written {
		status.Points++
	}
	if s.listing.Topics != nil {
		status.ClusterTopics = countUserTopics(s.listing)
	}
	status.Topics = 0
	status.Partitions = 0
	status.Unprotected = map[string]Exposure{}
	for _, t := range s.topics {
		if exposure, ok := result.Unprotected[t.id]; ok {
			status.Unprotected[t.Name] = exposure
		}
		if t.Kind == state.Copied {
			status.Topics++
			status.Partitions += len(t.partitions)
		}
	}
	status.OldestTransaction = time.Time{}
	for p := range s.partitionsToFetch {
		for _, t := range p.Transactions {
			if !t.Committed && !t.Included {
				status.OldestTransaction = instant.Sooner(status.OldestTransaction, cmp.Or(t.Since, s.opened))
			}
		}
	}
}

// advance records a round that began at a time, and after which a point is the newest.
func (s *Status) advance(point state.Header, began time.Time) {
	s.Point = point
	if began.After(s.LastRound) {
		s.LastRound = began
	}
	if len(point.Lacks) == 0 && began.After(s.LastComplete) {
		s.LastComplete = began
	}
}
