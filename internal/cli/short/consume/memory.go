package consume

import (
	"unsafe"

	"barnabas/client"
)

// memoryOf returns about how many bytes a record takes in memory.
func memoryOf(r *client.Record) int64 {
	size := int(unsafe.Sizeof(*r)) + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += int(unsafe.Sizeof(h)) + len(h.Key) + len(h.Value)
	}
	return int64(size)
}
