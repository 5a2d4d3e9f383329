package eventtime

import (
	"cmp"
	"hash/crc32"
	"slices"

	"barnabas/client"
)

// spareKeys is how many entries an index may have beyond twice the buffered records.
const spareKeys = 1024

// bufferedKeys is an index of the keys of an input's buffered records. It is brought up to date when it is used.
type bufferedKeys struct {
	// last has the greatest offset of each key's checksum, among the records before end.
	last map[uint32]int64
	end  int64
}

// mayHave reports false only if none of the records, of which there is at least one, has a key.
func (b *bufferedKeys) mayHave(records []*client.Record, key []byte) bool {
	if b.last == nil || len(b.last) > 2*len(records)+spareKeys {
		*b = bufferedKeys{last: map[uint32]int64{}}
	}
	if end := records[len(records)-1].Offset + 1; end > b.end {
		first, _ := slices.BinarySearchFunc(records, b.end, func(r *client.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
		for _, r := range records[first:] {
			b.last[crc32.ChecksumIEEE(r.Key)] = r.Offset
		}
		b.end = end
	}
	offset, found := b.last[crc32.ChecksumIEEE(key)]
	return found && offset >= records[0].Offset
}
