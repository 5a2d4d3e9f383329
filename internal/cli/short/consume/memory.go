package consume

import (
	"unsafe"

	"barnabas/client"
	"barnabas/internal/clientopt"
)

// The limits of invariant 5, from which the bounds in docs/reference/limits.md follow. These peaks of resident
// memory were measured on Linux with two cores, for zstd and one broker:
//
//	Topic, decompressed                             consume  with --last for all records
//	2,000 records of 500 kB in 1 or 200 partitions  102 MiB  172 MiB
//	records of 30 MB in 4 partitions                313 MiB  395 MiB
const (
	// fetchMemory bounds the decoded records of one broker's response, apart from its last batch. The size of a
	// response cannot do that, since compressed records may take thousands of times as much.
	fetchMemory = 8 << 20
	// lastMemory bounds the records that --last keeps, apart from one that is larger by itself.
	lastMemory = 32 << 20
	// maxLast bounds the number of records that --last prints, and maxCandidates those that it finds before it
	// chooses among them. It keeps an entry for each.
	maxLast       = 100_000
	maxCandidates = 2 * maxLast
)

// limitFetches returns the consumer's option for fetchMemory.
func limitFetches() client.Option {
	return client.Option(func(s *clientopt.Settings) {
		s.FetchMemory = fetchMemory
		s.NoPausedRecords = true // scanner.stopReading drops them
	})
}

// memoryOf returns about how many bytes a record takes in memory.
func memoryOf(r *client.Record) int64 {
	size := int(unsafe.Sizeof(*r)) + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += int(unsafe.Sizeof(h)) + len(h.Key) + len(h.Value)
	}
	return int64(size)
}
