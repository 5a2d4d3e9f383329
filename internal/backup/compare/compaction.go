package compare

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// The source and the standby compact their logs at different times, so either side can have a record that the other
// lacks. That is no difference if a later record has the same key, also one after the compared point. A tombstone may
// be gone on one side, as long as its key has no value there.
//
// So the last unmatched record of each key is remembered until a later one replaces it. If there are too many, half of
// the keys are postponed to another pass over the partitions (invariant 3).

// keyClass is the keys whose hashes have some lowest bits. Its zero value has all keys.
type keyClass struct {
	seed        maphash.Seed
	mask, value uint64
}

func (c keyClass) has(hash uint64) bool { return hash&c.mask == c.value }

// split returns the two halves of a class.
func (c keyClass) split() (first, second keyClass) {
	bit := c.mask + 1
	return keyClass{seed: c.seed, mask: c.mask | bit, value: c.value}, keyClass{seed: c.seed, mask: c.mask | bit, value: c.value | bit}
}

type key struct {
	partition *partition
	hash      uint64
}

// unmatched is a record that only one side has.
type unmatched struct {
	offset                   kafka.Offset
	isInStandby, isTombstone bool
	// keyHasValue is set for a tombstone whose key still has a value on the other side.
	keyHasValue bool
}

// unmatchedKeys has the keys of one class whose last record so far is unmatched.
type unmatchedKeys struct {
	class   keyClass
	limit   int
	records map[key]unmatched
	// postponed are the classes that need another pass.
	postponed []keyClass
}

func newUnmatchedKeys(class keyClass, limit int) *unmatchedKeys {
	if class == (keyClass{}) {
		class.seed = maphash.MakeSeed()
	}
	return &unmatchedKeys{class: class, limit: limit, records: map[key]unmatched{}}
}

func (u *unmatchedKeys) keyOf(p *partition, r *record.Record) key {
	return key{partition: p, hash: maphash.Comparable(u.class.seed, p.name) ^ maphash.Bytes(u.class.seed, r.Key)}
}

func (u *unmatchedKeys) addMatch(p *partition, r *record.Record) {
	if p.isCompacted && len(u.records) > 0 && r.Key != nil {
		delete(u.records, u.keyOf(p, r))
	}
}

func (u *unmatchedKeys) addOnlyInBackup(p *partition, r *record.Record) {
	if r.Key != nil { // Compaction removes a record without a key.
		u.put(u.keyOf(p, r), unmatched{offset: r.Offset, isTombstone: r.Value == nil})
	}
}

func (u *unmatchedKeys) addOnlyInStandby(p *partition, r *record.Record) {
	if r.Key == nil {
		return
	}
	k := u.keyOf(p, r)
	earlier, exists := u.records[k]
	backupHasValue := exists && !earlier.isInStandby && !earlier.isTombstone
	if r.Value == nil && !backupHasValue {
		delete(u.records, k)
		return
	}
	u.put(k, unmatched{offset: r.Offset, isInStandby: true})
}

func (u *unmatchedKeys) put(k key, r unmatched) {
	if !u.class.has(k.hash) {
		return
	}
	u.records[k] = r
	for len(u.records) > u.limit {
		var other keyClass
		u.class, other = u.class.split()
		u.postponed = append(u.postponed, other)
		maps.DeleteFunc(u.records, func(k key, _ unmatched) bool { return other.has(k.hash) })
	}
}

// resolve reads the standby once more for the remaining keys, and reports those that compaction does not explain.
// It reads past the compared point, and before it only if the standby lacks a tombstone.
func (u *unmatchedKeys) resolve(ctx context.Context, standby logs) error {
	reads := map[*partition]*read{}
	for k, r := range u.records {
		p := k.partition
		if reads[p] == nil {
			reads[p] = &read{partition: p, visit: func(r *record.Record) { u.revisit(p, r) }}
		}
		if r.isTombstone && p.isOpen() {
			p.next = p.first
		}
	}
	if len(reads) == 0 {
		return nil
	}
	if err := standby.refresh(ctx, slices.Collect(maps.Keys(reads))); err != nil {
		return err
	}
	for _, r := range reads {
		r.until = r.end
	}
	if err := standby.read(ctx, slices.Collect(maps.Values(reads))); err != nil {
		return err
	}
	for k, r := range u.records {
		switch p := k.partition; {
		case r.offset < p.start:
		case r.isInStandby:
			p.differ("the standby has a record at offset %d that the backup lacks, and no later one replaces it", r.offset)
		case !r.isTombstone:
			p.differ("the standby lacks the record at offset %d, and no later one replaces it", r.offset)
		case r.keyHasValue:
			p.differ("the standby lacks the tombstone at offset %d, and still has its key", r.offset)
		}
	}
	return nil
}

func (u *unmatchedKeys) revisit(p *partition, r *record.Record) {
	k := u.keyOf(p, r)
	remaining, exists := u.records[k]
	switch {
	case !exists || r.Key == nil:
	case r.Offset > remaining.offset:
		delete(u.records, k)
	default:
		remaining.keyHasValue = r.Value != nil
		u.records[k] = remaining
	}
}
