package compare

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

const (
	// partitionsAtATime limits the batches that are being unpacked at a time.
	partitionsAtATime = 128
	// fetchAttempts is how often a partition is fetched without any progress.
	fetchAttempts = 3
)

// pass reads the backup once, a pack at a time, and fetches the same offsets from the standby (invariant 3).
type pass struct {
	logs       logs
	partitions map[state.PartitionID]*partition
	keys       *unmatchedKeys
	progress   func(format string, args ...any)
	compared   int64
}

// compareRecords sets the results of some partitions.
func compareRecords(ctx context.Context, o Options, backup *journal.Reader, point state.Point, partitions []*partition) error {
	standby := newLogs(o.Cluster)
	for classes := []keyClass{{}}; len(classes) > 0 && len(partitions) > 0; {
		p := &pass{logs: standby, partitions: map[state.PartitionID]*partition{}, keys: newUnmatchedKeys(classes[0], o.MaxKeys), progress: o.Progress}
		for _, each := range partitions {
			p.partitions[each.source] = each
		}
		if err := p.run(ctx, backup, point); err != nil {
			return err
		}
		classes = append(classes[1:], p.keys.postponed...)
		partitions = slices.DeleteFunc(slices.Clone(partitions), func(p *partition) bool { return !p.isCompacted || !p.isOpen() })
	}
	return nil
}

func (p *pass) run(ctx context.Context, backup *journal.Reader, point state.Point) error {
	all := slices.Collect(maps.Values(p.partitions))
	if err := p.logs.refresh(ctx, all); err != nil {
		return err
	}
	from := map[state.PartitionID]kafka.Offset{}
	until := map[state.PartitionID]kafka.Offset{}
	for id, each := range p.partitions {
		each.equal = 0
		each.next = max(each.first, each.start)
		if each.isOpen() && each.next < each.until {
			from[id] = each.next
			until[id] = each.until
		}
	}
	stop := func(l journal.Loss) error {
		if each := p.partitions[l.PartitionID]; each != nil && each.isOpen() {
			each.failure = fmt.Errorf("the backup is damaged; run barnabas cluster verify-backup: %w", l.Cause)
		}
		return nil
	}
	for runs, err := range backup.ReadRecent(ctx, point, from, until, stop) {
		if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
		if err := p.compareRuns(ctx, runs); err != nil {
			return err
		}
	}
	// The standby must have no record after the backup's last.
	rest := make([]*merge, len(all))
	for i, each := range all {
		rest[i] = &merge{partition: each, keys: p.keys, below: each.until}
	}
	if err := p.merge(ctx, rest); err != nil {
		return err
	}
	return p.keys.resolve(ctx, p.logs)
}

// compareRuns compares the batches of one pack.
func (p *pass) compareRuns(ctx context.Context, runs []journal.Records) error {
	merges := map[state.PartitionID]*merge{}
	for _, run := range runs {
		m := merges[run.Partition]
		if m == nil {
			m = &merge{partition: p.partitions[run.Partition], keys: p.keys}
			merges[run.Partition] = m
		}
		for batches := run.Batches; len(batches) > 0; {
			h, err := record.ParseHeader(batches)
			if err != nil || h.Size > len(batches) {
				return fmt.Errorf("--from: a batch of partition %s: %w", m.name, errors.Join(err, record.ErrCorrupt))
			}
			m.backup.batches = append(m.backup.batches, batches[:h.Size])
			m.size += h.Size
			m.below = min(m.until, h.NextOffset())
			p.compared += int64(max(0, h.Count))
			batches = batches[h.Size:]
		}
	}
	p.progress("compared %d records", p.compared)
	return p.merge(ctx, slices.Collect(maps.Values(merges)))
}

func (p *pass) merge(ctx context.Context, merges []*merge) error {
	for chunk := range slices.Chunk(merges, partitionsAtATime) {
		reads := make([]*read, len(chunk))
		for i, m := range chunk {
			reads[i] = &read{partition: m.partition, until: m.below, sizeHint: m.size, visit: m.take}
		}
		err := p.logs.read(ctx, reads)
		for _, m := range chunk {
			m.finish()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// refresh reads the bounds of some partitions.
func (l logs) refresh(ctx context.Context, partitions []*partition) error {
	ids := make([]state.PartitionID, len(partitions))
	for i, p := range partitions {
		ids[i] = p.id
	}
	all, err := l.readBounds(ctx, ids)
	for i, b := range all {
		if b.err != nil {
			partitions[i].failure = b.err
		} else {
			partitions[i].bounds = b
		}
	}
	return err
}

// read is the standby's records of a partition, from its next offset up to until or its log end.
type read struct {
	*partition
	until kafka.Offset
	// sizeHint is about the size of the batches, or zero.
	sizeHint int
	visit    func(*record.Record)
	failures int
}

// read visits the records in order. It continues after the log start if retention overtakes it.
func (l logs) read(ctx context.Context, reads []*read) error {
	for {
		var ranges []source.Range
		reads = slices.DeleteFunc(reads, func(r *read) bool { return !r.isOpen() || max(r.next, r.start) >= min(r.until, r.end) })
		for _, r := range reads {
			r.next = max(r.next, r.start)
			ranges = append(ranges, source.Range{Partition: r.id, LeaderEpoch: r.epoch, From: r.next, Until: min(r.until, r.end), Bytes: r.fetchSize(), Compacted: r.isCompacted})
		}
		if len(ranges) == 0 {
			return nil
		}
		failures, err := l.Fetch(ctx, ranges, requestTimeout, func(i int, piece source.Piece) (bool, error) {
			reads[i].take(piece, ranges[i].Until)
			return reads[i].isOpen(), nil
		})
		if err != nil {
			return err
		}
		var failed []*partition
		for i, r := range reads {
			if failures[i] == nil {
				continue
			}
			failed = append(failed, r.partition)
			r.failures++
			if r.failures >= fetchAttempts {
				r.failure = failures[i]
			}
		}
		if len(failed) == 0 {
			return nil
		}
		if err := l.refresh(ctx, failed); err != nil {
			return err
		}
	}
}

// fetchSize keeps a leader from sending a megabyte for each partition of a small pack.
func (r *read) fetchSize() int32 {
	const least, most = 16 << 10, 1 << 20
	if r.sizeHint == 0 || r.sizeHint >= most {
		return 0
	}
	return int32(least + r.sizeHint)
}

func (r *read) take(piece source.Piece, until kafka.Offset) {
	var records record.Iterator
	defer records.Close()
	for batches := piece.Batches; len(batches) > 0 && r.isOpen(); {
		h, err := record.ParseHeader(batches) // The piece has whole batches.
		if err == nil {
			for records.Reset(batches[:h.Size]); records.Next(); {
				if each := records.Record(); each.Offset >= r.next && each.Offset < until {
					r.visit(each)
				}
			}
			err = records.Err()
		}
		if err != nil {
			r.differ("the standby's batch at offset %d cannot be read: %v", h.BaseOffset, err)
			return
		}
		batches = batches[h.Size:]
	}
	r.next = min(piece.To, until)
	r.failures = 0
}

// cursor walks over the records of some batches.
type cursor struct {
	batches [][]byte
	records record.Iterator
	// current is nil unless the cursor is at a record that has not been dropped.
	current   *record.Record
	isInBatch bool
	err       error
}

// peek returns the next record, or nil at the end and after an error.
func (c *cursor) peek() *record.Record {
	for c.current == nil && c.err == nil {
		switch {
		case c.isInBatch && c.records.Next():
			c.current = c.records.Record()
		case c.isInBatch:
			c.isInBatch = false
			c.err = c.records.Err()
		case len(c.batches) > 0:
			c.records.Reset(c.batches[0])
			c.batches = c.batches[1:]
			c.isInBatch = true
		default:
			return nil
		}
	}
	return c.current
}

func (c *cursor) drop() { c.current = nil }

// merge compares some batches of the backup with the standby's records below an offset.
type merge struct {
	*partition
	keys   *unmatchedKeys
	backup cursor
	size   int
	below  kafka.Offset
}

// take gets the standby's next record.
func (m *merge) take(got *record.Record) {
	m.skipBackupTo(got.Offset)
	want := m.backup.peek()
	switch {
	case m.backup.err != nil:
	case want != nil && want.Offset == got.Offset:
		if part := differingPart(got, want); part != "" {
			m.differ("the record at offset %d differs in its %s", got.Offset, part)
		} else {
			m.equal++
		}
		m.keys.addMatch(m.partition, got)
		m.backup.drop()
	case m.isCompacted:
		m.keys.addOnlyInStandby(m.partition, got)
	default:
		m.differ("the standby has a record at offset %d, and the backup has none", got.Offset)
	}
}

// skipBackupTo passes over the backup's records below an offset, which the standby does not have.
func (m *merge) skipBackupTo(offset kafka.Offset) {
	for r := m.backup.peek(); r != nil && r.Offset < offset && m.isOpen(); r = m.backup.peek() {
		switch {
		case r.Offset < max(m.first, m.start):
		case m.isCompacted && r.Offset < m.end:
			m.keys.addOnlyInBackup(m.partition, r)
		default:
			m.differ("the standby lacks the record at offset %d", r.Offset)
		}
		m.backup.drop()
	}
}

func (m *merge) finish() {
	m.skipBackupTo(m.below)
	m.backup.records.Close()
	if m.backup.err != nil && m.isOpen() {
		m.failure = fmt.Errorf("a batch of the backup cannot be read: %w", m.backup.err)
	}
	if m.isOpen() {
		m.next = max(m.next, m.below)
	}
}

// differingPart names the first part in which two records differ, or returns "".
func differingPart(a, b *record.Record) string {
	switch {
	case a.Timestamp != b.Timestamp:
		return "timestamp"
	case !equalBytes(a.Key, b.Key):
		return "key"
	case !equalBytes(a.Value, b.Value):
		return "value"
	case !equalHeaders(a.Headers, b.Headers):
		return "headers"
	}
	return ""
}

// equalBytes distinguishes null from empty.
func equalBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

func equalHeaders(a, b record.Headers) bool {
	if a.Len() != b.Len() || a.Len() == 0 {
		return a.Len() == b.Len()
	}
	return slices.EqualFunc(listHeaders(a), listHeaders(b), equalBytes)
}

// listHeaders returns the names and values in turn.
func listHeaders(headers record.Headers) [][]byte {
	all := make([][]byte, 0, 2*headers.Len())
	for name, value := range headers.All() {
		all = append(all, name, value)
	}
	return all
}
