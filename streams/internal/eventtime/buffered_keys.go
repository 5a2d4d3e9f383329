package eventtime

import (
	"cmp"
	"hash/crc32"
	"slices"

	"barnabas/client"
)

// spareKeys is how many entries an index may have beyond twice the buffered records.
const spareKeys = 1024

// bufferedKeys is an index of the keys of a table's first buffered rows. With it, laterRows takes rows early only if
// one of them may have the key that a lookup needs. It keeps checksums, so a collision can report a key that is not
// there.
type bufferedKeys struct {
	// last has the greatest offset of each key's checksum, among the records before end.
	last map[uint32]int64
	end  int64
}

// extend adds the buffered records up to the first whose timestamp is after a time, and reports whether there is one.
func (b *bufferedKeys) extend(records []*client.Record, untilMs int64) (reached bool) {
	if b.last == nil || len(b.last) > 2*len(records)+spareKeys {
		*b = bufferedKeys{last: map[uint32]int64{}}
	}
	first, _ := slices.BinarySearchFunc(records, b.end, func(r *client.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	for _, r := range records[first:] {
		if r.Timestamp.UnixMilli() > untilMs {
			return true
		}
		b.last[crc32.ChecksumIEEE(r.Key)] = r.Offset
		b.end = r.Offset + 1
	}
	return false
}

// mayHave reports false only if no record of the index has a key, from an offset on.
func (b *bufferedKeys) mayHave(key []byte, from int64) bool {
	offset, found := b.last[crc32.ChecksumIEEE(key)]
	return found && offset >= from
}
